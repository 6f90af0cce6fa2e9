package metadatarecovery

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/cluster/membership"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/stalediskguard"
	"github.com/quorate/quorate/core/humanize"
	"github.com/quorate/quorate/core/node"
	"github.com/quorate/quorate/core/node/backend"
	"github.com/quorate/quorate/core/node/configs"
	"github.com/quorate/quorate/core/node/datadir"
	"github.com/quorate/quorate/core/node/metadatarecovery/restoreplan"
	"github.com/quorate/quorate/core/node/recoverysnapshot"
	"github.com/quorate/quorate/core/node/snapshotfile"
	"github.com/quorate/quorate/core/replication/partitiondirs"
	"github.com/quorate/quorate/core/replication/replica"
	"github.com/quorate/quorate/core/storage/disk"
)

// Recovery starts a new metadata log from what is left after the loss of a majority. This node is its only voter.
type Recovery struct {
	Runner
	Survivors []string // the data directories of other stopped nodes
	Archive   string   // if set, the metadata comes from this file instead of a log
	// Rollback is the removed access that comes back from the archive.
	Rollback acl.Rollback
	// Confirm receives the report before anything changes, and decides whether the recovery continues.
	Confirm func(RecoveryReport) (bool, error)
}

// Recovered describes a finished recovery.
type Recovered struct {
	Incarnation string
	// Resumed reports that an interrupted recovery was finished. The fields below are then empty.
	Resumed   bool
	Inventory string // a summary of the metadata
	FormerLog string // the directory in which it is kept
	Replaced  []replica.Replaced
}

// Run recovers the node, or finishes an interrupted recovery. It returns nil if Confirm declines.
func (r *Recovery) Run(ctx context.Context, cfg configs.Config) (*Recovered, error) {
	n, err := r.inspectWithoutPlugin(ctx, cfg) // only a built-in backend gets past the next checks
	if err != nil {
		return nil, refused(err)
	}
	cfg = n.cfg
	if n.replica.Observes() {
		return nil, refused(fmt.Errorf("node %d is an observer, and has no metadata log to recover: run this on a voter or a learner; if none is left, use quorate consensus snapshot restore", cfg.Node.ID))
	}
	if _, err := n.salvagerOf(cfg.Consensus.Backend); err != nil {
		return nil, refused(err)
	}
	dir, finished, err := datadir.OpenForRecovery(cfg.Node.DataDir, node.Identity(cfg))
	if err != nil {
		return nil, refused(err)
	}
	defer dir.Close()
	if finished != "" {
		return &Recovered{Incarnation: finished, Resumed: true}, nil
	}
	found, observers, err := r.find(n)
	if err != nil {
		return nil, refused(withRestoreAdvice(err))
	}
	best := furthest(found)
	if err := r.refuseOlderLog(cfg, best); err != nil {
		return nil, refused(err)
	}
	report := newRecoveryReport(cfg, found, observers, best)
	report.Archive = r.Archive
	strays, err := partitiondirs.Strays(cfg.Node.DataDir, cfg.Node.ID, best.image)
	if err != nil {
		return nil, refused(err)
	}
	report.Unknown = strayNames(strays)
	for _, o := range observers {
		strays, err := partitiondirs.Strays(o.dir, o.node, best.image)
		if err != nil {
			return nil, refused(err)
		}
		for _, name := range strayNames(strays) {
			report.UnknownOnObservers = append(report.UnknownOnObservers, fmt.Sprintf("%s on node %d", name, o.node))
		}
	}
	copies, unread, err := r.surveyCopies(ctx, cfg, best.image, append(observers, survivor{node: cfg.Node.ID, dir: cfg.Node.DataDir}))
	if err != nil {
		return nil, refused(err)
	}
	report.UnreadTopics = unread
	discarded, err := discardedNodes(cfg, found, copies)
	if err != nil {
		return nil, refused(err)
	}
	missed := r.missedDeletions(cfg, best.image, found, copies)
	ownMissed := missed[cfg.Node.ID]
	delete(missed, cfg.Node.ID) // this node repeats its own, and observers' disks stay untouched
	img, err := recovered(best.image, copies, missed, discarded)
	if err != nil {
		return nil, err
	}
	if img, err = r.keepAccess(n, best.image, img, &report); err != nil {
		return nil, refused(err)
	}
	if confirmed, err := r.Confirm(report); err != nil || !confirmed {
		return nil, err
	}
	replaced, err := r.keepCommitted(ctx, cfg, best.image, len(unread[cfg.Node.ID]))
	if err != nil {
		return nil, err
	}
	if err := r.repeatDeletions(cfg, best.image, ownMissed); err != nil {
		return nil, fmt.Errorf("%w; the metadata was not changed", err)
	}
	done, err := r.recover(ctx, cfg, dir, img)
	if err != nil {
		return nil, err
	}
	done.Replaced = replaced
	return done, nil
}

