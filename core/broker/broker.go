package broker

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/google/uuid"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/adminclient/diagnosis"
	"github.com/quorate/quorate/core/cluster/auth"
	"github.com/quorate/quorate/core/cluster/backendswitch"
	"github.com/quorate/quorate/core/cluster/checkquorum"
	"github.com/quorate/quorate/core/cluster/controller"
	"github.com/quorate/quorate/core/cluster/corruptioncheck"
	"github.com/quorate/quorate/core/cluster/election"
	"github.com/quorate/quorate/core/cluster/grayfailure"
	"github.com/quorate/quorate/core/cluster/interbroker"
	"github.com/quorate/quorate/core/cluster/membership"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/observer"
	"github.com/quorate/quorate/core/cluster/rediscovery"
	"github.com/quorate/quorate/core/cluster/stalediskguard"
	"github.com/quorate/quorate/core/coordinator/group"
	"github.com/quorate/quorate/core/coordinator/share"
	"github.com/quorate/quorate/core/coordinator/txn"
	"github.com/quorate/quorate/core/humanize"
	"github.com/quorate/quorate/core/kafka/api"
	"github.com/quorate/quorate/core/kafka/peergreeting"
	"github.com/quorate/quorate/core/kafka/server"
	"github.com/quorate/quorate/core/kafka/telemetry"
	page "github.com/quorate/quorate/core/ops/console/consensus"
	"github.com/quorate/quorate/core/ops/httpserver"
	"github.com/quorate/quorate/core/ops/impersonation"
	"github.com/quorate/quorate/core/ops/kafkaexporter"
	"github.com/quorate/quorate/core/ops/status"
	"github.com/quorate/quorate/core/ops/timeseries"
	"github.com/quorate/quorate/core/replication/loglet"
	"github.com/quorate/quorate/core/replication/mirror"
	"github.com/quorate/quorate/core/replication/replica"
	"github.com/quorate/quorate/core/storage/objectstore"
)

// clusterListener is the name of the listener for brokers.
const clusterListener = "cluster"

// maxClusterRequestBytes bounds a request from another broker. A fetch names every partition
// that it follows here, at about 50 bytes each.
const maxClusterRequestBytes = 32 << 20

// envelopeBytes is how much a client's request may grow when a broker forwards it.
const envelopeBytes = 64 << 10

// MetadataLog is the broker's replica of the metadata log.
type MetadataLog struct {
	consensus.Client
	// Chain is the log behind Client. The caller runs it. Without one, the backend cannot be switched.
	Chain *backendswitch.Log
	// ReplicaID identifies the replica. Tests may leave it zero.
	ReplicaID uint64
	// Identity has admitted the data directory, and holds the cluster listener. Tests may leave it nil.
	Identity *stalediskguard.Keeper
	// Incarnation names the cluster's founding, or its last recovery or restore. Joining nodes are told it.
	Incarnation string
	// Observer is set if the node has no replica. Client must then be a chain without a backend.
	Observer *Observer
	// Topics runs the backends that replicate topics. Without it, the broker offers none.
	Topics loglet.Node
	// Copy, if set, receives a member's images from its registration on. It must not block.
	Copy func(*metadata.Image)
	// Settled is set only for an observer, and for a learner that has just joined. The broker requests
	// the learner's promotion, and calls Settled to record durably that the replica has its final role.
	Settled func() error
}

