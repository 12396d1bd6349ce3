# Three peers on one machine. In this directory, run:
#
#   docker compose up -d
#   docker compose exec peer-1 gossamer set app/greeting hello
#   docker compose exec peer-3 gossamer get app/greeting
#
# On 127.0.0.1, the peers accept HTTP on ports 7481 to 7483 and Redis clients on ports 7491 to 7493.
# Clients need the token that `docker compose exec peer-1 cat /etc/gossamer/token` prints.
x-peer: &peer
  image: gossamer
  restart: unless-stopped
  stop_grace_period: 60s
  depends_on:
    keys: {condition: service_completed_successfully}
x-settings: &settings
  # Every peer lists all three seeds, so they form one cluster regardless of the start order.
  GOSSAMER_MESH__SEEDS: peer-1,peer-2,peer-3
  GOSSAMER_MESH__SECRET_FILE: /etc/gossamer/cluster.key
  GOSSAMER_HTTP__LISTEN: 0.0.0.0:7480,unix:/run/gossamer/api.sock
  GOSSAMER_HTTP__ADMIN_TOKEN_FILE: /etc/gossamer/token
  GOSSAMER_HTTP__ALLOW_PLAINTEXT: "true"
  GOSSAMER_HTTP__HOSTS: peer-1,peer-2,peer-3
  GOSSAMER_RESP__LISTEN: 0.0.0.0:7490
  GOSSAMER_RESP__NAMESPACE: redis
  GOSSAMER_RESP__CONFLICT: strong

services:
  # Creates the cluster key and the admin token on the first start.
  keys:
    image: gossamer
    build: {context: ../.., dockerfile: configs/container/Dockerfile}
    entrypoint: [sh, -ec]
    command:
      - |
        cd /etc/gossamer
        umask 077
        test -e cluster.key || gossamerd keygen cluster.key
        test -e token || head -c 24 /dev/urandom | od -An -tx1 | tr -d ' \n' >token
    volumes: [keys:/etc/gossamer]

  peer-1:
    <<: *peer
    hostname: peer-1
    environment: *settings
    ports: ["127.0.0.1:7481:7480", "127.0.0.1:7491:7490"]
    volumes: [keys:/etc/gossamer:ro, data-1:/var/lib/gossamer]
  peer-2:
    <<: *peer
    hostname: peer-2
    environment: *settings
    ports: ["127.0.0.1:7482:7480", "127.0.0.1:7492:7490"]
    volumes: [keys:/etc/gossamer:ro, data-2:/var/lib/gossamer]
  peer-3:
    <<: *peer
    hostname: peer-3
    environment: *settings
    ports: ["127.0.0.1:7483:7480", "127.0.0.1:7493:7490"]
    volumes: [keys:/etc/gossamer:ro, data-3:/var/lib/gossamer]

volumes: {keys: {}, data-1: {}, data-2: {}, data-3: {}}
