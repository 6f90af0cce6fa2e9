package node

import (
	"fmt"
	"log/slog"
	"maps"
	"net"
	"strconv"
	"time"

	"github.com/quorate/quorate/core/broker"
	"github.com/quorate/quorate/core/cluster/membership"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/settings"
	"github.com/quorate/quorate/core/kafka/api"
	"github.com/quorate/quorate/core/node/certreload"
	"github.com/quorate/quorate/core/node/configs"
)

// brokerConfig returns the broker's complete, validated configuration, and adds its
// certificate files to certs.
func brokerConfig(cfg configs.Config, opts Options, certs *certreload.Watcher, log *slog.Logger) (broker.Config, error) {
	c := broker.DefaultConfig()
	c.BrokerID, c.ClusterID = cfg.Node.ID, cfg.Cluster.ID
	c.Rack, c.DataDir = cfg.Node.Rack, cfg.Node.DataDir
	for _, l := range cfg.Listeners {
		listener, err := clientListener(l, certs)
		if err != nil {
			return c, fmt.Errorf("listener %s: %w", l.Name, err)
		}
		c.Listeners = append(c.Listeners, listener)
	}
	if cfg.Joinable() {
		if err := joinCluster(&c, cfg.Cluster, certs); err != nil {
			return c, fmt.Errorf("cluster/tls: %w", err)
		}
	}
	var err error
	if c.Admin, err = adminServer(cfg, opts, certs, log); err != nil {
		return c, err
	}
	c.Console = broker.Console{
		Off: cfg.Admin.Console.Mode == "off", ReadOnly: cfg.Admin.Console.Mode == "read-only",
		PathPrefix: cfg.Admin.Console.PathPrefix, Exposure: cfg.ConsoleExposure(), Version: opts.Version,
	}
	var key string
	if c.Console.Schemas, key, err = cfg.Admin.Console.SchemaRegistry.Open(); err != nil {
		return c, fmt.Errorf("admin/console/schema_registry/%s: %w", key, err)
	}
	if c.Bucket = opts.Bucket; c.Bucket == nil {
		if c.Bucket, err = OpenStore(cfg.Tiering); err != nil {
			return c, err
		}
	}
	if c.Sources, err = cfg.Mirror.Open(); err != nil {
		return c, err
	}
	c.Metrics = broker.Metrics(cfg.Admin.Metrics)
	c.ReplicaAddress, c.Role = cfg.Consensus.Peer.Advertise, membership.Role(cfg.Consensus.Role)
	c.Server.Listen, c.Interbroker.Dial, c.Replica.FS = opts.Listen, opts.Dial, opts.FS
	c.Interbroker.Near, c.WallClock = opts.Near, opts.WallClock
	c.Replica.Commit.UnsafeTruncate = opts.UnsafeTruncate
	t := cfg.Consensus.Topics
	c.Loglets.CheckpointBytes, c.Loglets.CheckpointInterval = t.CheckpointBytes, t.CheckpointInterval
	c.Loglets.MaxLagBytes, c.Loglets.MaxLagTime = t.MaxLagBytes, t.MaxLagTime
	c.Static = cfg.Static()
	applyKafka(&c, cfg.Kafka.Values())
	maps.Copy(c.Sources, opts.Sources)
	if opts.Loglets != nil {
		c.Loglets = *opts.Loglets
	}
	if err := applySecurity(&c, cfg, log); err != nil {
		return c, err
	}
	return c, c.Validate()
}

func clientListener(l configs.Listener, certs *certreload.Watcher) (broker.Listener, error) {
	out := broker.Listener{Name: l.Name, Bind: l.Bind, SASL: l.SASL}
	host, port, err := net.SplitHostPort(l.Advertise)
	if err != nil {
		return out, err
	}
	number, err := strconv.ParseUint(port, 10, 16)
	if err != nil {
		return out, fmt.Errorf("port of %s: %w", l.Advertise, err)
	}
	out.Host, out.Port = host, int32(number)
	if l.TLS.Enabled() {
		out.TLS, err = listenerTLS("listener "+l.Name, l.TLS, certs)
	}
	return out, err
}

func joinCluster(c *broker.Config, cluster configs.Cluster, certs *certreload.Watcher) error {
	c.ClusterBind, c.ClusterAdvertise, c.Peers = cluster.Bind, cluster.Advertise, cluster.Peers
	return clusterTLS(c, cluster, certs)
}

// maxDuration caps durations, so that the sum of two does not overflow.
const maxDuration = 100 * 365 * 24 * time.Hour

func cappedDuration(n int64, unit time.Duration) time.Duration {
	return time.Duration(min(n, int64(maxDuration/unit))) * unit
}