// Broker is one broker: New builds it, Listen binds its sockets, Run serves.
type Broker struct {
	cfg       Config
	consensus MetadataLog
	log       *slog.Logger
	registry  *prometheus.Registry

	roster     *membership.Roster
	images     *metadata.Loader
	policies   *metadata.Policies
	logins     *auth.Authenticator
	pool       *interbroker.Pool
	witness    *checkquorum.Witness
	guarded    checkquorum.Log // the metadata log, beneath an observer's client
	vitals     *grayfailure.Monitor
	store      *objectstore.Monitor
	replicas   *replica.Manager
	loglets    *loglet.Set // nil without MetadataLog.Topics
	mirrors    *mirror.Service
	groups     *group.Coordinator
	shares     *share.Manager
	shareEnds  share.Ends
	markers    *txn.Markers
	txns       *txn.Coordinator
	sweeper    *txn.Sweeper
	telemetry  *telemetry.Receiver
	controller *controller.Controller
	decisions  *controller.Client
	apis       *api.API
	clients    *server.Server // serves clients
	cluster    *server.Server // serves other brokers; nil for a single node

	calls     interbroker.Calls
	delegates *impersonation.Dialer
	locator   *rediscovery.Locator // nil without a chain or a cluster listener
	steward   *membership.Steward
	observer  *observer.Client      // nil unless the broker started as an observer
	candidate *membership.Candidate // likewise

	divergence    *corruptioncheck.Watch
	history       *timeseries.History
	commits       *status.Commits
	status        *status.Node
	consensusPage page.Source

	// registration is set once the sockets are bound, because it announces their addresses.
	registration atomic.Pointer[controller.Registration]
	// caughtUp is set when the broker is first unfenced; its image is current from then on.
	caughtUp atomic.Bool
	// settled is set when a replica that joins during this run has its final role.
	settled atomic.Bool
}

// New builds a broker. It starts and binds nothing.
func New(cfg Config, metadataLog MetadataLog, log *slog.Logger) (*Broker, error) {
	limit, err := fileLimit()
	if err != nil {
		return nil, err
	}
	registry := prometheus.NewRegistry()
	if cfg.Admin != nil {
		registry = cfg.Admin.Metrics()
	}
	cfg, store := cfg.monitored(log, registry)
	cfg = cfg.filled().within(limit, log).identified(metadataLog.Identity)
	if cfg.Controller.Incarnation == (metadata.UUID{}) {
		cfg.Controller.Incarnation = metadata.UUID(uuid.New())
	}
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	if cfg, err = cfg.withFindings(); err != nil {
		return nil, err
	}
	if metadataLog.Chain != nil {
		cfg.Controller.Switches = metadataLog.Chain
	}
	if node := metadataLog.Topics; node != nil {
		cfg.Loglets.ReplicaID = metadataLog.ReplicaID
		cfg.Controller.Offers = func() []metadata.Offer {
			offers, _ := node.Offers()
			return offers
		}
	}
	b := &Broker{cfg: cfg, consensus: metadataLog, log: log, registry: registry, store: store}
	b.pool = interbroker.New(cfg.Interbroker, b.addressBook().Resolve, log)
	b.requireMajority()
	if metadataLog.Observer != nil {
		b.observe(metadataLog.Observer)
	}
	client := b.consensus.Client
	b.roster = membership.NewRoster(client, log)
	b.images = metadata.NewLoader(client, consensus.Metadata, cfg.loader(), log)
	b.followClusterSettings(&cfg)
	b.buildVitals()
	cfg.Controller.Oversight, cfg.Controller.AnnounceHandovers = b.oversight(), b.announceHandovers
	cfg.Controller.Members = b.memberBrokers
	b.controller = controller.New(cfg.Controller, client, b.images, b.pool, log)
	b.decisions = controller.NewClient(cfg.BrokerID, b.controller, b.pool, b.roster.Leader, b.images, log)
	b.buildMembership()
	b.buildDelegates()
	b.buildLocator()
	cfg.Replica.MetadataOnStore = func() bool { return client.Describe().OnStore() }
	b.replicas = replica.NewManager(cfg.Replica, b.images, b.pool, b.decisions, b.brokerEpoch, log, b.registry)
	b.replicas.UseVitals(b.vitals)
	b.replicas.UseElections(controller.Reporter{Client: b.decisions, Peers: b.pool})
	interbroker.Handle(b.calls, election.ReportCall, b.controller.HearCopies)
	interbroker.Handle(b.calls, election.HandoverCall, b.replicas.PrepareHandovers)
	interbroker.Handle(b.calls, checkquorum.ConfirmCall, b.witness.Confirm)
	b.buildLoglets()
	b.buildDivergence()
	b.buildRepairs()
	b.buildTiers()
	b.groups = group.New(cfg.Group, b.images, b.replicas, leaders{cfg.BrokerID, b.replicas, b.pool}, log)
	b.buildShares()
	b.buildMirrors()
	b.buildHistory()
	b.markers = txn.NewMarkers(b.images, b.replicas, map[string]txn.Offsets{group.OffsetsTopic: b.groups})
	b.txns = txn.New(cfg.Txn, b.images, b.replicas, b.pool, b.markers, b.decisions, log, b.registry)
	b.sweeper = txn.NewSweeper(b.txns, b.pool, b.markers)
	interbroker.Handle(b.calls, txn.ClaimsCall, b.txns.Claims)
	b.telemetry = telemetry.NewReceiver(log, b.registry)
	b.images.OnImage("logins", b.endDeletedLogins) // first, because the others may take long
	if metadataLog.Chain != nil {
		b.images.OnImage("chain", metadataLog.Chain.OnImage)
	}
	if metadataLog.Identity != nil {
		b.images.OnImage("identity", metadataLog.Identity.OnImage)
	}
	if metadataLog.Copy != nil {
		b.images.OnImage("copy", b.offerCopy)
	}
	b.images.OnImage("telemetry", b.telemetry.OnImage)
	b.images.OnImage("replica", b.replicas.OnImage)
	b.images.OnImage("group", b.groups.OnImage)
	b.images.OnImage("server", b.configure)
	b.buildStatus()
	disks := kafkaexporter.Disks{Dirs: map[string]string{"data": cfg.DataDir, "wal": cfg.Replica.CommitDir()}, Space: b.replicas.DiskSpace}
	b.registry.MustRegister(disks, kafkaexporter.Tiering(b.tiersView().Summary))
	b.watchJobs()
	if err := b.buildServers(); err != nil {
		return nil, err
	}
	return b, nil
}