// missedDeletions returns the records that each node in keeping still has, although other survivors show that they were deleted.
func (r *Recovery) missedDeletions(cfg configs.Config, img *metadata.Image, members []survivor, keeping map[int32][]partitiondirs.Copy) map[int32][]partitiondirs.Deletion {
	copies := maps.Clone(keeping)
	for _, s := range members {
		if s.node == cfg.Node.ID {
			continue
		}
		var err error
		if copies[s.node], err = partitiondirs.Copies(disk.OS{}, s.dir, img); err != nil { // the recovery needs only its metadata log
			r.Log.Warn("cannot read a survivor's partitions; records that only it knows to be deleted will return", "node", s.node, "error", err)
		}
	}
	missed := map[int32][]partitiondirs.Deletion{}
	for id := range keeping {
		missed[id] = restoreplan.MissedDeletions(img, id, copies)
	}
	return missed
}

// repeatDeletions carries out the deletions that this node has missed.
func (r *Recovery) repeatDeletions(cfg configs.Config, img *metadata.Image, deletions []partitiondirs.Deletion) error {
	if len(deletions) == 0 {
		return nil
	}
	if err := node.ReplayCommitLog(cfg, false, r.Log, img); err != nil {
		return fmt.Errorf("replay the commit log: %w", err)
	}
	return node.RepeatDeletions(cfg, r.Log, deletions, img)
}

// withRestoreAdvice adds the way out to the failure to read a log.
func withRestoreAdvice(err error) error {
	if _, unreadable := errors.AsType[unreadableLogError](err); !unreadable || probablyIntact(err) {
		return err
	}
	return fmt.Errorf("%w; if no survivor has an intact log, %s", err, humanize.RestoreAdvice)
}

// refuseOlderLog keeps a recovery from discarding metadata that this node's copy still has.
func (r *Recovery) refuseOlderLog(cfg configs.Config, best survivor) error {
	kept, err := recoverysnapshot.Read(cfg.Node.DataDir)
	if err == nil && r.Archive == "" && lacksEntriesOf(best.image, kept.Image) {
		return fmt.Errorf("the metadata log of node %d is an old copy, or was cut short: it lacks entries that node %d has applied, up to position %d; %s",
			best.node, cfg.Node.ID, kept.Image.Index, humanize.RestoreAdvice)
	}
	return nil
}

// discardedNodes returns the other members of the metadata log. Unlike observers, they can return only with empty disks.
func discardedNodes(cfg configs.Config, found []survivor, keeping map[int32][]partitiondirs.Copy) ([]int32, error) {
	nodes, err := stalediskguard.LastMembers(cfg.Node.DataDir)
	if len(nodes) == 0 {
		nodes = membership.Founders(cfg.Cluster.Peers)
	}
	for _, s := range found {
		nodes = append(nodes, s.node)
	}
	return slices.DeleteFunc(nodes, func(id int32) bool {
		_, keeps := keeping[id]
		return keeps
	}), err
}

// recovered returns the image that the new log starts with. It refuses if an observer would serve deleted records.
func recovered(img *metadata.Image, copies map[int32][]partitiondirs.Copy, missed map[int32][]partitiondirs.Deletion, discarded []int32) (*metadata.Image, error) {
	img, err := restoreplan.LeaveLoglets(img, copies).AheadOfLogs(timeOfRecovery(img)) // first, because it also ends the freeze of a switch
	if err != nil {
		return nil, refused(err)
	}
	if img, err = restoreplan.PreferComplete(img, copies); err != nil {
		return nil, err
	}
	if img, err = restoreplan.PreferTrimmed(img, copies, missed); err != nil {
		return nil, err
	}
	if img, err = restoreplan.WithoutDiscarded(img, discarded); err != nil {
		return nil, err
	}
	if img, err = restoreplan.ChooseHistories(img, copies); err != nil {
		return nil, err
	}
	// This comes after WithoutDiscarded, which leaves a discarded node in the ISR only where a partition must wait.
	if img, err = restoreplan.RecordLosses(img, copies, discarded); err != nil {
		return nil, err
	}
	if revived := restoreplan.Revived(img, copies, missed); len(revived) > 0 {
		return nil, refused(fmt.Errorf("a recovery would bring deleted records back, because it cannot change the copies on observers that still have them, such as %s; %s",
			revived[0], restoreSurvivorsAdvice))
	}
	return withBrokersFenced(img)
}

