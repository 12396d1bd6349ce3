# Three peers on one machine. In this directory, run:
#
#   docker compose up -d
#   docker compose exec peer-1 gossamer app add shop --address peer-1
#
# docs/how-to/install.md#containers lists the ports, and shows how to get the CA and turn on backups.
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
  GOSSAMER_HTTP__TLS__MANAGED: "true"
  GOSSAMER_HTTP__TLS__CERT_FILE: /var/lib/gossamer/peer.pem
  GOSSAMER_HTTP__HOSTS: peer-1,peer-2,peer-3
  GOSSAMER_RESP__LISTEN: 0.0.0.0:7490
  GOSSAMER_RESP__NAMESPACE: redis
  GOSSAMER_RESP__CONFLICT: strong
  GOSSAMER_RESP__TLS: "true"
  GOSSAMER_S3__LISTEN: 0.0.0.0:9000
  GOSSAMER_CONSUL__LISTEN: 0.0.0.0:8500
  GOSSAMER_ETCD__LISTEN: 0.0.0.0:2379
  GOSSAMER_PROXY__LISTEN: 0.0.0.0:8080
  GOSSAMER_PROXY__TLS_LISTEN: 0.0.0.0:8443
  GOSSAMER_PROXY__CERTIFICATES: /var/lib/gossamer/peer.pem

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
    ports:
      ["127.0.0.1:7481:7480", "127.0.0.1:7491:7490", "127.0.0.1:9001:9000", "127.0.0.1:8081:8080",
       "127.0.0.1:8441:8443"]
    volumes: [keys:/etc/gossamer:ro, data-1:/var/lib/gossamer, socket:/run/gossamer]
  peer-2:
    <<: *peer
    hostname: peer-2
    environment: *settings
    ports:
      ["127.0.0.1:7482:7480", "127.0.0.1:7492:7490", "127.0.0.1:9002:9000", "127.0.0.1:8082:8080",
       "127.0.0.1:8442:8443"]
    volumes: [keys:/etc/gossamer:ro, data-2:/var/lib/gossamer]
  peer-3:
    <<: *peer
    hostname: peer-3
    environment: *settings
    ports:
      ["127.0.0.1:7483:7480", "127.0.0.1:7493:7490", "127.0.0.1:9003:9000", "127.0.0.1:8083:8080",
       "127.0.0.1:8443:8443"]
    volumes: [keys:/etc/gossamer:ro, data-3:/var/lib/gossamer]

  # Takes the backups that `gossamer backups set` plans.
  backups:
    image: gossamer
    restart: unless-stopped
    init: true
    depends_on: [peer-1]
    entrypoint: [gossamer, backups, run]
    volumes: [socket:/run/gossamer, backups:/var/lib/gossamer-backup]

volumes: {keys: {}, socket: {}, backups: {}, data-1: {}, data-2: {}, data-3: {}}