// offerCopy passes an image on to MetadataLog.Copy. It leaves out those before this run's registration, which are replayed
// and may hold only a part of an import.
func (b *Broker) offerCopy(_, img *metadata.Image) {
	own, known := img.Broker(b.cfg.BrokerID)
	_, member := b.localLog().Generation()
	if member && known && own.Incarnation == b.cfg.Controller.Incarnation {
		b.consensus.Copy(img)
	}
}

// buildLoglets lets partitions move to consensus backends.
func (b *Broker) buildLoglets() {
	interbroker.Handle(b.calls, controller.ReportCall, b.controller.Report)
	if b.consensus.Topics == nil {
		return
	}
	b.loglets = loglet.NewSet(b.cfg.Loglets, b.consensus.Topics, b.pool, controller.Reporter{Client: b.decisions, Peers: b.pool}, b.brokerEpoch, b.log)
	interbroker.Handle(b.calls, loglet.ProgressCall, b.loglets.Hear)
	b.loglets.UseVitals(b.vitals)
	b.loglets.UseWitness(b.witness)
	b.replicas.UseLoglets(b.loglets)
}

// buildServers creates separate servers for clients and brokers. Brokers are served from the
// start, clients only once this broker is unfenced.
func (b *Broker) buildServers() (err error) {
	b.apis = api.New(b.cfg.API, api.Components{
		Images: b.images, Replicas: b.replicas, Groups: b.groups, Shares: b.shares, ShareEnds: b.shareEnds,
		Transactions: b.txns, Markers: b.markers, Telemetry: b.telemetry, Mirrors: b.mirrors,
		Controller: apiController{b.decisions, b.roster.Leader, b.calls},
		Quorum:     status.Quorum{Quorum: b.quorum(), View: b.logView()},
		Topics:     b.topicsView(),
		Vitals:     b.status.Vitals,
		Members:    b.memberBrokers,
		Tiers:      b.tiersView(),
		Stopped:    b.divergence.Stopped,
		Forgotten:  b.sweeper.Aborted,
	}, b.log)
	own := b.cfg.Server
	own.Authentication = b.buildAuthentication()
	for _, l := range b.cfg.Listeners {
		own.Listeners = append(own.Listeners, server.ListenerConfig{Name: l.Name, Kind: server.Client, Bind: l.Bind, TLS: l.TLS, SASL: l.SASL})
	}
	if b.clients, err = server.New(own, b.apis, b.log, prometheus.WrapRegistererWith(prometheus.Labels{"kind": "client"}, b.registry)); err != nil {
		return err
	}
	b.shareUsers(own.Authentication)
	if b.cfg.ClusterBind != "" {
		own.BrokerHungUp, own.Clients = b.controller.Suspect, b.clients
		own.MaxRequestBytes = max(own.MaxRequestBytes, maxClusterRequestBytes) + envelopeBytes
		own.Listeners = []server.ListenerConfig{{Name: clusterListener, Kind: server.Cluster, Bind: b.cfg.ClusterBind, TLS: b.cfg.ClusterServerTLS}}
		handler := server.Handler(b.apis)
		if keeper := b.consensus.Identity; keeper != nil {
			own.Listen, handler = keeper.Listen, peergreeting.Guard(b.apis, keeper.Calls(), keeper.CheckClient)
		}
		if b.cluster, err = server.New(own, handler, b.log, prometheus.WrapRegistererWith(prometheus.Labels{"kind": "cluster"}, b.registry)); err != nil {
			return err
		}
	}
	return err
}