// timeOfRecovery returns the time from which the new epochs are derived. A recent restore may have taken a later time than the clock
// shows, and only a jump in the broker epochs tells elections which brokers have been left out.
func timeOfRecovery(img *metadata.Image) time.Time {
	now, earliest := time.Now(), time.UnixMicro(img.NextBrokerEpoch+metadata.EpochJump)
	if now.Before(earliest) {
		return earliest
	}
	return now
}

// find reads what is left of the metadata log.
func (r *Recovery) find(n stopped) (found []survivor, observers []survivor, err error) {
	if r.Archive == "" {
		return n.salvageAll(r.Survivors, r.Log)
	}
	archived, err := salvageArchive(n.cfg, r.Archive)
	return []survivor{archived}, nil, err
}

// withBrokersFenced returns an image in which no broker counts as running. Otherwise the survivor, when it
// registers, would leave every ISR to lost brokers whose sessions have yet to expire.
func withBrokersFenced(img *metadata.Image) (*metadata.Image, error) {
	d := metadata.NewDelta(img)
	for b := range img.Brokers() {
		if err := d.Replay(metadata.BrokerChangeRecord{ID: b.ID, Epoch: b.Epoch, Fenced: new(true)}); err != nil {
			return nil, err
		}
	}
	return d.Snapshot(), nil
}

// recover builds the new log and replaces the old one with it.
func (r *Recovery) recover(ctx context.Context, cfg configs.Config, dir *datadir.Recovery, img *metadata.Image) (*Recovered, error) {
	incarnation, err := newIncarnation()
	if err != nil {
		return nil, err
	}
	spec, err := backend.HostSpec(cfg)
	if err != nil {
		return nil, refused(err)
	}
	if spec.Start.DataDir, err = dir.NewLogDir(); err != nil {
		return nil, err
	}
	spec.Start.ClusterID = consensus.ClusterIncarnation(cfg.Cluster.ID, incarnation)
	group := &spec.Groups[0]
	group.Mode = consensus.OpenBootstrap
	group.Members = []consensus.Member{{
		ReplicaID: spec.Start.ReplicaID, BrokerID: cfg.Node.ID, Address: cfg.Consensus.Peer.Advertise, Role: consensus.Voter,
	}}
	var arrived *metadata.Image
	err = r.launch(ctx, spec, r.Log, func(ctx context.Context, client consensus.Client) (err error) {
		arrived, err = metadata.Import(ctx, client, consensus.Metadata, img, r.Log)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("create the new log: %w; nothing was changed", err)
	}
	if err := keepUnknown(cfg, img, r.Log); err != nil {
		return nil, fmt.Errorf("%w; the metadata was not changed", err)
	}
	kept, err := dir.Complete(incarnation)
	if err != nil {
		return nil, fmt.Errorf("move the new log into place: %w; run this again to finish", err)
	}
	r.keepCopy(cfg.Node.DataDir, arrived)
	return &Recovered{Incarnation: incarnation, Inventory: snapshotfile.Inventory(img), FormerLog: kept}, nil
}

// keepUnknown makes sure that the partitions that img lacks are complete, and that no start removes them.
func keepUnknown(cfg configs.Config, img *metadata.Image, log *slog.Logger) error {
	strays, err := partitiondirs.Strays(cfg.Node.DataDir, cfg.Node.ID, img)
	if err != nil || len(strays) == 0 {
		return err
	}
	if err := node.ReplayCommitLog(cfg, false, log, img); err != nil {
		log.Warn("cannot replay the commit log; partitions that the metadata lacks may be missing their last records", "error", err)
	}
	return partitiondirs.Disown(disk.OS{}, cfg.Node.DataDir, cfg.Node.ID, img)
}

// newIncarnation names the cluster's incarnation after a recovery.
func newIncarnation() (string, error) {
	var b [6]byte
	if _, err := rand.Read(b[:]); err != nil {
		return "", err
	}
	return hex.EncodeToString(b[:]), nil
}
