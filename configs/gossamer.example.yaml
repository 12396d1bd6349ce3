# Every setting of gossamerd with its default. None is required.
# Durations need a unit (250ms 2s 5m 1h 7d), sizes as well (64KiB 1MiB).

node:
  # name of this peer; by default the host's name
  # name: 
  # replicas spread over hosts, then zones
  # zone: default
  # the machine this peer runs on; by default the host's name
  # host: 
  # share of the data on joining, 0 to 64, 0 stores nothing; later: gossamer weight
  # weight: 1
  # peers on this host that share the ports of clients: a number, or one per core: auto
  # peers: 1
  # labels others see, such as role=cache; also as a map; 256 bytes in all
  # tags: []

mesh:
  # where other peers reach this one, UDP and TCP
  # listen: ["[::]:7440"]
  # addresses told to others, at most 3; by default the bound one, or that of the first network interface
  # advertise: []
  # host[:port] of peers to join; tried for ever, port 7440 unless given
  # seeds: []
  # cluster key, mode 0600; by default cluster.key in the data directory, made at the first start
  # secret_file: 
  # all probe and suspicion times: local|lan|wan
  # profile: lan
  # a new peer always waits until its seeds answer (obsolete, ignored)
  # ready_timeout: 10s
  # the size of UDP packets is fixed (obsolete, ignored)
  # datagram_max: 1350B
  # peers that all know each other; a cluster with more splits into cells; the same for all peers
  # cell_max: 2048

cluster:
  # pieces the keys are divided into (used when the cluster is born)
  # partitions: 16384
  # a peer dead for so long is given up; 0: never
  # forget_after: 30m

defaults:
  # owners of each key (used when the cluster is born)
  # replicas: 3
  # owners that must answer: one|quorum|all (used when the cluster is born)
  # consistency: quorum
  # what concurrent writes leave: siblings|lww (used when the cluster is born)
  # conflict: siblings
  # life of a value written without one; not set: for ever (used when the cluster is born)
  # ttl: 
  # peers that own no copy may stand in for owners in a write (used when the cluster is born)
  # sloppy: false

http:
  # where clients connect; unix:/path for a socket; /run/gossamer/api.sock is always added if its directory is writable
  # listen: ["127.0.0.1:7480"]
  # other peers of the same user may listen at the same ports of http and resp; api.sock in the data directory reaches this one; set by node.peers
  # shares_port: false
  # names allowed in Host besides IP addresses and localhost
  # hosts: []
  # file with a token of at least 32 characters, mode 0600; needed to listen beyond loopback
  # admin_token_file: 
  # listen beyond loopback without TLS
  # allow_plaintext: false
  tls:
    # certificate and its chain, PEM; then all of http.listen speaks TLS; read again when it changes
    # cert_file: 
    # its key, PEM, mode 0600
    # key_file: 
    # PEM; only clients with a certificate of these authorities are let in
    # client_ca_file: 
  # client connections at once
  # max_connections: 10000
  # client connections at once from one IP address; 0: no limit
  # max_per_ip: 0
  # until a request's head is complete
  # header_timeout: 10s
  # between requests
  # idle_timeout: 60s
  # a client that takes nothing
  # write_timeout: 30s
  # of an operation without ?timeout=
  # request_timeout: 2s
  # largest value
  # value_max: 1MiB
  # show a page for browsers at /ui/
  # ui: true
  # origins whose pages may call, such as https://app.example.net; * is any, with a token
  # cors_origins: []

resp:
  # where Redis clients connect, for example 127.0.0.1:7490; with namespace: redis and conflict: strong in a new cluster; without TLS; limits and timeouts are those of http
  # listen: []
  # changes of keys that Redis clients of this peer can listen to, as notify-keyspace-events spells them: KEA for all; until CONFIG SET says otherwise
  # notify: 
  # strong: resp.namespace, and each database that clients SELECT, gets conflict=strong while it has neither keys nor settings; then all commands work: none|strong
  # conflict: none
  # names of Redis masters by which clients that ask sentinels find this peer; those that ask for one name find it by any
  # masters: [mymaster]
  # namespace of their keys, until they SELECT another
  # namespace: default

dns:
  # where DNS asks for services, UDP and TCP, for example 127.0.0.1:8600; whoever reaches it may ask
  # listen: []
  # the domain their names end in
  # domain: consul

