# Alerts for a group of members. Each says what to look at.

groups:
  - name: folkmoot
    rules:
      # The other alerts need a member that answers, so this one alone rings when all are dead.
      - alert: FolkmootMemberIsDown
        expr: up{job="folkmoot"} == 0
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} does not answer"
          description: Start the member again, or look at its machine and its firewall.

      - alert: FolkmootHasNoLeader
        expr: max by (group) (folkmoot_is_leader) == 0
        for: 10s
        labels:
          severity: critical
        annotations:
          summary: Nobody leads {{ $labels.group }}
          description: The members chat on, but nothing is confirmed. Look at the links in @status.

      - alert: FolkmootIsSplit
        expr: count by (group) (folkmoot_is_leader == 1) > 1
        for: 15s
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.group }} has {{ $value }} leaders"
          description: There are two groups of one name. A member that joins both makes them one.

      - alert: FolkmootHasNoQuorum
        expr: min by (group) (folkmoot_quorum_held) == 0
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.group }} confirms nothing at some members"
          description: Start the missing voters again, or take over if they are dead (@takeover).

      # The function increase also sees a change between two scrapes of a counter that was 0, where rate rounds it away.
      - alert: FolkmootChangesItsLeaderOften
        expr: max by (group) (increase(folkmoot_leader_changes_total[15m])) >= 4
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.group }} changed its leader {{ $value | humanize }} times in 15 minutes"
          description: A machine or a network fails again and again. @leader says why each leader followed.

      - alert: FolkmootMemberLags
        expr: >-
          max by (group) (folkmoot_confirmed_index) - on (group) group_right folkmoot_confirmed_index > 1000
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} is {{ $value | humanize }} lines behind its group"
          description: Its disk or its network is too slow.

      - alert: FolkmootHistoryDiverged
        expr: max by (group) (folkmoot_history_diverged) > 0
        labels:
          severity: critical
        annotations:
          summary: Members of {{ $labels.group }} have confirmed different histories
          description: Run folkmoot doctor, and back up both sides before you empty any data directory.

      # A member usually repairs its damage within seconds, and the folder that it leaves keeps this alert firing.
      - alert: FolkmootDiskIsDamaged
        expr: max by (group) (folkmoot_damaged_members > 0 or folkmoot_voters_in_doubt > 0 or folkmoot_quarantined_folders > 0)
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: A data directory of {{ $labels.group }} is damaged or has lost writes
          description: Run folkmoot doctor at each member, and check the disk that it names.

      # The function max_over_time bridges the short breaks of a trouble that comes and goes.
      - alert: FolkmootMemberIsSlow
        expr: max by (group, peer, kind) (max_over_time(folkmoot_bottleneck_seconds[1m])) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.peer }} of {{ $labels.group }} is delayed {{ $value | humanizeDuration }} by its {{ $labels.kind }}"
          description: Run folkmoot doctor at any member. It names the disk or the link.

      - alert: FolkmootMemberRestartsOften
        expr: changes(process_start_time_seconds{job="folkmoot"}[30m]) >= 3
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} has restarted {{ $value }} times in 30 minutes"
          description: Read its log, and check whether the machine ran out of memory.

      # Work that fails late runs nearly all the time, so it never counts as stalled.
      - alert: FolkmootWorkFailsOften
        expr: sum by (group) (max by (group, peer) (changes(folkmoot_work_restarts_total[1h]))) >= 3
        labels:
          severity: warning
        annotations:
          summary: The work of {{ $labels.group }} has failed at least {{ $value }} times in an hour
          description: Look at folkmoot status, and read the log of the member whose work failed.

      - alert: FolkmootDiskIsUnfit
        expr: folkmoot_disk_fit == 0
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} cannot write its data directory"
          description: Make room on the disk. The member chats on, and does not vote meanwhile.

      - alert: FolkmootLinksAreRelayed
        expr: folkmoot_links{state="relayed"} > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} has no link of its own to {{ $value }} members"
          description: Others pass its messages on. Look for a firewall or a route that fails one way.

      # A member reports a stall only after 15 s, which is longer than an ordinary failover.
      - alert: FolkmootWorkHasStalled
        expr: max by (group) (folkmoot_work_stalled) == 1
        labels:
          severity: critical
        annotations:
          summary: The work of {{ $labels.group }} runs nowhere
          description: Run folkmoot doctor at any member. It says why each one does not work.

      # The function max_over_time bridges the short attempts between two rests.
      - alert: FolkmootMemberCannotWork
        expr: >-
          max by (group, peer) (max_over_time(folkmoot_work_member_state{state=~"barred|resting"}[1m])) == 1
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.peer }} of {{ $labels.group }} has been barred or resting for 10 minutes"
          description: Its host check or its job keeps failing. Run folkmoot doctor, and read its log.

      # The member that works is eligible too. A group with one voter is not expected to have a standby.
      - alert: FolkmootHasNoStandby
        expr: >-
          max by (group) (sum by (group, instance) (folkmoot_work_member_state{state="eligible"})) < 2
          and max by (group) (folkmoot_work_running) == 1
          and max by (group) (folkmoot_voters) > 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: No other member of {{ $labels.group }} could take over the work
          description: The others are absent, barred or resting, or have no job. Look at folkmoot status.

      # The wait leaves time for a change of the command, one member after another.
      - alert: FolkmootCommandsDiffer
        expr: max by (group) (folkmoot_work_commands) > 1
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: The members of {{ $labels.group }} have {{ $value }} different commands
          description: Only the leader's command runs. Give all members the same one, or each job its own group.

      # Every member counts all runs of the group, so these three ring even if the run's own host is dead.
      - alert: FolkmootRunHasFailed
        expr: max by (group) (increase(folkmoot_runs_failed_total[1h])) > 0
        labels:
          severity: warning
        annotations:
          summary: A run of {{ $labels.group }} has failed in the last hour
          description: Nobody repeats it. Look at folkmoot runs for its key, host and exit code.

      - alert: FolkmootRunIsLost
        expr: max by (group) (increase(folkmoot_runs_lost_total[1h])) > 0
        labels:
          severity: warning
        annotations:
          summary: A run of {{ $labels.group }} was lost in the last hour
          description: It may be half done, and nobody repeats it. Look at folkmoot runs for its key and host.

      - alert: FolkmootRunWasMissed
        expr: max by (group) (increase(folkmoot_runs_missed_total[1h])) > 0
        labels:
          severity: warning
        annotations:
          summary: A run of {{ $labels.group }} was missed in the last hour
          description: No host could start it. Look at folkmoot runs for the reason, and run it with the same key.

      # A family is a key without its digits, so this selects keys that end with a date, such as backup-2026-12-30.
      # Exclude such a job if it runs less often or no longer, as in {family=~".*[-_.]--", family!="weekly---"}.
      - alert: FolkmootNightlyJobIsOverdue
        expr: >-
          time() - max by (group, family) (folkmoot_run_last_success_timestamp_seconds{family=~".*[-_.]--"})
          > 2 * 86400
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The job {{ $labels.family }} of {{ $labels.group }} has not succeeded for two days
          description: Look at folkmoot runs {{ $labels.family }}, and check that cron still starts it.

      # Send this one by another way than the chat, whose pager is what has failed.
      - alert: FolkmootPagerIsFailing
        expr: folkmoot_pager_failing == 1
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: The --{{ $labels.option }} command of {{ $labels.instance }} has failed
          description: Run folkmoot doctor at that member, and look for the command's output in its log.

      - alert: FolkmootAccountsHaveLapsed
        expr: max by (group) (folkmoot_lapsed_accounts) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: Some people in {{ $labels.group }} cannot sign in
          description: Run folkmoot person list, and confirm, renew or remove each lapsed account.

      - alert: FolkmootIsNearALimit
        expr: folkmoot_limit_used_ratio >= 0.8
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} has used {{ $value | humanizePercentage }} of its limit {{ $labels.limit }}"
          description: For the limit disk, free some space. For any other, folkmoot doctor there says how to make room.

      # The wait leaves time for a rolling restart.
      - alert: FolkmootMembersLackLocks
        expr: max by (group) (folkmoot_locks_lacking_members) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: Some members of {{ $labels.group }} lack --locks
          description: Run folkmoot doctor, which names them, and restart them with --locks, one at a time.
