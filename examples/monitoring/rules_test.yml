# Run it with: promtool test rules examples/monitoring/rules_test.yml

rule_files:
  - rules.yml

evaluation_interval: 5s

tests:
  - interval: 5s
    input_series:
      - series: folkmoot_is_leader{group="crew", instance="alice"}
        values: 1 1 1 1 0 0 0 0 0 0 1 1 1 1 1 1
      - series: folkmoot_is_leader{group="crew", instance="bob"}
        values: 0 0 0 0 0 0 0 0 0 0 1 1 1 1 1 1
      - series: up{job="folkmoot", instance="carol"}
        values: 1 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0
    alert_rule_test:
      - eval_time: 30s
        alertname: FolkmootMemberIsDown
      - eval_time: 40s
        alertname: FolkmootMemberIsDown
        exp_alerts:
          - exp_labels: { severity: critical, job: folkmoot, instance: carol }
            exp_annotations:
              summary: carol does not answer
              description: Start the member again, or look at its machine and its firewall.
      - eval_time: 15s
        alertname: FolkmootHasNoLeader
      - eval_time: 40s
        alertname: FolkmootHasNoLeader
        exp_alerts:
          - exp_labels: { severity: critical, group: crew }
            exp_annotations:
              summary: Nobody leads crew
              description: The members chat on, but nothing is confirmed. Look at the links in @status.
      - eval_time: 60s
        alertname: FolkmootIsSplit
      - eval_time: 70s
        alertname: FolkmootIsSplit
        exp_alerts:
          - exp_labels: { severity: critical, group: crew }
            exp_annotations:
              summary: crew has 2 leaders
              description: There are two groups of one name. A member that joins both makes them one.

  - interval: 30s
    input_series:
      - series: folkmoot_work_stalled{group="crew", instance="alice"}
        values: 0 1 1 0
      - series: folkmoot_work_stalled{group="crew", instance="bob"}
        values: 0 0 1 0
    alert_rule_test:
      - eval_time: 25s
        alertname: FolkmootWorkHasStalled
      - eval_time: 30s
        alertname: FolkmootWorkHasStalled
        exp_alerts:
          - exp_labels: { severity: critical, group: crew }
            exp_annotations:
              summary: The work of crew runs nowhere
              description: Run folkmoot doctor at any member. It says why each one does not work.
      - eval_time: 90s
        alertname: FolkmootWorkHasStalled

  # Bob tries again between two rests, and is barred later. Carol recovers.
  - interval: 30s
    input_series:
      - series: folkmoot_work_member_state{group="crew", instance="alice", peer="bob", state="resting"}
        values: 1x8 0 1x4 0x15
      - series: folkmoot_work_member_state{group="crew", instance="alice", peer="bob", state="barred"}
        values: 0x14 1x9 0x5
      - series: folkmoot_work_member_state{group="crew", instance="alice", peer="carol", state="barred"}
        values: 1x10 0x19
      - series: folkmoot_work_member_state{group="crew", instance="alice", peer="alice", state="eligible"}
        values: 1x30
    alert_rule_test:
      - eval_time: 9m
        alertname: FolkmootMemberCannotWork
      - eval_time: 11m
        alertname: FolkmootMemberCannotWork
        exp_alerts:
          - exp_labels: { severity: warning, group: crew, peer: bob }
            exp_annotations:
              summary: bob of crew has been barred or resting for 10 minutes
              description: Its host check or its job keeps failing. Run folkmoot doctor, and read its log.
      - eval_time: 15m
        alertname: FolkmootMemberCannotWork

  # Both members see that only alice is eligible, until bob returns. The other groups have one voter, or no work.
  - interval: 30s
    input_series:
      - series: folkmoot_work_member_state{group="crew", instance="alice", peer="alice", state="eligible"}
        values: 1x20
      - series: folkmoot_work_member_state{group="crew", instance="alice", peer="bob", state="eligible"}
        values: 0x14 1x5
      - series: folkmoot_work_member_state{group="crew", instance="bob", peer="alice", state="eligible"}
        values: 1x20
      - series: folkmoot_work_member_state{group="crew", instance="bob", peer="bob", state="eligible"}
        values: 0x14 1x5
      - series: folkmoot_work_running{group="crew", instance="alice"}
        values: 1x20
      - series: folkmoot_voters{group="crew", instance="alice"}
        values: 3x20
      - series: folkmoot_work_member_state{group="solo", instance="dave", peer="dave", state="eligible"}
        values: 1x20
      - series: folkmoot_work_running{group="solo", instance="dave"}
        values: 1x20
      - series: folkmoot_voters{group="solo", instance="dave"}
        values: 1x20
      - series: folkmoot_work_member_state{group="chat", instance="emil", peer="emil", state="eligible"}
        values: 0x20
      - series: folkmoot_work_running{group="chat", instance="emil"}
        values: 0x20
      - series: folkmoot_voters{group="chat", instance="emil"}
        values: 3x20
    alert_rule_test:
      - eval_time: 4m
        alertname: FolkmootHasNoStandby
      - eval_time: 6m
        alertname: FolkmootHasNoStandby
        exp_alerts:
          - exp_labels: { severity: warning, group: crew }
            exp_annotations:
              summary: No other member of crew could take over the work
              description: The others are absent, barred or resting, or have no job. Look at folkmoot status.
      - eval_time: 8m
        alertname: FolkmootHasNoStandby

  - interval: 30s
    input_series:
      - series: folkmoot_work_commands{group="crew", instance="alice"}
        values: 1x3 2x40
    alert_rule_test:
      - eval_time: 16m
        alertname: FolkmootCommandsDiffer
      - eval_time: 18m
        alertname: FolkmootCommandsDiffer
        exp_alerts:
          - exp_labels: { severity: warning, group: crew }
            exp_annotations:
              summary: The members of crew have 2 different commands
              description: Only the leader's command runs. Give all members the same one, or each job its own group.

  # The files reach the threshold and are cleaned up later. The guests stay just below it.
  - interval: 30s
    input_series:
      - series: folkmoot_limit_used_ratio{group="crew", instance="alice", limit="files"}
        values: 0.5 0.8x14 0.1x4
      - series: folkmoot_limit_used_ratio{group="crew", instance="alice", limit="guests"}
        values: 0.79x20
    alert_rule_test:
      - eval_time: 5m
        alertname: FolkmootIsNearALimit
      - eval_time: 6m
        alertname: FolkmootIsNearALimit
        exp_alerts:
          - exp_labels: { severity: warning, group: crew, instance: alice, limit: files }
            exp_annotations:
              summary: alice has used 80% of its limit files
              description: For the limit disk, free some space. For any other, folkmoot doctor there says how to make room.
      - eval_time: 9m
        alertname: FolkmootIsNearALimit

  # A rolling restart misses one member for a while.
  - interval: 30s
    input_series:
      - series: folkmoot_locks_lacking_members{group="crew", instance="alice"}
        values: 2 1x34 0x5
    alert_rule_test:
      - eval_time: 14m
        alertname: FolkmootMembersLackLocks
      - eval_time: 16m
        alertname: FolkmootMembersLackLocks
        exp_alerts:
          - exp_labels: { severity: warning, group: crew }
            exp_annotations:
              summary: Some members of crew lack --locks
              description: Run folkmoot doctor, which names them, and restart them with --locks, one at a time.
      - eval_time: 19m
        alertname: FolkmootMembersLackLocks

  - interval: 1m
    input_series:
      - series: folkmoot_bottleneck_seconds{group="crew", instance="alice", peer="bob", kind="disk"}
        values: 0 3 3 3 3 3 3 3 0 0 0
      - series: process_start_time_seconds{job="folkmoot", instance="carol"}
        values: 1 1 100 100 200 200 300 300
      - series: folkmoot_work_restarts_total{group="crew", instance="alice", peer="alice"}
        values: 0 0 1 1 2 2 3 3
    alert_rule_test:
      - eval_time: 5m
        alertname: FolkmootMemberIsSlow
      - eval_time: 7m
        alertname: FolkmootMemberIsSlow
        exp_alerts:
          - exp_labels: { severity: warning, group: crew, peer: bob, kind: disk }
            exp_annotations:
              summary: bob of crew is delayed 3s by its disk
              description: Run folkmoot doctor at any member. It names the disk or the link.
      - eval_time: 10m
        alertname: FolkmootMemberIsSlow
      - eval_time: 5m
        alertname: FolkmootMemberRestartsOften
      - eval_time: 7m
        alertname: FolkmootMemberRestartsOften
        exp_alerts:
          - exp_labels: { severity: warning, job: folkmoot, instance: carol }
            exp_annotations:
              summary: carol has restarted 3 times in 30 minutes
              description: Read its log, and check whether the machine ran out of memory.
      - eval_time: 5m
        alertname: FolkmootWorkFailsOften
      - eval_time: 7m
        alertname: FolkmootWorkFailsOften
        exp_alerts:
          - exp_labels: { severity: warning, group: crew }
            exp_annotations:
              summary: The work of crew has failed at least 3 times in an hour
              description: Look at folkmoot status, and read the log of the member whose work failed.

  - interval: 1m
    input_series:
      - series: folkmoot_history_diverged{group="crew", instance="alice"}
        values: 0 1 1 1 1 0
      - series: folkmoot_damaged_members{group="crew", instance="alice"}
        values: 0 1 0 0 0 0
      - series: folkmoot_quarantined_folders{group="crew", instance="alice"}
        values: 0 0 1 1 1 0
    alert_rule_test:
      - eval_time: 1m
        alertname: FolkmootHistoryDiverged
        exp_alerts:
          - exp_labels: { severity: critical, group: crew }
            exp_annotations:
              summary: Members of crew have confirmed different histories
              description: Run folkmoot doctor, and back up both sides before you empty any data directory.
      - eval_time: 3m
        alertname: FolkmootDiskIsDamaged
        exp_alerts:
          - exp_labels: { severity: warning, group: crew }
            exp_annotations:
              summary: A data directory of crew is damaged or has lost writes
              description: Run folkmoot doctor at each member, and check the disk that it names.
      - eval_time: 5m
        alertname: FolkmootHistoryDiverged
      - eval_time: 5m
        alertname: FolkmootDiskIsDamaged

  # Both members count one missed run, which raises one alert for an hour.
  - interval: 1m
    input_series:
      - series: folkmoot_runs_missed_total{group="crew", instance="alice"}
        values: 0x4 1x70
      - series: folkmoot_runs_missed_total{group="crew", instance="bob"}
        values: 0x4 1x20 0x49
    alert_rule_test:
      - eval_time: 4m
        alertname: FolkmootRunWasMissed
      - eval_time: 5m
        alertname: FolkmootRunWasMissed
        exp_alerts:
          - exp_labels: { severity: warning, group: crew }
            exp_annotations:
              summary: A run of crew was missed in the last hour
              description: No host could start it. Look at folkmoot runs for the reason, and run it with the same key.
      - eval_time: 70m
        alertname: FolkmootRunWasMissed

  # A run fails, and later bob dies during another. Restarts reset the counters, which raises no alert.
  - interval: 1m
    input_series:
      - series: folkmoot_runs_failed_total{group="crew", instance="alice"}
        values: 2x4 3x70 0x10
      - series: folkmoot_runs_failed_total{group="crew", instance="bob"}
        values: 0x4 1x4 _x10 0x65
      - series: folkmoot_runs_lost_total{group="crew", instance="alice"}
        values: 0x10 1x64 0x10
      - series: folkmoot_runs_lost_total{group="crew", instance="bob"}
        values: 0x9 _x10 0x65
    alert_rule_test:
      - eval_time: 4m
        alertname: FolkmootRunHasFailed
      - eval_time: 5m
        alertname: FolkmootRunHasFailed
        exp_alerts:
          - exp_labels: { severity: warning, group: crew }
            exp_annotations:
              summary: A run of crew has failed in the last hour
              description: Nobody repeats it. Look at folkmoot runs for its key, host and exit code.
      - eval_time: 10m
        alertname: FolkmootRunIsLost
      - eval_time: 11m
        alertname: FolkmootRunIsLost
        exp_alerts:
          - exp_labels: { severity: warning, group: crew }
            exp_annotations:
              summary: A run of crew was lost in the last hour
              description: It may be half done, and nobody repeats it. Look at folkmoot runs for its key and host.
      - eval_time: 80m
        alertname: FolkmootRunHasFailed
      - eval_time: 80m
        alertname: FolkmootRunIsLost

  # All jobs last succeeded 47 h 50 min before the start. Bob is cut off, and has not heard of the next mail job.
  - name: a nightly job is overdue after two days, but not a monthly job or a migration
    interval: 1m
    input_series:
      - series: folkmoot_run_last_success_timestamp_seconds{group="crew", instance="alice", family="backup---"}
        values: "-172200x24 1500x10"
      - series: folkmoot_run_last_success_timestamp_seconds{group="crew", instance="alice", family="mail---"}
        values: "-172200x4 300x30"
      - series: folkmoot_run_last_success_timestamp_seconds{group="crew", instance="bob", family="mail---"}
        values: "-172200x35"
      - series: folkmoot_run_last_success_timestamp_seconds{group="crew", instance="alice", family="report--"}
        values: "-172200x35"
      - series: folkmoot_run_last_success_timestamp_seconds{group="crew", instance="alice", family="migrate-"}
        values: "-172200x35"
    alert_rule_test:
      - eval_time: 14m
        alertname: FolkmootNightlyJobIsOverdue
      - eval_time: 16m
        alertname: FolkmootNightlyJobIsOverdue
        exp_alerts:
          - exp_labels: { severity: warning, group: crew, family: backup--- }
            exp_annotations:
              summary: The job backup--- of crew has not succeeded for two days
              description: Look at folkmoot runs backup---, and check that cron still starts it.
      - eval_time: 26m
        alertname: FolkmootNightlyJobIsOverdue

  - name: a pager that keeps failing is reported, but not one whose retry works
    interval: 1m
    input_series:
      - series: folkmoot_pager_failing{group="crew", instance="alice", option="notify-person"}
        values: 0 1 0 1x5
    alert_rule_test:
      - eval_time: 1m
        alertname: FolkmootPagerIsFailing
      - eval_time: 5m
        alertname: FolkmootPagerIsFailing
        exp_alerts:
          - exp_labels: { severity: warning, group: crew, instance: alice, option: notify-person }
            exp_annotations:
              summary: The --notify-person command of alice has failed
              description: Run folkmoot doctor at that member, and look for the command's output in its log.

  - name: lapsed accounts are reported unless they are soon confirmed
    interval: 1m
    input_series:
      - series: folkmoot_lapsed_accounts{group="crew", instance="alice"}
        values: 2x20
    alert_rule_test:
      - eval_time: 10m
        alertname: FolkmootAccountsHaveLapsed
      - eval_time: 16m
        alertname: FolkmootAccountsHaveLapsed
        exp_alerts:
          - exp_labels: { severity: warning, group: crew }
            exp_annotations:
              summary: Some people in crew cannot sign in
              description: Run folkmoot person list, and confirm, renew or remove each lapsed account.
