# Every setting of gossamerd, with its default value. No setting is required.
# Durations and sizes need a unit, such as 250ms, 2s, 5m, 1h, 7d, 64KiB or 1MiB.

node:
  # name of this peer; defaults to the hostname
  # name: 
  # zone of this peer; replicas are spread across hosts first, then across zones
  # zone: default
  # name of the machine that this peer runs on; defaults to the hostname
  # host: 
  # this peer's relative share of the data when it joins, from 0 to 64; a peer with weight 0 stores
  # nothing; `gossamer weight` changes the weight later
  # weight: 1
  # number of peers to run on this host, which share the client ports; `auto` runs one peer per CPU
  # core
  # peers: 1
  # labels that other peers can see, such as role=cache, as a list or a map; at most 256 bytes in
  # total
  # tags: []

mesh:
  # addresses to listen on for other peers (UDP and TCP)
  # listen: ["[::]:7440"]
  # up to 3 addresses that other peers use to reach this peer; defaults to the listen address, or to
  # the address of the first network interface
  # advertise: []
  # addresses of existing peers (seeds) through which to join, as host[:port]; the default port is
  # 7440; the peer keeps retrying seeds that do not respond
  # seeds: []
  # file with the cluster's encryption key, mode 0600; defaults to cluster.key in the data
  # directory, which is generated at the first start
  # secret_file: 
  # type of network, which selects the timeouts of failure detection (local|lan|wan)
  # profile: lan
  # maximum number of peers in a cell (a group in which all peers know each other); a larger cluster
  # splits into cells; all peers must use the same value
  # cell_max: 2048

cluster:
  # number of partitions that the key space is divided into; a power of two; applies only when the
  # cluster is created
  # partitions: 16384
  # remove a peer from the cluster after it has been dead for this long; 0 disables automatic
  # removal
  # forget_after: 30m

defaults:
  # number of replicas of each key; applies only when the cluster is created
  # replicas: 3
  # how many replicas must respond to a request (one|quorum|all); applies only when the cluster is
  # created
  # consistency: quorum
  # how concurrent writes are resolved: `siblings` keeps all values, and `lww` keeps the last one
  # written (siblings|lww); applies only when the cluster is created
  # conflict: siblings
  # time to live of values that are written without one; if unset, they never expire; applies only
  # when the cluster is created
  # ttl: 
  # let other peers store a write temporarily when replicas of the key are down (sloppy quorum);
  # applies only when the cluster is created
  # sloppy: false

http:
  # addresses to listen on for HTTP clients, or unix:/path for a socket; the peer also listens on
  # /run/gossamer/api.sock if that directory is writable
  # listen: ["127.0.0.1:7480"]
  # let other peers run by the same Unix user listen on the same client ports; to reach this
  # particular peer, use api.sock in its data directory; `node.peers` enables this setting
  # automatically
  # shares_port: false
  # names accepted in the Host header, in addition to IP addresses and localhost
  # hosts: []
  # file with an admin token of at least 32 characters, mode 0600; required to listen on a
  # non-loopback address
  # admin_token_file: 
  # allow listening on a non-loopback address without TLS
  # allow_plaintext: false
  tls:
    # PEM file with the certificate chain; enables TLS on http.listen; reloaded when the file
    # changes
    # cert_file: 
    # PEM file with the private key of the certificate, mode 0600
    # key_file: 
    # issue and renew this peer's certificate from the cluster's own CA; the peer writes it with its
    # key to http.tls.cert_file, and the CA's certificate to ca.crt in the same directory
    # managed: false
    # how long a managed certificate is valid; it is renewed after a third of this time
    # lifetime: 90d
    # PEM file with CA certificates; clients must present a certificate signed by one of them
    # client_ca_file: 
  # maximum number of concurrent client connections
  # max_connections: 10000
  # maximum number of concurrent client connections from one IP address; 0 means no limit
  # max_per_ip: 0
  # time that a client has to send the headers of a request
  # header_timeout: 10s
  # close a connection that has been idle between requests for this long
  # idle_timeout: 60s
  # close a connection when the client has not read any of the response for this long
  # write_timeout: 30s
  # timeout for requests that have no `timeout` parameter
  # request_timeout: 2s
  # maximum size of a value; unless this is set, Redis clients may store 8 MiB, and strings or
  # elements of 64 MiB
  # value_max: 1MiB
  # accept HTTP/2 from clients, on all HTTP listeners and at the proxy; gRPC needs it
  # http2: true
  # serve the web UI at /ui/
  # ui: true
  # origins that may make cross-origin requests, such as https://app.example.net; `*` allows any
  # origin, but only if the peer requires API tokens
  # cors_origins: []

