# Every setting with its default. A config file needs only those that differ.
# As an environment variable, consensus/timing/heartbeat is QUORATE_CONSENSUS__TIMING__HEARTBEAT.

# This node.
node:
  id: 1 # Unique in the cluster and never reused. The data directory is tied to it.
  rack: "" # Rack or zone of this node. Replicas of a partition are spread over racks.
  data_dir: data # Directory for all data; relative to the working directory.
  allow_unsynced: false # Allows a file system that cannot sync directories, on which a power cut can lose acknowledged records.

# Where Kafka clients connect.
listeners:
  - name: clients # For logs and metrics; unique.
    bind: 127.0.0.1:9092 # host:port to listen on.
    advertise: "" # host:port that clients connect to; empty: the same as bind.
    tls:
      ca: "" # PEM file of the authorities that sign clients' certificates.
      cert: "" # PEM file of this listener's certificate.
      key: "" # PEM file of the certificate's key.
      client_auth: none # Whether clients need a certificate: none, request (optional) or require.
    sasl: [] # If set, clients must authenticate with one of these: SCRAM-SHA-512, SCRAM-SHA-256, PLAIN (needs tls), OAUTHBEARER.
    allow_plaintext: false # Allows this listener beyond loopback without TLS or without authentication, or beside listeners with logins while ACLs are off.

# The brokers of the cluster. A single node does not need this section.
cluster:
  id: quorate # Name of the cluster. A node refuses to join a cluster with another name.
  join: false # Whether this node joins a running cluster instead of starting a new one with its peers. It can stay true afterwards.
  bind: "" # host:port to listen on for other brokers; a single node needs it only so that others can join.
  advertise: "" # host:port that the other brokers connect to; empty: this node's entry in peers.
  peers: {} # Every broker, including this one, as id: host:port. To join a cluster, one or more of its brokers.
  # Mutual TLS between brokers; on if ca, cert and key are set.
  tls:
    ca: "" # PEM file of the authority that signs the nodes' certificates.
    cert: "" # PEM file of this node's certificate.
    key: "" # PEM file of the certificate's key.
    server_name: "" # Name that the other nodes' certificates must have; empty: the host of their address.
    allowed_sans: [] # If set, only certificates with one of these names are accepted.
  insecure_peers: false # Allows ports between nodes without TLS, beyond loopback or beside logins and ACLs. Any client of these ports may read and change everything.

