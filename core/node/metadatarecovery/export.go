package metadatarecovery

import (
	"context"
	"fmt"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/stalediskguard"
	"github.com/quorate/quorate/core/humanize"
	"github.com/quorate/quorate/core/node"
	"github.com/quorate/quorate/core/node/backend"
	"github.com/quorate/quorate/core/node/configs"
	"github.com/quorate/quorate/core/node/datadir"
	"github.com/quorate/quorate/core/node/outputfile"
	"github.com/quorate/quorate/core/node/snapshotfile"
)

// Export writes the committed metadata to a file. A majority of the nodes must do this at the same time.
// It calls done with a summary of the metadata as soon as the file is written, and then lingers.
// Like a start of the node, it refuses a log that is missing or has gone back.
func (o Runner) Export(ctx context.Context, cfg configs.Config, file *outputfile.File, done func(inventory string)) error {
	n, err := o.inspect(ctx, cfg)
	if err != nil {
		return refused(err)
	}
	if n.replica.Observes() {
		return refused(fmt.Errorf("node %d is an observer, and has no metadata log to export: run this on the voters only", cfg.Node.ID))
	}
	dir, err := datadir.OpenExisting(cfg.Node.DataDir, node.Identity(n.cfg))
	if err != nil {
		return refused(err)
	}
	defer dir.Close()
	if err := n.checkExportable(dir); err != nil {
		return refused(err)
	}
	applied, err := n.applied()
	if err != nil {
		return err
	}
	spec, byPosition, err := n.currentSpec()
	if err != nil {
		return refused(err)
	}
	o.existingLog, o.onStore = true, backend.ChoosesStore(ctx, n.cfg)
	if o.onStore {
		if err := backend.ProbeStore(ctx, spec, n.logs.Current, applied, o.Log); err != nil {
			return explainLaunch(backend.WithWayOut(err, spec, o.onStore))
		}
	}
	return o.launch(ctx, spec, o.Log, func(ctx context.Context, backend consensus.Client) error {
		log := byPosition(backend)
		if err := applied.Check(ctx, log); err != nil {
			return refused(err)
		}
		img, err := metadata.Export(ctx, log, consensus.Metadata, o.Log)
		if err != nil {
			return fmt.Errorf("export: %w", err)
		}
		if img.ClusterID == "" {
			return refused(fmt.Errorf("the metadata log of node %d holds no cluster; if the cluster has ever run, %s", cfg.Node.ID, humanize.RestoreAdvice))
		}
		if img.Switch.Step != metadata.NoSwitch {
			return refused(switchError(cfg.Node.ID, img.Switch.From, img.Switch.To))
		}
		if err := snapshotfile.WriteExport(ctx, file, img); err != nil {
			return fmt.Errorf("export: %w", err)
		}
		done(snapshotfile.Inventory(img))
		return nil
	})
}

// checkExportable makes the checks that need no backend.
func (n stopped) checkExportable(dir *datadir.Dir) error {
	id := n.cfg.Node.ID
	if next := n.logs.Next; next != nil { // the other nodes may have left this log
		return switchError(id, n.logs.Current.Backend, next.Backend)
	}
	moved, err := stalediskguard.HasMoved(dir.Path, n.cfg.Cluster.Advertise)
	if err != nil {
		return err
	}
	if moved {
		return fmt.Errorf("node %d has not run at %s yet, and its backend would dial the former addresses: start the moved cluster once; if this is a copy, run quorate consensus snapshot save against the original", id, n.cfg.Cluster.Advertise)
	}
	missing, err := dir.MissingLog()
	if err != nil {
		return err
	}
	if missing != nil {
		return missing
	}
	local, err := n.local()
	if err != nil {
		return err
	}
	local.LogPosition = datadir.LogPosition{Dir: dir}
	return stalediskguard.CheckStoppedLog(dir.Path, local)
}
