# Patroni on the host alpha, beside a member with --consul 8500: see docs/guide/patroni.md.
# Replace `alpha` with each host's name, and the three passwords with your own, which all hosts share.

scope: main
name: alpha

consul:
  host: 127.0.0.1:8500
  # Folkmoot has no catalog of services.
  register_service: false

restapi:
  listen: 0.0.0.0:8008
  connect_address: alpha:8008
  authentication: {username: patroni, password: CHANGE-API}

# Patroni reads this only when it creates the cluster. Later, use `patronictl edit-config`.
bootstrap:
  dcs:
    ttl: 30
    loop_wait: 5
    retry_timeout: 10
    # Without Folkmoot, the primary stays for as long as it reaches every other Patroni.
    failsafe_mode: true
    # The key `history` grows with each failover, and a value holds at most 60 KiB.
    max_timelines_history: 100
    # A commit waits for a standby, and only that standby may be promoted.
    synchronous_mode: true
    synchronous_mode_strict: true
    postgresql:
      use_pg_rewind: true
  initdb:
    - encoding: UTF8
    - data-checksums

postgresql:
  listen: 0.0.0.0:5432
  connect_address: alpha:5432
  bin_dir: /usr/lib/postgresql/15/bin
  data_dir: /var/lib/postgresql/15/patroni
  authentication:
    superuser: {username: postgres, password: CHANGE-SUPERUSER}
    replication: {username: replicator, password: CHANGE-REPLICATION}
  pg_hba:
    - local all all peer
    - host all all samenet scram-sha-256
    - host replication replicator samenet scram-sha-256