# The backend that keeps the metadata log.
consensus:
  backend: etcd-raft # solo (one node, not replicated), etcd-raft, hashicorp-raft, the path of a plugin, external, or a name in backends. To switch a running cluster, change it on every node and send SIGHUP.
  role: auto # What a joining node becomes: voter, observer (it runs no backend), or auto (a voter while there are fewer than five).
  # A backend that is not built in. "quorate plugin info PATH" prints this section.
  external:
    path: "" # The executable, unless consensus/backend is its path.
    sha256: "" # Its checksum. An executable with a different one is not started.
    lines: false # It is an algorithm or a store's driver that speaks lines of JSON, and not gRPC.
    args: [] # Its arguments, as a list.
    env: {} # Additional environment variables.
  backends: {} # Backends by name, each with its own external, options, peer and topics. A built-in backend needs no entry.
  # Connections between the backends of the nodes.
  peer:
    listen: "" # host:port to listen on; empty: the host of cluster/bind, with this node's port in consensus/peers, or else the port of cluster/bind plus 100.
    advertise: "" # host:port that the other backends connect to; empty: this node's entry in consensus/peers.
    # Mutual TLS between backends; empty: the same as cluster/tls.
    tls:
      ca: "" # PEM file of the authority that signs the nodes' certificates.
      cert: "" # PEM file of this node's certificate.
      key: "" # PEM file of the certificate's key.
      server_name: "" # Name that the other nodes' certificates must have; empty: the host of their address.
      allowed_sans: [] # If set, only certificates with one of these names are accepted.
  peers: {} # The backend of every node, as id: host:port; empty: the addresses in cluster/peers, with the port plus 100.
  incarnation: "" # Normally empty, because a joining node learns it from the cluster. Otherwise the value that "quorate consensus recover" printed.
  # How quickly a lost leader is replaced.
  timing:
    heartbeat: 50ms # Time between the leader's heartbeats.
    election_timeout: 500ms # Time without a heartbeat after which a new leader is elected; at least twice the heartbeat.
    leader_lease: 0s # How long a leader continues without a quorum; 0s: half the election timeout.
  # How much of the metadata log is kept.
  log:
    snapshot_entries: 10000 # Number of entries after which a snapshot is taken; 16 MiB of entries also trigger one.
    retain_entries: 2000 # Number of entries kept before the snapshot, for nodes that were offline. A node that is further behind gets the snapshot.
  # How much a backend keeps in its log for the topics that it replicates.
  topics:
    checkpoint_bytes: 33554432 # Bytes of records after which the partitions are synced, so that the backend can trim its log.
    checkpoint_interval: 5s # Time after which that happens anyway, if anything was written.
    max_lag_time: 30s # How long a replica may keep the log from being trimmed. Its partitions then fall back to in-sync replicas until it has caught up.
    max_lag_bytes: 1073741824 # The same limit in bytes of untrimmed log; at least twice checkpoint_bytes.
  options: {} # The backend's own settings, checked by the backend. Those of another built-in backend are ignored.
  # How the backend's process is supervised.
  supervision:
    start_timeout: 10s # Time from the start of the process to its first response.
    health_interval: 500ms # Time between health checks.
    hang_after: 3s # Time without progress after which the process is killed and restarted.
    stop_grace: 5s # Time for an orderly stop before the process is killed.
    backoff_min: 100ms # Pause before the first restart; doubled each time.
    backoff_max: 30s # Longest pause before a restart.
    crash_limit: 5 # Number of crashes per minute above which every pause is the longest one.

# HTTP for operators.
admin:
  bind: 127.0.0.1:9644 # host:port of the web console, /metrics, /livez, /readyz, /consensus and /debug/pprof.
  # TLS is on if cert and key are set.
  tls:
    ca: "" # PEM file of the authorities that sign clients' certificates.
    cert: "" # PEM file of this listener's certificate.
    key: "" # PEM file of the certificate's key.
    client_auth: none # Whether clients need a certificate: none, request (optional) or require.
  auth: auto # users: everything but /livez and /readyz needs a user of the cluster. none: it does not. auto: users if a listener has sasl; otherwise the logins and ACLs of the Kafka listeners apply to all but the probes and /metrics.
  allowed_hosts: [] # Host names, such as that of a proxy, by which a listener without TLS may be reached, besides localhost and the name of this machine. The console refuses other names. So do the other paths, if they need no user and the listener is on loopback or this is set.
  allow_plaintext: false # Allows this listener beyond loopback without authentication.
  forwarded_is_local: false # Counts requests that a proxy on this machine forwards as local. If local requests need no login, everyone whom the proxy admits can then use the console and change the cluster.
  # The web console, at / of this listener. People have the rights there that they have on the Kafka listeners.
  console:
    mode: on # on, read-only (it changes nothing, whatever the ACLs allow) or off.
    anonymous: auto # Who may use the console without a login, if a Kafka listener needs none. auto: visitors who could reach that listener. local: only those on this machine. none: no visitor.
    path_prefix: "" # The path, such as /kafka, below which a proxy serves the console. Not needed if the proxy removes it from requests.
    # The registry with which the console decodes Avro, Protobuf and JSON Schema.
    schema_registry:
      url: "" # Its address, such as https://registry.example.com:8081; empty: there is none.
      user: "" # Name for basic authentication. It needs https, except on loopback.
      password_file: "" # File with that user's password.
      ca: "" # PEM file of the authorities that sign the registry's certificate; empty: the system's.
      cert: "" # PEM file of a client certificate, if the registry requires one.
      key: "" # PEM file of the certificate's key.
  # The metrics that name topics and groups, in /metrics and /metrics/cluster.
  metrics:
    max_topics: 1000 # Number of topics, the largest first, that have series in /metrics; each has four.
    show_all_names: false # Shows every topic and group to any scraper. Otherwise a scraper sees those that its ACLs let it describe.

