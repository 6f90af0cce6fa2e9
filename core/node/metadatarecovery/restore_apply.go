package metadatarecovery

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"os"
	"path/filepath"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/host"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/node"
	"github.com/quorate/quorate/core/node/backend"
	"github.com/quorate/quorate/core/node/datadir"
	"github.com/quorate/quorate/core/node/metadatarecovery/restoreplan"
	"github.com/quorate/quorate/core/node/outputfile"
	"github.com/quorate/quorate/core/node/recoverysnapshot"
	"github.com/quorate/quorate/core/node/snapshotfile"
	"github.com/quorate/quorate/core/replication/partitiondirs"
	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/log"
)

// apply builds the new log and switches to it. It completes the report.
func (r *restoration) apply(ctx context.Context, meeting *restoreplan.Meeting, plan *restoreplan.Plan, report *RestoreReport) error {
	// Nodes with different plans get different incarnations, and so never form a cluster.
	sum := sha256.Sum256(append([]byte(meeting.ID()), plan.Snapshot...))
	s := datadir.Switch{Incarnation: hex.EncodeToString(sum[:6]), Replica: r.replicaIn(plan), Kept: r.dir.KeptName(), Moves: r.moves(&report.Report)}
	if own := r.cfg.Consensus.Backend; plan.Backend != "" && plan.Backend != own && !s.Replica.Observes() {
		s.From, s.To = own, plan.Backend
	}
	s.Redefined = plan.Configured
	if err := r.build(ctx, meeting, plan, s); err != nil {
		return fmt.Errorf("create the new log on %s: %w", plan.Backend, err)
	}
	kept := filepath.Join(filepath.Dir(r.dir.LogDir()), s.Kept)
	if _, err := os.Lstat(r.dir.CurrentLogDir()); err == nil && !s.Replica.Observes() {
		report.FormerLog = kept
	}
	if plan.Present != nil {
		report.FormerMetadata = kept + ".export"
		if err := saveExport(ctx, report.FormerMetadata, plan.Present); err != nil {
			return fmt.Errorf("save the present metadata: %w", err)
		}
	}
	if plan.HasOtherHistory(r.cfg.Node.ID) { // the node's copy is about to be replaced
		report.OtherMetadata = kept + ".other.export"
		if err := saveExport(ctx, report.OtherMetadata, r.present.image); err != nil {
			return fmt.Errorf("save the metadata of the other history: %w", err)
		}
	}
	if err := node.RepeatDeletions(r.cfg, r.Log, plan.Deletions(r.cfg.Node.ID), r.images()...); err != nil {
		return err
	}
	if err := r.stageCopy(plan, s); err != nil {
		return fmt.Errorf("save a copy of the restored metadata: %w", err)
	}
	if err := partitiondirs.Disown(disk.OS{}, r.dir.Path, r.cfg.Node.ID, plan.Image); err != nil {
		return err
	}
	if err := r.dir.Prepare(s); err != nil {
		return err
	}
	if _, err := restoreplan.Exchange(ctx, meeting, restoreplan.Prepared, struct{}{}); err != nil {
		return err
	}
	report.Incarnation = s.Incarnation
	return r.dir.Commit(s)
}

func saveExport(ctx context.Context, path string, img *metadata.Image) error {
	file, err := outputfile.Prepare(path, outputfile.Secret, nil)
	if err != nil {
		return err
	}
	return snapshotfile.WriteExport(ctx, file, img)
}

// stageCopy prepares a member's copy of the restored metadata.
func (r *restoration) stageCopy(plan *restoreplan.Plan, s datadir.Switch) error {
	if s.Replica.Observes() {
		return nil
	}
	content, err := recoverysnapshot.Encode(datadir.Identity{NodeID: r.cfg.Node.ID, Backend: plan.Backend, Incarnation: s.Incarnation}, plan.Image)
	if err != nil {
		return err
	}
	return r.dir.StageCopy(content)
}

// replicaIn returns this node's replica of the new log, or its identity as an observer.
func (r *restoration) replicaIn(plan *restoreplan.Plan) datadir.Replica {
	own := r.replica
	if own.ID == 0 {
		own.Origin = datadir.Bootstrapped
		if r.cfg.Cluster.Join {
			own.Origin = datadir.Joined
		}
	}
	b, _ := plan.Image.Broker(r.cfg.Node.ID)
	if own.ID = b.Replica; !plan.IsMember(b.ID) {
		return datadir.Replica{ID: own.ID, Origin: datadir.Joined, State: datadir.ReplicaObserver}
	}
	return own.Settled()
}

// moves returns the renames that the report calls for, and enters the new names in it.
func (r *restoration) moves(report *restoreplan.Report) (moves []datadir.Move) {
	vacated := map[string]bool{}
	for i := range report.SetAside {
		d := &report.SetAside[i]
		d.Aside, vacated[d.Partition] = log.StrayName(d.Partition), true
		moves = append(moves, datadir.Move{From: d.Partition, To: d.Aside})
	}
	for _, d := range report.BroughtBack {
		if _, err := os.Lstat(filepath.Join(r.dir.Path, d.Partition)); err == nil && !vacated[d.Partition] {
			moves = append(moves, datadir.Move{From: d.Partition, To: log.StrayName(d.Partition)})
		}
		moves = append(moves, datadir.Move{From: d.Aside, To: d.Partition})
	}
	return moves
}

// build creates the new log. The backend runs until every node has all of it.
func (r *restoration) build(ctx context.Context, meeting *restoreplan.Meeting, plan *restoreplan.Plan, s datadir.Switch) error {
	if s.Replica.Observes() {
		if err := r.dir.MakeLogsDir(); err != nil {
			return err
		}
		_, err := restoreplan.Exchange(ctx, meeting, restoreplan.Built, struct{}{})
		return err
	}
	spec, err := r.newSpec(ctx, plan, s)
	if err != nil {
		return withBackendAdvice(err)
	}
	dir, err := r.dir.NewLogDir()
	if err != nil {
		return err
	}
	if spec.Start.DataDir, err = filepath.Abs(dir); err != nil {
		return err
	}
	spec.Start.ClusterID, spec.Start.ReplicaID = consensus.ClusterIncarnation(r.cfg.Cluster.ID, s.Incarnation), s.Replica.ID
	spec.Groups[0].Mode, spec.Groups[0].Members = consensus.OpenBootstrap, plan.Members
	imported := false
	err = Runner{Timeout: r.Timeout}.launch(ctx, spec, r.backendLog(), func(ctx context.Context, client consensus.Client) error {
		if _, err := metadata.Import(ctx, client, consensus.Metadata, plan.Image, r.Log); err != nil {
			return fmt.Errorf("%w (--set log/level=debug shows the backend's log)", err)
		}
		imported = true
		_, err := restoreplan.Exchange(ctx, meeting, restoreplan.Built, struct{}{})
		return err
	})
	if err != nil && !imported && ctx.Err() == nil {
		return withBackendAdvice(err)
	}
	return err
}

// newSpec describes how to launch the backend of the new log.
func (r *restoration) newSpec(ctx context.Context, plan *restoreplan.Plan, s datadir.Switch) (host.Spec, error) {
	if plan.Configured {
		return backend.ConfiguredSpec(ctx, r.file)
	}
	n, err := r.defined(ctx)
	if err != nil {
		return host.Spec{}, err
	}
	return backend.HostSpec(n.configFor(cmp.Or(s.To, n.cfg.Consensus.Backend)))
}

func withBackendAdvice(err error) error {
	return fmt.Errorf("%w; if that backend does not work, set consensus/backend to one that does, the same on every node", err)
}