// Listen binds every socket, so that a port conflict is detected before anything
// else starts.
func (b *Broker) Listen() error {
	if b.cluster != nil {
		if err := b.cluster.Listen(); err != nil {
			return err
		}
	}
	if err := b.clients.Listen(); err != nil {
		return err
	}
	who, err := b.identity()
	if err != nil {
		return err
	}
	b.registration.Store(controller.NewRegistration(who, b.decisions, b.consensus.Client, b.images, b.log))
	if b.cfg.Admin != nil {
		b.cfg.Admin.SetNamedMetrics(b.namedMetrics(), b.kafkaListeners())
		b.cfg.Admin.Attach(b.checks(),
			httpserver.WithConsensus(b.cfg.BrokerID, b.controller.GuardTransfers(b.steward.OperatedLog()), func() uint64 { return b.images.Current().Index }, b.steward.ReserveReplica, b.logView()),
			httpserver.WithSnapshots(b.cfg.BrokerID, b.consensus.Client, b.images),
			httpserver.WithReplication(b.topicsView()))
		b.attachConsole()
	}
	return nil
}

// Addr returns the address that a listener for clients is bound to, or nil.
func (b *Broker) Addr(listener string) net.Addr { return b.clients.Addr(listener) }

// identity returns what this broker registers with the controller.
func (b *Broker) identity() (controller.RegistrationConfig, error) {
	who := controller.RegistrationConfig{Config: b.cfg.Controller, Rack: b.cfg.Rack, Ready: b.replicas.Ready(), DiskEpoch: b.replicas.DiskEpoch, Replica: b.consensus.ReplicaID}
	who.Clock = b.cfg.clock
	for _, l := range b.cfg.Listeners {
		e := metadata.Endpoint{Name: l.Name, Host: l.Host, Port: l.Port, Security: securityOf(l.TLS != nil)}
		if len(l.SASL) > 0 {
			e.Security = "SASL_" + e.Security
		}
		if e.Port == 0 {
			bound, ok := b.clients.Addr(l.Name).(*net.TCPAddr)
			if !ok {
				return who, fmt.Errorf("listener %s is not bound", l.Name)
			}
			e.Port = int32(bound.Port)
		}
		who.Listeners = append(who.Listeners, e)
	}
	if b.cluster == nil {
		return who, nil
	}
	host, port, err := net.SplitHostPort(b.cfg.ClusterAdvertise)
	if err != nil {
		return who, fmt.Errorf("this node's inter-broker address: %w", err)
	}
	number, err := strconv.ParseUint(port, 10, 16)
	if err != nil {
		return who, fmt.Errorf("this node's inter-broker address: %w", err)
	}
	who.Cluster = metadata.Endpoint{Name: clusterListener, Host: host, Port: int32(number), Security: securityOf(b.cfg.ClusterServerTLS != nil)}
	return who, nil
}

