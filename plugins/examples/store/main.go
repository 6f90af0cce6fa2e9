//go:build ignore

// Command pglog is a consensus backend for Quorate that keeps its logs in PostgreSQL. The replicas never talk to each
// other, and store nothing themselves: an entry is committed when the statement that inserts it commits.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"sync"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk"
	"github.com/quorate/quorate/consensus/sdk/options"
)

const name = "pglog"

var limits = consensus.Limits{
	MaxGroups: 64, MaxMembers: 9, MaxProposalBytes: 1 << 20, MaxInflightProposals: 4096, MaxInflightBytes: 16 << 20,
}

func main() { sdk.Serve(&backend{}) }

func settings(url *string) *options.Set {
	s := &options.Set{}
	s.Secret(url, "url", "the database, such as postgres://quorate:PASSWORD@db.example.org:5432/quorate")
	return s
}

func parse(raw json.RawMessage) (*pgxpool.Config, []consensus.Diagnostic) {
	var url string
	problems := settings(&url).Read(raw)
	if url == "" {
		return nil, append(problems, consensus.Diagnostic{Path: "url", Message: "is missing: give the database's URL, or name a file that holds it in url_file"})
	}
	config, err := pgxpool.ParseConfig(url)
	if err != nil {
		problems = append(problems, consensus.Diagnostic{Path: "url", Message: err.Error()})
	}
	return config, problems
}

// backend implements consensus.Backend and consensus.StoreReporter.
type backend struct {
	cfg    consensus.StartConfig
	db     *database
	groups sync.Map // the open groups, by the ids of their logs
}

func (b *backend) Describe() consensus.Description {
	return consensus.Description{
		Backend: name, Version: "0.1.0", Limits: limits, ConfigSchema: settings(new(string)).Schema(),
		Capabilities: []consensus.Capability{
			consensus.CapExternalStore, consensus.CapMultiGroup, consensus.CapFollowerReadIndex, consensus.CapPreVote, consensus.CapCheckQuorum,
		},
	}
}

func (b *backend) Validate(raw json.RawMessage) []consensus.Diagnostic {
	_, problems := parse(raw)
	return problems
}

// Start is called again as long as it returns consensus.ErrStoreUnreachable.
func (b *backend) Start(ctx context.Context, cfg consensus.StartConfig) (err error) {
	config, problems := parse(cfg.Options)
	if err := options.Error(problems); err != nil {
		return err
	}
	b.cfg = cfg
	b.db, err = connect(ctx, config, func(row *logRow) {
		value, _ := b.groups.Load(row.ID)
		if g, ok := value.(*group); ok {
			g.observe(row)
		}
	})
	return err
}

func (b *backend) BoundPeerAddress() string { return "" }

func (b *backend) OpenGroup(ctx context.Context, spec consensus.GroupSpec) (consensus.Group, error) {
	id := fmt.Sprintf("%s/%d", b.cfg.ClusterID, spec.ID) // this pair names one log permanently (rule E2)
	g := newGroup(b.db, id, b.cfg, spec.Tuning, func() { b.groups.Delete(id) })
	b.groups.Store(id, g) // first, so that it misses no notification
	if err := g.open(ctx, spec); err != nil {
		_ = g.Close() // it cannot fail
		return nil, err
	}
	return g, nil
}

// StoreProblem is what operators see during an outage.
func (b *backend) StoreProblem() error {
	problem, _ := b.db.problem.Get()
	for _, value := range b.groups.Range {
		if g, ok := value.(*group); ok && problem == nil {
			problem, _ = g.problem.Get()
		}
	}
	return problem
}

func (b *backend) Stop(context.Context) error {
	for _, value := range b.groups.Range {
		if g, ok := value.(*group); ok {
			_ = g.Close() // it cannot fail
		}
	}
	b.db.close()
	return nil
}
