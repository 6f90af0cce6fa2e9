package solo

import (
	"context"
	"encoding/json"
	"fmt"
	"path/filepath"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk/options"
)

// The SDK checks every proposal against limits before the backend sees it.
var limits = consensus.Limits{
	MaxGroups: 1, MaxMembers: 1, MaxProposalBytes: 4 << 20, MaxInflightProposals: 4096, MaxInflightBytes: 64 << 20,
}

// settings declares the backend's options. There are none yet; see package options for how
// to add some.
func settings() *options.Set { return &options.Set{} }

// New returns a backend that has not been started.
func New() consensus.Backend { return &backend{} }

// backend has no lock: the SDK starts it, opens groups and stops it one at a time.
type backend struct {
	cfg   consensus.StartConfig
	group *group // nil if none was opened
}

func (b *backend) Describe() consensus.Description {
	return consensus.Description{
		Backend: "solo", Version: "1", Limits: limits, ConfigSchema: settings().Schema(),
		// A single node cannot be partitioned, so both hold trivially.
		Capabilities: []consensus.Capability{consensus.CapPreVote, consensus.CapCheckQuorum},
	}
}

func (b *backend) Validate(raw json.RawMessage) []consensus.Diagnostic { return settings().Read(raw) }

func (b *backend) Start(_ context.Context, cfg consensus.StartConfig) error {
	if cfg.DataDir == "" {
		return fmt.Errorf("%w: no data directory", consensus.ErrInvalidArgument)
	}
	b.cfg = cfg
	return options.Error(b.Validate(cfg.Options))
}

// BoundPeerAddress is empty: there are no peers.
func (b *backend) BoundPeerAddress() string { return "" }

func (b *backend) OpenGroup(_ context.Context, spec consensus.GroupSpec) (_ consensus.Group, err error) {
	self := consensus.Member{ReplicaID: b.cfg.ReplicaID, BrokerID: b.cfg.BrokerID, Role: consensus.Voter}
	if b.group, err = openGroup(filepath.Join(b.cfg.DataDir, fmt.Sprintf("group-%d", spec.ID)), self, spec); err != nil {
		return nil, err
	}
	return b.group, nil
}

// Stop closes the group, which may be closed already.
func (b *backend) Stop(context.Context) error {
	if b.group == nil {
		return nil
	}
	return b.group.Close()
}