func securityOf(tls bool) string {
	if tls {
		return "SSL"
	}
	return "PLAINTEXT"
}

// brokerEpoch is the epoch of this broker's registration, or -1.
func (b *Broker) brokerEpoch() int64 {
	if r := b.registration.Load(); r != nil {
		return r.Epoch()
	}
	return -1
}

// checks returns the conditions of /readyz.
func (b *Broker) checks() []httpserver.Check {
	var progress catchUp
	caughtUp := func(context.Context) error {
		if err := progress.check(b.images.Current(), b.cfg.BrokerID, b.brokerEpoch(), time.Now()); err != nil {
			return err
		}
		if why := b.missingVote(); why != "" {
			return errors.New(why)
		}
		return nil
	}
	return []httpserver.Check{
		{Name: "registered", Func: b.registered},
		{Name: "metadata", Func: b.led},
		{Name: "partitions", Func: b.opened},
		{Name: "consensus", Func: b.stable},
		{Name: "vitals", Func: b.vitals.Check},
		{Name: "caught-up", Func: caughtUp, OnRequest: true},
	}
}

// registered fails unless the controller has unfenced this broker, and it has begun to serve clients.
func (b *Broker) registered(context.Context) error {
	r := b.registration.Load()
	if r != nil && r.Leaving() {
		return errors.New("this node is stopping")
	}
	if r == nil || r.Fenced() {
		return fmt.Errorf("the controller has not admitted this broker (consensus backend: %s)", b.consensus.Health().State)
	}
	if !b.clients.Serving() {
		return errors.New("this broker is not accepting clients")
	}
	return nil
}

// opened fails until this broker's partitions are open, which takes a while after a crash.
func (b *Broker) opened(context.Context) error {
	select {
	case <-b.replicas.Ready():
		return nil
	default:
	}
	if b.brokerEpoch() < 0 {
		return errors.New("the partition logs are not opened until this broker has registered")
	}
	return errors.New("this broker is opening its partition logs, and scanning them if it did not shut down cleanly")
}

// led fails while this node knows no leader of the metadata log, or its peers have another log.
func (b *Broker) led(context.Context) error {
	if stop, stopped := b.images.Stopped(); stopped {
		return errors.New(stop.String())
	}
	if keeper := b.consensus.Identity; keeper != nil {
		if err := keeper.Check(); err != nil {
			return err
		}
	}
	if _, ok := b.roster.Leader(); !ok {
		return errors.New("this node does not know of a leader for the metadata log")
	}
	return nil
}

// stable fails while the consensus plugin is in a crash loop, or waits for its store.
func (b *Broker) stable(context.Context) error {
	switch h := b.consensus.Health(); {
	case h.CrashLoop:
		return fmt.Errorf("the consensus plugin is in a crash loop; last crash: %s; %s", h.LastExit, humanize.LeaveAdvice)
	case h.StoreProblem != "":
		return fmt.Errorf("the consensus plugin cannot use its store: %s; %s", h.StoreProblem, diagnosis.StoreAdvice(h.StoreProblemKind))
	}
	return nil
}

// apiController is the controller as the APIs see it.
type apiController struct {
	*controller.Client
	leader func() (int32, bool)
	calls  interbroker.Calls
}

// HandleForwarded implements api.Controller. An Envelope may also hold another broker's call.
func (c apiController) HandleForwarded(ctx context.Context, req *kmsg.EnvelopeRequest) *kmsg.EnvelopeResponse {
	if resp := c.calls.Answer(ctx, req); resp != nil {
		return resp
	}
	return c.Client.HandleForwarded(ctx, req)
}

// Leader implements api.Controller.
func (c apiController) Leader() (int32, bool) { return c.leader() }
