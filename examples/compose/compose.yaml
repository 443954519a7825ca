# Three members that keep one history, and go on when any one of them stops: see docs/guide/containers.md.
#
#   docker load --input folkmoot-*-x86_64-image.tar
#   docker compose up --detach
#   docker compose exec alpha folkmoot status

name: folkmoot

x-container: &container
  image: localhost/folkmoot:latest
  pull_policy: never
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

# No member depends on another, because each waits until all three run.
x-member: &member
  <<: *container
  restart: unless-stopped
  # Without this, Podman 4.3 gives a container that Compose has made no time to stop, and kills it.
  stop_grace_period: 15s
  depends_on:
    secret: { condition: service_completed_successfully }

x-settings: &settings
  FOLKMOOT_GROUP: oncall
  FOLKMOOT_LEADER: alpha,beta,gamma
  FOLKMOOT_VOTERS: "3"
  FOLKMOOT_SECRET_FILE: /etc/folkmoot/secret

services:
  # Makes the group's secret on the first start. In a volume, it belongs to the image's user.
  secret:
    <<: *container
    entrypoint: [sh, -c, "test -e /etc/folkmoot/secret || folkmoot secret new /etc/folkmoot/secret"]
    network_mode: none
    volumes: ["secret:/etc/folkmoot"]

  # Each member advertises its name, since a container's address can change when it starts again.
  alpha:
    <<: *member
    environment: { <<: *settings, FOLKMOOT_NAME: alpha, FOLKMOOT_ADVERTISE: alpha }
    volumes: ["alpha:/var/lib/folkmoot", "secret:/etc/folkmoot:ro"]

  beta:
    <<: *member
    environment: { <<: *settings, FOLKMOOT_NAME: beta, FOLKMOOT_ADVERTISE: beta }
    volumes: ["beta:/var/lib/folkmoot", "secret:/etc/folkmoot:ro"]

  gamma:
    <<: *member
    environment: { <<: *settings, FOLKMOOT_NAME: gamma, FOLKMOOT_ADVERTISE: gamma }
    volumes: ["gamma:/var/lib/folkmoot", "secret:/etc/folkmoot:ro"]

volumes:
  secret:
  alpha:
  beta:
  gamma:
