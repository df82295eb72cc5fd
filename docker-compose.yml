# A demo cluster on one machine: four servers, and one member that only runs jobs.
#
#   make image && docker compose up -d
#   docker compose exec orrery1 orrery raft list-peers
#
# Do not use this in production: the secret below is public and the API needs no token. The ports are published
# on loopback only.
x-member: &member
  image: orrery
  init: true
  restart: unless-stopped
  environment: &environment
    ORRERY_ENCRYPT: ${ORRERY_ENCRYPT:-b3JyZXJ5LXNlY3JldC1vZi1hLWRlbW8tY2x1c3Rlci4=} # FOR A DEMO ONLY: make one with orrery keygen
    ORRERY_ALLOW_ANONYMOUS: "true" # FOR A DEMO ONLY: see orrery token create
    ORRERY_RETRY_JOIN: orrery1
    ORRERY_RETRY_INTERVAL: 5s

x-server: &server
  <<: *environment
  ORRERY_SERVER: "true"
  ORRERY_BOOTSTRAP_EXPECT: "4"

services:
  orrery1:
    <<: *member
    hostname: orrery1
    environment:
      <<: *server
      ORRERY_RETRY_JOIN: orrery2 # so that it can rejoin after a restart
    ports: ["127.0.0.1:8080:8080"]
    volumes: ["data1:/data"]
  orrery2:
    <<: *member
    hostname: orrery2
    environment: *server
    ports: ["127.0.0.1:8081:8080"]
    volumes: ["data2:/data"]
  orrery3:
    <<: *member
    hostname: orrery3
    environment: *server
    ports: ["127.0.0.1:8082:8080"]
    volumes: ["data3:/data"]
  orrery4:
    <<: *member
    hostname: orrery4
    environment: *server
    ports: ["127.0.0.1:8083:8080"]
    volumes: ["data4:/data"]
  orrery5:
    <<: *member
    hostname: orrery5
    environment:
      <<: *environment
      ORRERY_TAG: role=worker
    ports: ["127.0.0.1:8084:8080"]
    volumes: ["data5:/data"]

volumes:
  data1:
  data2:
  data3:
  data4:
  data5:
