package backend

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strconv"

	"github.com/google/uuid"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/host"
	"github.com/quorate/quorate/core/cluster/backendswitch"
	"github.com/quorate/quorate/core/node/certreload"
	"github.com/quorate/quorate/core/node/configs"
	"github.com/quorate/quorate/core/node/datadir"
	"github.com/quorate/quorate/core/node/startupcheck"
)

// snapshotBytes is the total size of entries that triggers a snapshot, regardless of their
// number.
const snapshotBytes = 16 << 20

// HostSpec describes how to launch the backend that cfg chooses, on generation 0 of the log and at
// consensus/peer. The replica id comes from the data directory, and defaults to the node's id. HostSpec
// creates no directory.
func HostSpec(cfg configs.Config) (host.Spec, error) {
	d, err := fromFile(cfg, backendswitch.Generation{Backend: cfg.Consensus.Backend})
	if err != nil {
		return host.Spec{}, err
	}
	return hostSpec(cfg, d)
}

// ConfiguredSpec is like HostSpec, but leaves out the options that a built-in backend has left in the file, as a start
// would. It may start a plugin to query it.
func ConfiguredSpec(ctx context.Context, cfg configs.Config) (host.Spec, error) {
	g := backendswitch.Generation{Backend: cfg.Consensus.Backend}
	d, err := resolver{cfg: cfg, logs: datadir.Generations{First: g.Backend}}.define(ctx, g)
	if err != nil {
		return host.Spec{}, err
	}
	return hostSpec(cfg, d)
}

// processSpec is enough to start a backend's process and query it.
func processSpec(cfg configs.Config, d definition) (host.Spec, error) {
	spec := host.Spec{Name: d.Backend, Label: d.Backend, Supervision: supervision(cfg.Consensus.Supervision)}
	if !configs.IsBuiltIn(d.Backend) {
		spec.Name, spec.Key, spec.PathKey = host.External, configs.ExternalKey(d.Backend), cfg.PathKey(d.Backend)
		spec.Path, spec.SHA256, spec.Args, spec.Env = d.External.Path, d.External.SHA256, d.External.Args, d.External.Env
		spec.Lines = d.External.Lines
	}
	if len(d.Options) == 0 {
		return spec, nil
	}
	var err error
	if spec.Start.Options, err = json.Marshal(d.Options); err != nil {
		return spec, startupcheck.Misconfigured(fmt.Errorf("%s: %w", cfg.OptionKey(d.Backend, ""), err))
	}
	return spec, nil
}

func hostSpec(cfg configs.Config, d definition) (host.Spec, error) {
	incarnation, err := datadir.IncarnationOf(cfg.Node.DataDir, cfg.Consensus.Incarnation)
	if err != nil {
		return host.Spec{}, startupcheck.Misconfigured(err)
	}
	if d.Generation > 0 { // so that replicas of two generations refuse each other
		incarnation += "@" + strconv.FormatUint(d.Generation, 10)
	}
	peer, err := peerOf(cfg, d)
	if err != nil {
		return host.Spec{}, err
	}
	dir, err := filepath.Abs(cfg.Node.DataDir)
	if err != nil {
		return host.Spec{}, err
	}
	spec, err := replicaSpec(cfg, d, peer, incarnation)
	spec.RunDir, spec.Groups = filepath.Join(dir, "run"), []consensus.GroupSpec{metadataGroup(cfg)}
	spec.Start.DataDir = datadir.LogDirOf(dir, backendswitch.Generation{Number: d.Generation, Backend: d.Backend})
	return spec, err
}

// replicaSpec describes a backend as this node's replica, without directories and groups. It reads the certificates.
func replicaSpec(cfg configs.Config, d definition, peer configs.Peer, incarnation string) (host.Spec, error) {
	spec, err := processSpec(cfg, d)
	if err != nil {
		return spec, err
	}
	replica, err := datadir.ReplicaOf(cfg.Node.DataDir, startupcheck.Identity(cfg))
	if err != nil {
		return spec, startupcheck.Misconfigured(err)
	}
	peerTLS, err := peerIdentity(cfg, peer)
	if err != nil {
		return spec, startupcheck.Misconfigured(fmt.Errorf("%s: %w", d.tlsKey(), err))
	}
	timing := cfg.Consensus.Timing
	spec.Start = consensus.StartConfig{
		ClusterID: consensus.ClusterIncarnation(cfg.Cluster.ID, incarnation),
		ReplicaID: cmp.Or(replica.ID, uint64(cfg.Node.ID)),
		BrokerID:  cfg.Node.ID,
		Peer:      consensus.PeerEndpoint{Listen: peer.Listen, Advertise: peer.Advertise, TLS: peerTLS},
		Options:   spec.Start.Options,
		Timing:    consensus.Timing{Heartbeat: timing.Heartbeat, ElectionTimeout: timing.ElectionTimeout, LeaderLease: timing.LeaderLease},
		SessionID: uuid.NewString(),
	}
	return spec, nil
}

// peerIdentity returns a backend's certificates, or nil. On a secured single node without any, it gets temporary ones,
// so that no other program can use its port.
func peerIdentity(cfg configs.Config, peer configs.Peer) (*consensus.PeerTLS, error) {
	if !peer.TLS.Enabled() && cfg.Single() && cfg.NeedsPeerTLS() {
		return certreload.Temporary()
	}
	return certreload.ReadPeer(peer.TLS)
}

func peerOf(cfg configs.Config, d definition) (configs.Peer, error) {
	peer, err := cfg.PeerOf(d.Backend, d.section().Peer, d.PortOffset)
	return peer, startupcheck.Misconfigured(err)
}

func metadataGroup(cfg configs.Config) consensus.GroupSpec {
	spec := consensus.GroupSpec{
		ID:   consensus.Metadata,
		Name: "metadata",
		Mode: consensus.OpenBootstrap,
		Tuning: consensus.GroupTuning{
			RetainEntries:          uint64(cfg.Consensus.Log.RetainEntries),
			SnapshotRequestEntries: uint64(cfg.Consensus.Log.SnapshotEntries),
			SnapshotRequestBytes:   snapshotBytes,
		},
	}
	for _, id := range slices.Sorted(maps.Keys(cfg.Consensus.Peers)) {
		spec.Members = append(spec.Members, consensus.Member{
			ReplicaID: uint64(id), BrokerID: id, Address: cfg.Consensus.Peers[id], Role: consensus.Voter,
		})
	}
	return spec
}

// withoutGuesses returns the configured members for a log that exists. A backend may prefer them to the log's addresses
// until the first change of members, and a restored log has had none.
func withoutGuesses(cfg configs.Config, members []consensus.Member) []consensus.Member {
	return slices.DeleteFunc(members, func(m consensus.Member) bool { return cfg.GuessesReplica(m.BrokerID) })
}

func supervision(c configs.Supervision) host.Supervision {
	s := host.DefaultSupervision()
	s.StartTimeout, s.HealthInterval, s.HangAfter = c.StartTimeout, c.HealthInterval, c.HangAfter
	s.StopGrace, s.BackoffMin, s.BackoffMax, s.CrashLimit = c.StopGrace, c.BackoffMin, c.BackoffMax, c.CrashLimit
	return s
}

// AsRunning returns cfg with the backend that the node would start with as its choice, and that backend's settings.
// It may start a plugin to query it.
func AsRunning(ctx context.Context, cfg configs.Config) (configs.Config, error) {
	r, err := resolverAtStart(cfg)
	if err != nil {
		return cfg, err
	}
	d, err := r.define(ctx, r.logs.Current)
	if err != nil {
		return cfg, err
	}
	c, section := &cfg.Consensus, d.section()
	c.Backend, c.Options = d.Backend, nil
	if configs.SectionOf(d.Backend) == configs.ExternalBackend {
		c.External = section.External
	}
	c.Backends = map[string]configs.Backend{configs.SectionOf(d.Backend): section}
	return cfg, nil
}

// CurrentSpec is like HostSpec, but for the current generation of the node's log. cfg comes from AsRunning.
func CurrentSpec(cfg configs.Config) (host.Spec, backendswitch.Generation, error) {
	r, err := resolverAtStart(cfg)
	if err != nil {
		return host.Spec{}, backendswitch.Generation{}, err
	}
	g := r.logs.Current
	d, err := r.merged(g)
	if err != nil {
		return host.Spec{}, g, err
	}
	spec, err := hostSpec(cfg, d)
	if err != nil {
		return spec, g, err
	}
	if group := &spec.Groups[0]; g.Number > 0 {
		group.Members = g.Members
	} else {
		group.Members = withoutGuesses(cfg, group.Members)
	}
	return spec, g, nil
}
