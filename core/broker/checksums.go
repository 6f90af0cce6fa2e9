package broker

import (
	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/corruptioncheck"
	"github.com/quorate/quorate/core/cluster/logchecksum"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/storage/disk"
)

func (c Config) findingsFile() corruptioncheck.File {
	return corruptioncheck.File{FS: c.fileSystem(), DataDir: c.DataDir}
}

func (c Config) fileSystem() disk.FS {
	if c.Replica.FS == nil {
		return disk.OS{}
	}
	return c.Replica.FS
}

// withFindings returns c with the logs that an earlier run has found stopped.
func (c Config) withFindings() (_ Config, err error) {
	c.Replica.Findings, err = c.findingsFile().Load()
	c.Loglets.Findings = c.Replica.Findings
	return c, err
}

func (c Config) loader() metadata.LoaderConfig {
	loader := metadata.DefaultLoaderConfig()
	loader.BrokerID, loader.Findings = c.BrokerID, c.Replica.Findings
	return loader
}

// buildDivergence lets the broker compare its logs with its peers'.
func (b *Broker) buildDivergence() {
	cfg := corruptioncheck.Config{
		BrokerID: b.cfg.BrokerID, Findings: b.cfg.Replica.Findings, File: b.cfg.findingsFile(),
		Metadata: b.images, Members: b.roster.Members, Peers: b.pool,
		Backend: func() string { return b.consensus.Describe().Backend },
		Loglets: func() map[consensus.GroupID]*logchecksum.Trail { return nil },
		Halt:    func() {},
	}
	if b.loglets != nil {
		cfg.Loglets = b.loglets.Trails
	}
	if b.consensus.Chain != nil {
		cfg.Halt = b.consensus.Chain.Halt
	}
	b.divergence = corruptioncheck.New(cfg, b.calls, b.log, b.registry)
}