resp:
  # addresses to listen on for Redis clients, such as 127.0.0.1:7490; the limits and timeouts in the
  # `http` settings also apply here
  # listen: []
  # keyspace notifications for Redis clients of this peer, in the syntax of notify-keyspace-events
  # (`KEA` enables all of them); CONFIG SET overrides this setting
  # notify: 
  # present the peer as a node of a Redis Cluster, for clients in cluster mode
  # cluster: false
  # with `strong`, the peer makes the namespace of each Redis database strong (linearizable), unless
  # that namespace already has keys or settings; many Redis commands need that; `auto` means
  # `strong`, except in a cluster that was created by 0.3.0 or earlier (none|strong|auto)
  # conflict: auto
  # master names that this peer reports to Redis Sentinel clients; a client that asks for a specific
  # master may use any name
  # masters: [mymaster]
  # namespace that Redis clients use until they SELECT another database
  # namespace: default
  # serve resp.listen over TLS (rediss://), with the certificate and client CA of http.tls
  # tls: false

dns:
  # addresses to listen on for DNS queries about services (UDP and TCP), such as 127.0.0.1:8600;
  # queries are not authenticated
  # listen: []
  # DNS domain of service names
  # domain: consul

proxy:
  # addresses on which the proxy listens for HTTP requests, such as [::]:8000; requests are not
  # authenticated
  # listen: []
  # addresses on which the proxy listens for HTTPS requests, such as [::]:443
  # tls_listen: []
  # PEM certificate chains for the proxy, selected by SNI; the first is the default; for a
  # certificate a.crt, the private key is read from a.key, from privkey.pem in the same directory,
  # or from a.crt itself; changed files are reloaded
  # certificates: []
  # networks of upstream proxies, such as 10.0.0.0/8; this proxy trusts their X-Forwarded-For,
  # X-Forwarded-Proto and X-Forwarded-Host headers
  # trusted: []
  # add an X-Served-By header that names the instance that handled the request
  # shows_instance: true
  # how long to wait for an instance to respond, and for each further part of a body
  # timeout: 60s
  # on routes with hedging, if an instance has not responded to any request for this long, the proxy
  # resends a waiting GET, HEAD or OPTIONS request to another instance; 0 disables hedging
  # doubt_after: 3s
  # access log file, with one line per request; it is recreated if it is moved away, as in log
  # rotation
  # log: 
  # how long an idle connection to an instance is kept for reuse; many servers close theirs after 5s
  # idle_timeout: 4s
  # when more than this percentage of a service's instances are failing, the proxy stops excluding
  # failing instances
  # panic_threshold: 50
  # ports that TCP routes may open on the addresses of proxy.listen, such as 5432 or 20000-20099
  # tcp_ports: []
  # expect a PROXY protocol header (version 1 or 2) on connections from proxy.trusted
  # accepts_proxy_protocol: false

acme:
  # directory of the ACME certificate authority for routes with --https, such as
  # https://acme-v02.api.letsencrypt.org/directory; setting it accepts that authority's terms of
  # service; if unset, this peer contacts no authority
  # directory: 
  # contact address that is given to the authority when the account is created
  # email: 
  # PEM file with the CA certificates that verify acme.directory; defaults to those of the system
  # ca_file: 
  # how the authority validates a name; `auto` uses what this peer's proxy listeners can answer, and
  # tries the other type after a failure (auto|http-01|tls-alpn-01)
  # challenge: auto
  # key identifier for external account binding, which some authorities require
  # eab_id: 
  # file with the HMAC key for external account binding in base64url, mode 0600
  # eab_key_file: 

services:
  # directory of services to register at this peer, as YAML or JSON files; defaults to services.d
  # next to the configuration file; read at startup and on reload
  # dir: 
  # name of another peer on this machine at which `/v1/services` registers instances; this peer then
  # ignores `services.dir`; `node.peers` sets this automatically
  # home: 
  # networks that health checks and the proxy may connect to, in addition to loopback and the
  # machines of the cluster, such as 10.0.0.0/8
  # check_networks: []
  # URL of a webhook that receives a JSON POST when the load of a service is below `scale_low` or
  # above `scale_high`; if several peers have this setting, only one live peer sends the request
  # scale_url: 
  # load, in percent, below which the peer calls `scale_url`
  # scale_low: 30
  # load, in percent, above which the peer calls `scale_url`
  # scale_high: 80
  # how long the load must stay below `scale_low` or above `scale_high` before the peer calls
  # `scale_url`
  # scale_after: 1m
  # minimum time between two webhook calls for the same service
  # scale_pause: 5m

consul:
  # addresses to listen on for the Consul HTTP API, such as 127.0.0.1:8500; the limits, timeouts and
  # tokens in the `http` settings also apply here
  # listen: []
  # namespace for Consul keys; if unset, the peer uses `consul-kv` when that namespace is strong,
  # and otherwise the namespace `default`; `consul-kv` is strong in a cluster that was created with
  # `consul.listen` set
  # namespace: 
  # serve consul.listen over TLS, with the certificate and client CA of http.tls; if unset, TLS is
  # used whenever http.tls.cert_file is set
  # tls: 
  # datacenter name reported to Consul clients
  # datacenter: dc1