proxy:
  # where clients of services connect, for example [::]:8000; whoever reaches it may ask
  # listen: []
  # the same with TLS, for example [::]:443
  # tls_listen: []
  # certificates and their chains, PEM; the name that a client asks for chooses, the first is for all others; the key of a.crt is a.key, or privkey.pem beside it, or in the same file; read again when they change
  # certificates: []
  # proxies before this one, whose X-Forwarded-For, -Proto and -Host are believed, such as 10.0.0.0/8
  # trusted: []
  # answers name the instance that gave them in X-Served-By
  # shows_instance: true
  # until an instance answers, and between two pieces of a body
  # timeout: 60s
  # on routes with hedge, a GET, HEAD or OPTIONS is resent to another instance when the first has sent no response to any request for this long; 0: never
  # doubt_after: 3s
  # file that gets a line for each request, as web servers write them; one that was moved away is made anew
  # log: 
  # how long a connection to an instance is kept for the next request; many servers close theirs after 5s
  # idle_timeout: 4s
  # per cent of a service's instances: when more fail, nobody is left out any more
  # panic_threshold: 50
  # ports that routes may open here for services that speak TCP, such as 5432 or 20000-20099; at the addresses of proxy.listen
  # tcp_ports: []
  # connections from proxy.trusted begin with the PROXY protocol, version 1 or 2
  # accepts_proxy_protocol: false

services:
  # services to register here, a YAML or JSON file each; by default services.d beside the configuration file; read at the start and at a reload
  # dir: 
  # where checks and the proxy may go besides loopback and the machines of the cluster, such as 10.0.0.0/8
  # check_networks: []
  # called (POST, JSON) when the load of a service has left the band from scale_low to scale_high; of the peers that name one the lowest that lives calls
  # scale_url: 
  # per cent
  # scale_low: 30
  # per cent
  # scale_high: 80
  # how long the load has to be outside the band
  # scale_after: 1m
  # between two calls for one service
  # scale_pause: 5m

consul:
  # where software for Consul's HTTP API connects, for example 127.0.0.1:8500; limits, timeouts, tokens and TLS are those of http
  # listen: []
  # namespace of its keys; by default consul-kv if that is strong, as in a cluster founded with consul.listen, otherwise default
  # namespace: 
  # name of the datacenter it is told
  # datacenter: dc1

etcd:
  # where software for etcd's JSON gateway connects, for example 127.0.0.1:2379; limits, timeouts, tokens and TLS are those of http
  # listen: []
  # namespace of its keys; it becomes strong with the first of them
  # namespace: etcd

storage:
  # memory keeps nothing across a restart: rocksdb|memory
  # engine: rocksdb
  # data directory; by default /var/lib/gossamer for root, else $XDG_DATA_HOME/gossamer
  # dir: 
  # block cache of RocksDB
  # cache: 64MiB
  # bound of the memory engine
  # memory_max: 256MiB
  # writes per group commit
  # commit_ops: 1024
  # bytes per group commit
  # commit_bytes: 4MiB
  # of the lower levels: none|zstd
  # compression: zstd
  # below it new writes get 507
  # min_free: 512MiB
  # every row is read once in it
  # scrub_period: 24h
  # a peer always exits with 74 when its store is lost (obsolete, ignored)
  # required: false
  # false: exit 65 on a corrupt store instead of refilling it from the others
  # refill: true

sync:
  # between comparisons with one owner
  # interval: 60s
  # rows taken from other owners while nothing moves
  # rate_max: 16MiB/s
  # a peer that was stopped for longer refills its data before it answers reads; not set: no limit
  # absence_max: 

rebalance:
  # rows taken from other owners while peers come, go or change their weight; 0: paused
  # rate_max: 32MiB/s

hints:
  # hints kept per peer; beyond them comparing does it
  # count_max: 1000000
  # age of a hint; beyond it comparing does it
  # age_max: 3h

balance:
  # which owner is asked first; a namespace may set another: rr|wrr|least_conn|p2c_ewma|hcl|ip_hash|key_hash|random
  # policy: hcl
  # share of reads asked of one more owner because one is slow
  # hedge_percent: 5
  # share of requests tried at another owner because one failed
  # retry_percent: 20
  # wait before a request is refused when there is too much to do
  # queue_max: 250ms

log:
  # the least severe lines shown: error|warn|info|debug|trace
  # level: info
  # auto is human on a terminal and logfmt elsewhere: auto|human|logfmt|json
  # format: auto

trace:
  # share of requests traced, 0 to 1
  # sample: 0.01
  # slower requests are always traced
  # slow: 100ms
  # collector of OpenTelemetry that traced requests are sent to, as http://localhost:4318
  # otlp_url: 

metrics:
  # metrics never have peers as labels (obsolete, ignored)
  # peer_labels_max: 50
# false turns unknown keys into warnings

strict: true
