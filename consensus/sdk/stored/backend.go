package stored

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk/options"
)

// minValueBytes leaves room in the head for its members, its chunks and its newest entries.
const minValueBytes = 16 << 10

var limits = consensus.Limits{
	MaxGroups: 64, MaxMembers: 9, MaxProposalBytes: 1 << 20, MaxInflightProposals: 4096, MaxInflightBytes: 16 << 20,
}

// New returns the backend that d describes.
func New[O any](d Driver[O]) consensus.Backend { return &backend[O]{driver: d} }

// backend implements consensus.Backend and consensus.StoreReporter.
type backend[O any] struct {
	driver Driver[O]
	cfg    consensus.StartConfig
	client *client

	mu     sync.Mutex
	groups []*group // the open ones
}

func (b *backend[O]) settings(o *O) *options.Set {
	if b.driver.Options == nil {
		return &options.Set{}
	}
	return b.driver.Options(o)
}

func (b *backend[O]) parse(raw json.RawMessage) (O, []consensus.Diagnostic) {
	var o O
	problems := b.settings(&o).Read(raw)
	if b.driver.Validate != nil {
		problems = append(problems, b.driver.Validate(o)...)
	}
	return o, problems
}

func (b *backend[O]) Describe() consensus.Description {
	return consensus.Description{
		Backend: b.driver.Name, Version: b.driver.Version, Limits: limits, ConfigSchema: b.settings(new(O)).Schema(),
		Capabilities: []consensus.Capability{
			consensus.CapExternalStore, consensus.CapMultiGroup, consensus.CapFollowerReadIndex, consensus.CapPreVote, consensus.CapCheckQuorum,
		},
	}
}

func (b *backend[O]) Validate(raw json.RawMessage) []consensus.Diagnostic {
	_, problems := b.parse(raw)
	return problems
}

func (b *backend[O]) Start(ctx context.Context, cfg consensus.StartConfig) error {
	if b.driver.MaxValueBytes < minValueBytes {
		return fmt.Errorf("%w: the driver's MaxValueBytes is %d, but must be at least %d", consensus.ErrInvalidArgument, b.driver.MaxValueBytes, minValueBytes)
	}
	o, problems := b.parse(cfg.Options)
	if err := options.Error(problems); err != nil {
		return err
	}
	timing := newTiming(cmp.Or(cfg.Timing.ElectionTimeout, consensus.DefaultTiming().ElectionTimeout))
	ctx, cancel := context.WithTimeout(ctx, timing.call)
	defer cancel()
	store, err := b.driver.Connect(ctx, o)
	if errors.Is(err, consensus.ErrInvalidArgument) {
		return err
	}
	if err != nil {
		return unreachable(err)
	}
	b.cfg = cfg
	b.client = newClient(store, b.driver.MaxValueBytes, timing)
	return nil
}

func (b *backend[O]) BoundPeerAddress() string { return "" }

func (b *backend[O]) OpenGroup(ctx context.Context, spec consensus.GroupSpec) (consensus.Group, error) {
	g, err := openGroup(ctx, b.client, b.cfg, spec, b.forget)
	if err != nil {
		return nil, err
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.groups = append(b.groups, g)
	return g, nil
}

func (b *backend[O]) forget(closed *group) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.groups = slices.DeleteFunc(b.groups, func(g *group) bool { return g == closed })
}

func (b *backend[O]) openGroups() []*group {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Clone(b.groups)
}

// StoreProblem reports a loss before damage, and damage before an outage, because only an outage ends by itself.
func (b *backend[O]) StoreProblem() (worst error) {
	gravity := map[consensus.StoreProblemKind]int{consensus.StoreDamaged: 1, consensus.StoreLost: 2}
	for _, g := range b.openGroups() {
		problem := g.storeProblem()
		if problem != nil && (worst == nil || gravity[kindOf(problem)] > gravity[kindOf(worst)]) {
			worst = problem
		}
	}
	if worst == nil {
		return nil
	}
	return kindOf(worst).Wrap(worst)
}

func (b *backend[O]) Stop(context.Context) error {
	for _, g := range b.openGroups() {
		g.close()
	}
	return nil
}
