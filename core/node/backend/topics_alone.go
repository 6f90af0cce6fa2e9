package backend

import (
	"context"
	"errors"
	"path/filepath"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/host"
	"github.com/quorate/quorate/core/node/configs"
	"github.com/quorate/quorate/core/node/datadir"
	"github.com/quorate/quorate/core/node/offlinereplay"
	"github.com/quorate/quorate/core/replication/loglet"
)

const (
	// A copy has standInPatience to give up on its members' real addresses, and then standInElections to find a leader.
	standInPatience  = 10 * time.Second
	standInElections = 20
	// maxReadAlone bounds the reading of one group, whatever its plugin does.
	maxReadAlone = 10 * time.Minute
)

// readAlone reads an external backend's groups in dataDir, which may be another node's. It works on copies in the data
// directory of cfg, which the caller has locked.
func readAlone(ctx context.Context, cfg configs.Config, dataDir, backend string) loglet.Salvager {
	return func(g consensus.GroupID, sink loglet.Sink) error {
		ctx, cancel := context.WithTimeout(ctx, maxReadAlone)
		defer cancel()
		spec, err := storedSpec(ctx, cfg, dataDir, backend)
		if err != nil {
			return err
		}
		scratch, err := filepath.Abs(filepath.Join(cfg.Node.DataDir, "consensus", "salvage-"+backend))
		if err != nil {
			return err
		}
		patience := standInPatience + standInElections*spec.Start.Timing.ElectionTimeout
		return offlinereplay.Read(ctx, spec, loglet.GroupSpec(g), scratch, func(copied *host.Host) error {
			return loglet.Drain(ctx, copied, g, time.Now().Add(patience), sink)
		})
	}
}

// storedSpec describes the replica that has written an external backend's logs for topics in dataDir.
func storedSpec(ctx context.Context, cfg configs.Config, dataDir, backend string) (host.Spec, error) {
	dir, err := datadir.TopicsDirOf(dataDir, backend)
	if err != nil {
		return host.Spec{}, err
	}
	remembered, err := readDefinitions(dir.Definition())
	if err != nil {
		return host.Spec{}, err
	}
	d := definition{Backend: cfg.TopicBackends()[backend]}
	if len(remembered) > 0 {
		d = remembered[0]
	}
	if d.External, err = readingBuild(ctx, cfg, d); err != nil {
		return host.Spec{}, err
	}
	owner, ownerErr := datadir.IdentityOf(dataDir)
	incarnation, err := (&datadir.Dir{Path: dataDir}).Incarnation()
	if err := errors.Join(ownerErr, err); err != nil {
		return host.Spec{}, err
	}
	cfg.Node.DataDir, cfg.Node.ID = dataDir, owner.NodeID
	spec, err := replicaSpec(cfg, d, configs.Peer{}, incarnation+datadir.TopicsMark)
	spec.Start.DataDir = dir.Data()
	return spec, err
}

// readingBuild returns the executable that reads the logs which known has written. The plugin may have been upgraded,
// moved or replaced since.
func readingBuild(ctx context.Context, cfg configs.Config, known definition) (executable, error) {
	section, defined := cfg.Definition(known.Backend)
	if !defined {
		return known.External, nil
	}
	configured := known
	configured.External = executable(section.External)
	if known.Plugin == "" || configured.External.equal(known.External) {
		return configured.External, nil
	}
	plugin, _, err := prober{cfg: cfg}.query(ctx, configured)
	usable := err == nil && plugin.Backend == known.Plugin
	switch build := resolve(known, configured, usable); {
	case ctx.Err() != nil:
		return executable{}, ctx.Err()
	case build == rememberedBuild:
		return known.External, nil
	case build == noBuild && err == nil:
		return executable{}, otherPlugin(known.Backend, plugin.Backend, known.Plugin)
	}
	return configured.External, nil // its launch reports any error
}