etcd:
  # addresses to listen on for the etcd API, such as 127.0.0.1:2379; the limits, timeouts and tokens
  # in the `http` settings also apply here
  # listen: []
  # namespace for etcd keys; it becomes a strong namespace at the first request for a key
  # namespace: etcd
  # serve etcd.listen over TLS, with the certificate and client CA of http.tls; if unset, TLS is
  # used whenever http.tls.cert_file is set
  # tls: 

s3:
  # addresses to listen on for the S3 API, such as 127.0.0.1:9000; the connection limits and
  # timeouts in the `http` settings also apply here
  # listen: []
  # a request to the host BUCKET.DOMAIN addresses that bucket; any other request names its bucket in
  # the path
  # domain: localhost
  # serve s3.listen over TLS, with the certificate and client CA of http.tls; if unset, TLS is used
  # whenever http.tls.cert_file is set
  # tls: 
  # declares that the disks of all peers are encrypted, so that S3 clients may request server-side
  # encryption (`AES256`); Gossamer itself does not encrypt its store
  # disks_encrypted: false

files:
  # how long a download can continue after its file was replaced or deleted; the disk space is freed
  # after this time
  # grace: 2m
  # the length of a day in the lifecycle rules of all buckets; shorten it only in a cluster for
  # tests
  # lifecycle_day: 24h

storage:
  # storage engine; the `memory` engine loses its data when the peer restarts (rocksdb|memory)
  # engine: rocksdb
  # data directory; defaults to /var/lib/gossamer for root and to $XDG_DATA_HOME/gossamer for other
  # users
  # dir: 
  # memory budget of a peer with RocksDB, including memtables, cache, indexes and filters; `--peers`
  # divides it among the peers; defaults to 1/8 of the memory of the machine or cgroup, and at least
  # 192MiB per peer
  # memory: 
  # size of each peer's caches for data, indexes and filters; overrides the size that follows from
  # storage.memory
  # cache: 
  # amount of data at which the memory engine is full; deletes and repairs may use an eighth more,
  # plus 32MiB
  # memory_max: 256MiB
  # maximum number of writes in one group commit
  # commit_ops: 1024
  # maximum size of one group commit
  # commit_bytes: 4MiB
  # compression of the lower RocksDB levels (none|zstd)
  # compression: zstd
  # reject new writes with status 507 when free disk space falls below this size
  # min_free: 512MiB
  # how often the background scrubber verifies every stored row
  # scrub_period: 24h
  # rebuild a corrupt store from the other replicas; if false, a peer with a corrupt store exits
  # with status 65
  # refill: true

sql:
  # memory that SQL queries may use at this peer, in addition to storage.memory: a quarter for
  # cached columns, a quarter for rows, and half for sorting, grouping and joining
  # memory: 512MiB

sync:
  # time between anti-entropy rounds, which compare this peer's data with another replica
  # interval: 60s
  # maximum rate at which anti-entropy fetches data from other replicas while no rebalancing is in
  # progress
  # rate_max: 16MiB/s
  # a peer that was stopped for longer than this resynchronizes its data before it serves reads; if
  # unset, there is no limit
  # absence_max: 

rebalance:
  # maximum rate at which data is fetched from other peers when peers join, leave or change weight;
  # 0 pauses rebalancing
  # rate_max: 10GiB/s

hints:
  # maximum number of hints (missed writes) that a peer keeps for each replica; anti-entropy repairs
  # any further missed writes
  # count_max: 1000000
  # discard hints (writes kept for a replica that was down) that are older than this; anti-entropy
  # then repairs their keys
  # age_max: 3h

balance:
  # policy for choosing which replica to query first; a namespace can override it
  # (rr|wrr|least_conn|p2c_ewma|hcl|ip_hash|key_hash|random)
  # policy: hcl
  # maximum percentage of reads that are also sent to another replica because the first is slow
  # hedge_percent: 5
  # maximum percentage of requests that are retried on another replica after a failure
  # retry_percent: 20
  # how long a request may wait on an overloaded peer before it is rejected; Redis commands wait for
  # 10 s
  # queue_max: 250ms

log:
  # minimum severity of log messages (error|warn|info|debug|trace)
  # level: info
  # log format; `auto` selects `human` on a terminal and `logfmt` otherwise (auto|human|logfmt|json)
  # format: auto

trace:
  # fraction of requests to trace, from 0 to 1
  # sample: 0.01
  # always trace requests that take longer than this
  # slow: 100ms
  # OpenTelemetry collector to send traces to, such as http://localhost:4318
  # otlp_url: 

# treat unknown settings as errors; if false, they only cause warnings
strict: true