# The object store for topics with remote.storage.enable=true. All nodes need the same one.
tiering:
  url: "" # s3://BUCKET/PREFIX, or file:///DIR for a directory that all nodes share; empty: there is no store.
  endpoint: "" # Address of an S3-compatible service, such as https://s3.example.com; empty: AWS_ENDPOINT_URL, or else Amazon S3.
  region: "" # The bucket's region; empty: AWS_REGION, or else the service is asked.
  virtual_hosted: false # Puts the bucket into the host name instead of the path, for a service that requires it.
  ca: "" # PEM file of the authorities that sign the service's certificate; empty: the system's.
  credentials_file: "" # File with aws_access_key_id and aws_secret_access_key; empty: the keys or the web identity in the AWS_ variables.
  instance_credentials: false # Allows asking the metadata service of EC2, ECS or EKS for credentials, if there are no others.

# A user that is created at startup if the cluster has never had one.
first_user:
  name: "" # The user's name. List it in kafka/super.users to make it an administrator.
  password_file: "" # File with the password. It can be deleted once the user exists.

# Other clusters, whose topics "quorate mirror" copies with the same offsets.
mirror:
  sources: {} # Clusters by name, each with its bootstrap, tls, sasl and refresh. Every broker needs the same ones.

# Kafka's broker settings, by Kafka's names.
kafka:
  num.partitions: 1 # Default number of partitions for a new topic.
  default.replication.factor: 0 # Default replication factor for a new topic; 0: the number of brokers that are not drained, at most 3.
  min.insync.replicas: 0 # Minimum number of in-sync replicas for an acks=all write to be accepted. 0: 2 for a partition with 3 replicas or more, else 1.
  auto.create.topics.enable: true # Whether a topic is created when a client asks for it by name.
  delete.topic.enable: true # Whether topics can be deleted.
  max.request.partition.size.limit: 2000 # Maximum number of partitions in one page of DescribeTopicPartitions.
  telemetry.max.bytes: 1048576 # Maximum size of the metrics that a client pushes at once, after decompression.
  log.retention.hours: 168 # Age at which records are deleted; -1 is never.
  log.retention.minutes: -2 # Like log.retention.hours, in minutes, and overrides it.
  log.retention.ms: -2 # Like log.retention.hours, in milliseconds. Overrides it and log.retention.minutes.
  log.retention.bytes: -1 # Size above which a partition's oldest segments are deleted; -1 is no limit.
  log.retention.check.interval.ms: 300000 # Time between checks for segments to delete.
  log.segment.bytes: 1073741824 # Size at which a segment is rolled.
  log.roll.hours: 168 # Age at which a segment is rolled.
  log.roll.ms: null # Like log.roll.hours, in milliseconds, and overrides it.
  log.roll.jitter.hours: 0 # Maximum random time subtracted from a segment's roll age, so that segments do not roll together.
  log.roll.jitter.ms: null # Like log.roll.jitter.hours, in milliseconds, and overrides it.
  log.index.interval.bytes: 4096 # Distance between the entries of a segment's offset index.
  log.index.size.max.bytes: 10485760 # Size of a segment's offset index at which the segment is rolled.
  log.cleanup.policy: delete # What happens to old segments: delete removes them by age and size, compact keeps the newest record of each key. Both may be set; with neither, everything is kept.
  log.cleaner.threads: 1 # Number of logs that are compacted at a time.
  log.cleaner.dedupe.buffer.size: 134217728 # Memory for the keys of all logs that are being compacted, 24 bytes per key.
  log.cleaner.io.max.bytes.per.second: 1.7976931348623157e+308 # Maximum number of bytes that compaction reads and writes per second; 0: no limit.
  log.cleaner.backoff.ms: 15000 # Time between checks for logs to compact.
  log.cleaner.delete.retention.ms: 86400000 # How long compaction keeps tombstones.
  log.cleaner.min.cleanable.ratio: 0.5 # Share of a log that must be uncompacted before it is compacted.
  log.cleaner.min.compaction.lag.ms: 0 # Shortest time that a record stays uncompacted.
  log.cleaner.max.compaction.lag.ms: 9223372036854775807 # Longest time that a record may stay uncompacted.
  log.flush.interval.messages: 9223372036854775807 # Number of records after which the log is synced even if no producer waits for it; 1 syncs before each acknowledgement.
  log.flush.interval.ms: null # Time after which the log is synced even if no producer waits for it; 0 syncs before each acknowledgement. Overrides log.flush.scheduler.interval.ms.
  log.flush.scheduler.interval.ms: 9223372036854775807 # Like log.flush.interval.ms, which overrides it.
  log.message.timestamp.type: CreateTime # Which clock sets a record's timestamp: the producer's (CreateTime) or the cluster's (LogAppendTime).
  log.message.timestamp.before.max.ms: 9223372036854775807 # How far a record's timestamp may be behind the cluster's time.
  log.message.timestamp.after.max.ms: 3600000 # How far a record's timestamp may be ahead of the cluster's time.
  message.max.bytes: 1048588 # Size of the largest record batch, as it is stored; 100 MiB at most regardless of this value.
  max.decompressed.message.bytes: 2147483639 # Size of the largest record batch after decompression; at most 128 MiB regardless of this value.
  compression.type: producer # Codec that records are stored with; producer keeps the one they arrived with.
  compression.gzip.level: -1 # Level for compression.type gzip; -1 is the codec's default.
  compression.lz4.level: 9 # Level for compression.type lz4.
  compression.zstd.level: 3 # Level for compression.type zstd.
  log.local.retention.ms: -2 # Age at which a tiered partition's uploaded segments are deleted from the brokers' disks; -1 is never, and -2 stands for retention.ms.
  log.local.retention.bytes: -2 # Local size above which a tiered partition's uploaded segments are deleted from the brokers' disks; -1 is no limit, and -2 stands for retention.bytes.
  log.remote.copy.lag.ms: 0 # A closed segment is uploaded once its newest record is this old, or after remote.copy.lag.bytes; -1 stands for local.retention.ms.
  log.remote.copy.lag.bytes: -1 # A closed segment is uploaded once this many newer bytes follow it, or after remote.copy.lag.ms; -1 stands for local.retention.bytes.
  remote.log.manager.task.interval.ms: 1000 # Time between checks for segments to upload and objects to delete.
  remote.log.manager.copier.thread.pool.size: 10 # Maximum number of concurrent uploads.
  remote.log.upload.interval.ms: 900000 # Time after which a tiered partition's new records are uploaded, even if their segment is still open.
  remote.log.delete.delay.ms: 3600000 # How long an object stays in the store after its records have been deleted.
  remote.log.reader.threads: 10 # Maximum number of concurrent downloads.
  remote.log.reader.cache.bytes: 134217728 # Memory for records that are read from the object store, for all consumers together.
  log.max.open.files: 0 # Maximum number of open partition files; 0: half of the open file limit (ulimit -n). In a burst, up to a sixteenth of them have a second descriptor.
  producer.id.expiration.ms: 86400000 # How long an idle producer's sequence numbers are kept, so that its retries are not stored twice.
  produce.check.records: true # Whether every record is validated before it is stored, including compressed ones. Otherwise a broken producer can store records that consumers cannot read.
  replica.lag.time.max.ms: 10000 # A follower that is behind for this long leaves the ISR.
  replica.fetch.wait.max.ms: 500 # How long a follower's fetch waits at the leader for new records.
  replica.fetch.min.bytes: 1 # Bytes that the leader waits for before it answers a follower's fetch, for up to replica.fetch.wait.max.ms.
  replica.fetch.max.bytes: 1048576 # Maximum bytes per partition in a response to a follower's fetch; a larger batch is sent whole.
  replica.fetch.response.max.bytes: 10485760 # Maximum size of a response to a follower's fetch; a larger batch is sent whole.
  replica.high.watermark.checkpoint.interval.ms: 5000 # Time between writes of the high watermarks to disk.
  replica.selector.class: "" # Set it to have consumers read from an in-sync replica whose node/rack is their client.rack. Otherwise they read from the leader.
  unclean.leader.election.enable: false # Whether a replica outside the ISR may become leader when no other can. This loses records.
  feature.level.delay.ms: 3600000 # How long this node must have run a new release before the feature level rises, which ends the time for a rollback. -1 holds the level until 'quorate cluster upgrade'.
  auto.leader.rebalance.enable: true # Whether leadership returns to a partition's preferred leader, its first replica, once it is back in sync.
  leader.imbalance.check.interval.seconds: 300 # Time between checks for partitions that are not led by their preferred leader.
  leader.imbalance.per.broker.percentage: 10 # Has no effect, as in Kafka: every check rebalances all eligible partitions.
  leader.replication.throttled.rate: 9223372036854775807 # Maximum number of bytes per second that this broker sends to followers of the partitions in leader.replication.throttled.replicas.
  follower.replication.throttled.rate: 9223372036854775807 # Maximum number of bytes per second that this broker fetches for the partitions in follower.replication.throttled.replicas.
  replica.alter.log.dirs.io.max.bytes.per.second: 9223372036854775807 # Has no effect: a broker has one log directory, so replicas do not move between directories.
  quorate.replication: isr # What replicates topics that do not say: in-sync replicas (isr), or the consensus backend of that name.
  wal.sync: always # When a record may be acknowledged: after it is synced to disk (always), immediately with a periodic sync (interval), or immediately with syncing left to the operating system (os). Topics override it with durability.sync.
  wal.sync.interval.ms: 100 # With wal.sync interval: maximum time before records are synced to disk.
  wal.sync.interval.bytes: 16777216 # With wal.sync interval: number of unsynced bytes that triggers an earlier sync.
  wal.dir: "" # Directory of the commit log, on a disk of its own if the data disk is slow; empty: wal in node/data_dir.
  wal.segment.bytes: 268435456 # Size of the commit log's largest files.
  wal.size.bytes: 1073741824 # Size that the commit log grows to under load. It bounds what is replayed after a crash, and holds at least two files.
  disk.min.free.bytes: -1 # Free disk space below which the node refuses records; -1: a tenth of the space that its partitions have or could get, from 64 MiB to 2 GiB; 0: none, and a full disk stops the node.
  disk.max.bytes: 0 # Size that the data directory must stay within, for a volume whose file system does not show its limit; the node treats it like the size of its disk. 0: none.
  log.page.cache.management.enable: true # Whether partitions are written back in small steps, and kept out of the page cache during a burst. Otherwise the kernel alone decides. Durability is the same either way.
  log.scrub.interval.ms: 86400000 # Time from the start of one pass of the scrubber, which reads all records from the disk, to the next; 0: no scrubber.
  log.scrub.bytes.per.second: 8388608 # Maximum number of bytes that the scrubber reads per second; 0: no limit.
  log.burst.cache.bytes: 268435456 # Size of the pool for bursts; at most a quarter of the memory limit is used. While the node writes more than this in five seconds, busy partitions bypass the page cache, and their newest records are sent from the pool. A partition keeps using the page cache if its consumers are absent or further behind. 0 disables this.
  offsets.topic.num.partitions: 50 # Partitions of __consumer_offsets; fixed once the topic exists.
  offsets.topic.replication.factor: 0 # Replicas of __consumer_offsets; 0: it grows with the cluster, up to 3.
  offsets.retention.minutes: 10080 # How long the offsets of an empty group are kept.
  offsets.retention.check.interval.ms: 600000 # Time between checks for offsets to delete.
  offset.metadata.max.bytes: 4096 # Maximum size of the metadata that a consumer may store with an offset.
  group.initial.rebalance.delay.ms: 3000 # How long an empty group waits for more members before its first rebalance.
  group.min.session.timeout.ms: 6000 # Shortest session timeout that a member may ask for.
  group.max.session.timeout.ms: 1800000 # Longest session timeout that a member may ask for.
  group.max.size: 10000 # Maximum number of members of a group.
  group.consumer.session.timeout.ms: 45000 # How long a consumer with group.protocol=consumer may be silent before it is removed from its group.
  group.consumer.heartbeat.interval.ms: 5000 # How often these consumers send heartbeats and learn of new partitions.
  group.consumer.max.size: 10000 # Maximum number of members of a group with such consumers.
  group.consumer.assignors: "uniform,range" # Assignors that the broker may use for these consumers; the first is the default.
  group.consumer.migration.policy: bidirectional # Whether a group may change between group.protocol=classic and consumer while it has members.
  group.consumer.min.session.timeout.ms: 45000 # Lowest consumer.session.timeout.ms that a group may set.
  group.consumer.max.session.timeout.ms: 60000 # Highest consumer.session.timeout.ms that a group may set.
  group.consumer.min.heartbeat.interval.ms: 5000 # Lowest consumer.heartbeat.interval.ms that a group may set.
  group.consumer.max.heartbeat.interval.ms: 15000 # Highest consumer.heartbeat.interval.ms that a group may set.
  group.share.session.timeout.ms: 45000 # How long a member of a share group may be silent before it is removed.
  group.share.heartbeat.interval.ms: 5000 # How often the members of a share group send heartbeats and learn of new partitions.
  group.share.record.lock.duration.ms: 30000 # How long a member of a share group has to acknowledge a record before it is delivered again.
  group.share.delivery.count.limit: 5 # How often a record is delivered to a share group before it is archived.
  group.share.partition.max.record.locks: 2000 # How far a share group may get ahead of its oldest unfinished record in a partition.
  group.share.max.size: 200 # Maximum number of members of a share group.
  group.share.max.share.sessions: 2000 # Maximum number of members of share groups that fetch from one broker.
  errors.deadletterqueue.topic.name.prefix: dlq. # What the name of a dead-letter topic must begin with. To allow any name, set it to an empty value at run time.
  errors.deadletterqueue.auto.create.topics.enable: false # Whether a share group's missing dead-letter topic is created for its first dead letter.
  group.share.min.session.timeout.ms: 45000 # Lowest share.session.timeout.ms that a group may set.
  group.share.max.session.timeout.ms: 60000 # Highest share.session.timeout.ms that a group may set.
  group.share.min.heartbeat.interval.ms: 5000 # Lowest share.heartbeat.interval.ms that a group may set.
  group.share.max.heartbeat.interval.ms: 15000 # Highest share.heartbeat.interval.ms that a group may set.
  group.share.min.record.lock.duration.ms: 15000 # Lowest share.record.lock.duration.ms that a group may set.
  group.share.max.record.lock.duration.ms: 60000 # Highest share.record.lock.duration.ms that a group may set.
  group.share.min.delivery.count.limit: 2 # Lowest share.delivery.count.limit that a group may set.
  group.share.max.delivery.count.limit: 10 # Highest share.delivery.count.limit that a group may set.
  group.share.min.partition.max.record.locks: 100 # Lowest share.partition.max.record.locks that a group may set.
  group.share.max.partition.max.record.locks: 4000 # Highest share.partition.max.record.locks that a group may set.
  transaction.state.log.num.partitions: 50 # Partitions of __transaction_state; fixed once the topic exists.
  transaction.state.log.replication.factor: 0 # Replicas of __transaction_state; 0: it grows with the cluster, up to 3.
  transaction.state.log.min.isr: 0 # min.insync.replicas of __transaction_state; 0: 2 if it has 3 replicas or more, else 1.
  transaction.state.log.segment.bytes: 104857600 # Size of the segments of __transaction_state.
  transaction.max.timeout.ms: 900000 # Longest transaction.timeout.ms that a producer may ask for. A transaction that is open for longer than its timeout is aborted.
  transactional.id.expiration.ms: 604800000 # How long an idle transactional id is kept.
  transaction.forgotten.check.interval.ms: 4000 # How often a leader looks for open transactions that no coordinator knows. It aborts one within two intervals.
  socket.request.max.bytes: 104857600 # Maximum size of a request.
  queued.max.request.bytes: 67108864 # Memory for requests in progress and for fetch responses. When it is used up, sockets are not read. Requests and responses above 1 MiB each get a separate budget of half this size. -1, Kafka's default, stands for 67108864.
  max.connections: 10000 # Maximum number of open client connections, capped at what ulimit -n leaves after log.max.open.files and a reserve; 0: use that cap.
  max.connections.per.ip: 0 # Maximum number of open client connections from one address; 0: no limit.
  max.connection.creation.rate: 0 # Maximum number of client connections that are accepted per second; others wait; 0: no limit.
  max.connection.creation.rate.per.ip: 0 # Maximum number of client connections from one address per second; others are closed immediately; 0: no limit.
  connections.max.idle.ms: 600000 # A client connection without requests is closed after this time; -1: never.
  max.incremental.fetch.session.cache.slots: 1000 # Maximum number of consumers whose fetch sessions are kept, so that they send and receive only what changes; 0: none.
  fetch.max.bytes: 57671680 # Maximum size of a response to a fetch, whatever the client asks for.
  broker.session.timeout.ms: 1500 # A broker that sends no heartbeat for this long is fenced; sooner if its port refuses connections.
  broker.heartbeat.interval.ms: 150 # Time between a broker's heartbeats to the controller.
  broker.stall.timeout.ms: 5000 # A broker whose disk or other work is stalled for this long gives up its leaderships, if other brokers do better.
  # authorizer.enable: false # Whether ACLs are enforced. Replaces Kafka's authorizer.class.name.
  super.users: "" # Principals that may do everything, separated by semicolons: User:admin;User:CN=operator.
  allow.everyone.if.no.acl.found: false # Whether every client may use a resource that has no ACL.
  connections.max.reauth.ms: 0 # Time after which a SASL client must authenticate again; 0: only when its token expires.
  connection.failed.authentication.delay.ms: 100 # How long the response to a failed authentication is held back.
  ssl.principal.mapping.rules: DEFAULT # How the subject of a client certificate becomes a user: a list of RULE:pattern/replacement/ with an optional L or U for the case, and DEFAULT for the subject itself.
  sasl.oauthbearer.jwks.endpoint.url: "" # File or https URL of the keys that sign OAuth tokens.
  sasl.oauthbearer.jwks.endpoint.refresh.ms: 3600000 # Age at which these keys are reloaded.
  sasl.oauthbearer.expected.issuer: "" # The iss claim that tokens must have.
  sasl.oauthbearer.expected.audience: "" # A token must name one of these in its aud claim.
  sasl.oauthbearer.allow.unverified.issuer: false # Allows tokens of any issuer if none is expected.
  sasl.oauthbearer.allow.unverified.audience: false # Allows tokens without an aud claim if no audience is expected. Unlike in Kafka, a token that names an audience is then refused.
  sasl.oauthbearer.sub.claim.name: sub # The claim that names the user.
  sasl.oauthbearer.scope.claim.name: scope # Has no effect, as with Kafka's standard authorizer: ACLs depend only on the user.
  sasl.oauthbearer.clock.skew.seconds: 30 # Allowed clock skew for a token's timestamps.

# The broker's log, on stderr.
log:
  level: info # Lowest level that is logged: debug, info, warn or error.
  format: auto # text, json or auto. auto is coloured on a terminal and text otherwise.