// applyKafka copies Kafka's settings to the components that use them. The broker takes the cluster settings from the metadata.
func applyKafka(c *broker.Config, k metadata.BrokerConfig) {
	number := func(name string) int { return int(k.Int64(name)) }
	millis := func(name string) time.Duration { return cappedDuration(k.Int64(name), time.Millisecond) }

	c.Controller.NumPartitions = int32(k.Int64("num.partitions"))
	c.Controller.SessionTimeout = millis("broker.session.timeout.ms")
	c.Vitals.StallTimeout = millis("broker.stall.timeout.ms")
	c.Controller.HeartbeatInterval = millis("broker.heartbeat.interval.ms")
	c.Controller.LeaderBalanceInterval = 0
	if k.Bool("auto.leader.rebalance.enable") {
		c.Controller.LeaderBalanceInterval = cappedDuration(k.Int64("leader.imbalance.check.interval.seconds"), time.Second)
	}
	c.Controller.ProbeAfter = max(c.Controller.ProbeAfter, c.Controller.HeartbeatInterval)

	c.Replica.ReplicaLagTimeMax = millis("replica.lag.time.max.ms")
	c.Replica.FetchMaxWait = millis("replica.fetch.wait.max.ms")
	c.Replica.FetchMinBytes = number("replica.fetch.min.bytes")
	c.Replica.FetchPartitionMaxBytes, c.Replica.FetchMaxBytes = number("replica.fetch.max.bytes"), number("replica.fetch.response.max.bytes")
	c.Replica.CheckpointInterval = millis("replica.high.watermark.checkpoint.interval.ms")
	c.Replica.SkipRecordCheck = !k.Bool("produce.check.records")
	c.Replica.Commit.Dir, _ = k.Value("wal.dir")
	c.Replica.MaxOpenFiles = number("log.max.open.files")
	c.Replica.CleanerThreads = number("log.cleaner.threads")
	c.Replica.CleanerBufferBytes = number("log.cleaner.dedupe.buffer.size")
	c.Replica.CleanerBytesPerSecond = k.Float64("log.cleaner.io.max.bytes.per.second")
	c.Replica.CleanerBackoff = millis("log.cleaner.backoff.ms")
	c.Replica.Commit.SegmentBytes, c.Replica.Commit.SizeBytes = k.Int64("wal.segment.bytes"), k.Int64("wal.size.bytes")
	c.Replica.Scrub.Interval, c.Replica.Scrub.BytesPerSecond = millis("log.scrub.interval.ms"), k.Int64("log.scrub.bytes.per.second")
	c.Replica.PageCache.Enabled, c.Replica.PageCache.BurstBytes = k.Bool("log.page.cache.management.enable"), k.Int64("log.burst.cache.bytes")
	c.Replica.Commit.SyncInterval, c.Replica.Commit.SyncIntervalBytes = millis("wal.sync.interval.ms"), k.Int64("wal.sync.interval.bytes")
	c.Replica.RetentionInterval = millis("log.retention.check.interval.ms")

	tiers := &c.Replica.Tiering
	tiers.Interval, tiers.UploadAge = millis("remote.log.manager.task.interval.ms"), millis("remote.log.upload.interval.ms")
	tiers.Uploaders = number("remote.log.manager.copier.thread.pool.size")
	tiers.Readers, tiers.CacheBytes = number("remote.log.reader.threads"), k.Int64("remote.log.reader.cache.bytes")

	c.Group.InitialRebalanceDelay = millis("group.initial.rebalance.delay.ms")
	c.Group.MinSessionTimeout = millis("group.min.session.timeout.ms")
	c.Group.MaxSessionTimeout = millis("group.max.session.timeout.ms")
	c.Group.MaxGroupSize = number("group.max.size")
	c.Group.ConsumerSessionTimeout = millis("group.consumer.session.timeout.ms")
	c.Group.ConsumerHeartbeatInterval = millis("group.consumer.heartbeat.interval.ms")
	c.Group.MaxConsumers = number("group.consumer.max.size")
	c.Group.ShareSessionTimeout = millis("group.share.session.timeout.ms")
	c.Group.ShareHeartbeatInterval = millis("group.share.heartbeat.interval.ms")
	c.Group.MaxShareMembers = number("group.share.max.size")
	policy, _ := k.Value("group.consumer.migration.policy")
	c.Group.Upgrade, c.Group.Downgrade = policy == "bidirectional" || policy == "upgrade", policy == "bidirectional" || policy == "downgrade"
	if offered, _ := k.Value("group.consumer.assignors"); offered != "" {
		c.Group.Assignors = settings.Split(offered)
	}
	c.Group.OffsetsRetentionCheckInterval = millis("offsets.retention.check.interval.ms")
	c.Group.MaxOffsetMetadataBytes = number("offset.metadata.max.bytes")

	c.Txn.MaxTimeout = millis("transaction.max.timeout.ms")
	c.Txn.SweepInterval = millis("transaction.forgotten.check.interval.ms")
	c.API.Transactions = api.InternalTopic{
		Partitions:   int32(k.Int64("transaction.state.log.num.partitions")),
		SegmentBytes: number("transaction.state.log.segment.bytes"),
	}

	c.API.OffsetsPartitions = int32(k.Int64("offsets.topic.num.partitions"))
	c.API.MaxFetchBytes = number("fetch.max.bytes")
	c.API.FetchSessionSlots = number("max.incremental.fetch.session.cache.slots")

	c.Server.MaxRequestBytes = number("socket.request.max.bytes")
	if memory := k.Int64("queued.max.request.bytes"); memory >= 0 {
		c.Server.RequestMemory = memory
	}
	c.Server.MaxConnections, c.Server.MaxConnectionsPerIP = number("max.connections"), number("max.connections.per.ip")
	c.Server.MaxConnectionRate, c.Server.MaxConnectionRatePerIP = number("max.connection.creation.rate"), number("max.connection.creation.rate.per.ip")
	if c.Server.IdleTimeout = millis("connections.max.idle.ms"); c.Server.IdleTimeout < 0 {
		c.Server.IdleTimeout = maxDuration
	}
}
