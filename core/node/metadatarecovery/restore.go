package metadatarecovery

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/stalediskguard"
	"github.com/quorate/quorate/core/humanize"
	"github.com/quorate/quorate/core/node"
	"github.com/quorate/quorate/core/node/configs"
	"github.com/quorate/quorate/core/node/datadir"
	"github.com/quorate/quorate/core/node/metadatarecovery/restoreplan"
	"github.com/quorate/quorate/core/node/recoverysnapshot"
	"github.com/quorate/quorate/core/node/snapshotfile"
	"github.com/quorate/quorate/core/replication/partitiondirs"
	"github.com/quorate/quorate/core/replication/replica"
	"github.com/quorate/quorate/core/storage/disk"
)

// Restore gives a stopped cluster a new metadata log. All nodes must do this at the same time, with the same options.
type Restore struct {
	Runner
	File           string       // the metadata to put back; if it is empty, the newest that the nodes have
	Keep           []string     // topics, by name or id, that stay as they are
	Without        []int32      // nodes that are permanently lost
	History        []int32      // the nodes whose history is kept if there are two, in order of preference
	Rollback       acl.Rollback // the removed access that comes back
	DryRun         bool
	AcceptExpiry   bool // restore even settings that delete records
	UnsafeTruncate bool // continue if the commit log is lost or damaged
}

// Run restores the node together with the others, or makes a dry run. If that shows that the restore would
// be refused for its settings, Run returns both the report and the refusal.
func (f *Restore) Run(ctx context.Context, cfg configs.Config) (*RestoreReport, error) {
	r, err := f.open(ctx, cfg)
	if err != nil {
		return nil, refused(err)
	}
	defer r.dir.Close()
	report, err := r.run(ctx)
	if err != nil {
		return nil, r.explain(err)
	}
	if err := f.checkExpiry(report); err != nil { // only a dry run gets this far
		return report, refused(err)
	}
	return report, nil
}

// open reads the file and locks the data directory.
func (f *Restore) open(ctx context.Context, cfg configs.Config) (*restoration, error) {
	r := &restoration{Restore: f, saved: metadata.Empty()}
	if f.File != "" {
		saved, content, err := snapshotfile.ReadExport(f.File, cfg.Cluster.ID)
		if err != nil {
			return nil, err
		}
		if err := saved.CheckRollback(f.Rollback); err != nil {
			return nil, err
		}
		r.saved, r.sum = saved, sha256.Sum256(content)
	}
	for i := range f.Keep {
		f.Keep[i] = strings.TrimSpace(f.Keep[i])
	}
	f.Keep, f.Without = slices.Compact(slices.Sorted(slices.Values(f.Keep))), slices.Compact(slices.Sorted(slices.Values(f.Without)))
	var err error
	if r.stopped, err = f.inspectWithoutPlugin(ctx, cfg); err != nil {
		return nil, err
	}
	if r.dir, err = datadir.OpenForRestore(cfg.Node.DataDir, node.Identity(r.cfg), f.DryRun); err != nil {
		return nil, err
	}
	return r, nil
}

// explain adds what state the node is in, and what to do next.
func (r *restoration) explain(err error) error {
	if pending, markerErr := r.dir.Pending(); !r.DryRun && (pending != nil || markerErr != nil) {
		return fmt.Errorf("%w; the restore is not finished, and this node does not start until it is: run this again on every node", err)
	}
	if absent, ok := errors.AsType[*restoreplan.AbsentError](err); ok {
		return fmt.Errorf("%w; nothing was changed: stop every node and run this on all of them at the same time, or, for nodes that are permanently lost, pass --without %s",
			err, humanize.IDs(slices.Concat(r.Without, absent.Nodes)))
	}
	if everyNodeFinds(err) && len(r.replaced) == 0 {
		return refused(fmt.Errorf("%w; nothing was changed", err))
	}
	return fmt.Errorf("%w; the metadata was not changed", err)
}

// everyNodeFinds reports whether all nodes arrive at an error by themselves, so that none has to be told.
func everyNodeFinds(err error) bool {
	return errors.Is(err, restoreplan.ErrDisagree) || errors.Is(err, restoreplan.ErrNeedsFile) || errors.Is(err, restoreplan.ErrTwoHistories) ||
		errors.Is(err, restoreplan.ErrWouldDelete)
}

// unknownNodesWait is how long a restore waits for nodes that neither the file nor the config names, if
// every metadata log is lost.
const unknownNodesWait = time.Second

// restoration is one run of `consensus snapshot restore` on one node.
type restoration struct {
	*Restore
	stopped // readState renews it
	dir     *datadir.Restore
	// saved is the file's metadata. Without a file, it is empty until the nodes have compared their own.
	saved *metadata.Image
	sum   [sha256.Size]byte // of the file, or zero

	// Set by readState.
	incarnation string
	present     present

	unreadTopics []string // see backend.TopicLogs.Unread
	replaced     []replica.Replaced
}

func (r *restoration) run(ctx context.Context) (*RestoreReport, error) {
	if err := r.resolvePending(nil); err != nil {
		return nil, err
	}
	if err := r.readState(ctx); err != nil {
		return nil, err
	}
	meeting, err := r.meet()
	if err != nil {
		return nil, err
	}
	defer meeting.Close()
	report, err := r.together(ctx, meeting)
	if err == nil {
		return report, nil
	}
	if absent, ok := errors.AsType[*restoreplan.AbsentError](err); ok && r.DryRun && r.hasPeers() {
		return r.alone(absent)
	}
	if !everyNodeFinds(err) {
		meeting.Fail(ctx, err)
	}
	return nil, err
}

// readState reads the node's identity and its present metadata.
func (r *restoration) readState(ctx context.Context) (err error) {
	if r.incarnation, err = datadir.IncarnationOf(r.dir.Path, ""); err != nil {
		return err
	}
	if r.stopped, err = r.inspectWithoutPlugin(ctx, r.file); err != nil {
		return err
	}
	if r.replica.Observes() {
		r.present = present{backend: r.file.Consensus.Backend}
		return nil
	}
	r.grown = r.cfg.Joinable() && len(restoreplan.NodesOf(r.saved, r.ownCopy())) > 1
	r.present, err = r.readPresent(ctx)
	return err
}

// ownCopy returns the node's copy of the metadata, or nil. readPresent reports why there is none.
func (r *restoration) ownCopy() *metadata.Image {
	kept, _ := recoverysnapshot.Read(r.dir.Path)
	return kept.Image
}

// backendLog is silent below the debug level. Raft libraries log errors whenever a peer starts or stops,
// as all do here, and a backend that fails reports why through its exit.
func (r *restoration) backendLog() *slog.Logger {
	if r.cfg.Log.Level == "debug" {
		return r.Log
	}
	return slog.New(slog.DiscardHandler)
}

// hasPeers reports whether other nodes may take part. Others may have joined a node whose file lists only itself.
func (r *restoration) hasPeers() bool {
	return !r.cfg.Single() || r.cfg.Joinable() && (r.present.image == nil || len(restoreplan.NodesOf(r.saved, r.present.image)) > 1)
}

// address returns that of the cluster listener, which a single node does not have.
func (r *restoration) address() string {
	if !r.hasPeers() {
		return ""
	}
	return r.cfg.Cluster.Advertise
}

// options identifies what must be the same on all nodes.
func (r *restoration) options() string {
	return fmt.Sprintf("%x %q %v %v %t %q %t", r.sum, r.Keep, r.Without, r.History, r.AcceptExpiry, r.Rollback.Users, r.Rollback.All)
}

func (r *restoration) meet() (*restoreplan.Meeting, error) {
	c := restoreplan.MeetingConfig{
		Self: restoreplan.Hello{
			Cluster: r.cfg.Cluster.ID, Node: r.cfg.Node.ID, Address: r.address(), DryRun: r.DryRun,
			Options:     r.options(),
			Incarnation: r.incarnation, Log: r.present.position, Nodes: restoreplan.NodesOf(r.saved, r.present.image),
		},
		Without: r.Without, Timeout: r.Timeout, Linger: r.Linger, Grace: unknownNodesWait,
	}
	if r.hasPeers() {
		var err error
		if c.ServerTLS, c.ClientTLS, err = node.ClusterTLS(r.cfg); err != nil {
			return nil, err
		}
		c.Bind, c.Peers = r.cfg.Cluster.Bind, r.cfg.Cluster.Peers
	}
	return restoreplan.NewMeeting(c)
}

// together restores, or makes a dry run, with the other nodes.
func (r *restoration) together(ctx context.Context, meeting *restoreplan.Meeting) (*RestoreReport, error) {
	nodes, err := meeting.Gather(ctx)
	if err != nil {
		return nil, err
	}
	if err := r.resume(ctx, nodes); err != nil {
		return nil, err
	}
	compared, err := r.compare(ctx, meeting)
	if err != nil {
		return nil, err
	}
	if r.File == "" {
		// An observer has no metadata of its own, and needs the others' to replay its logs.
		if r.saved, err = compared.Newest(); err != nil {
			return nil, err
		}
	}
	surveys, err := r.surveyAll(ctx, meeting, compared)
	if err != nil {
		return nil, err
	}
	plan, err := restoreplan.NewPlan(restoreplan.Input{File: r.saved, Surveys: surveys, Keep: r.Keep, Rollback: r.Rollback, History: r.History})
	if err != nil {
		return nil, err
	}
	report := r.newReport(plan)
	if r.DryRun {
		return report, nil
	}
	if err := r.checkExpiry(report); err != nil {
		return nil, err
	}
	return report, r.apply(ctx, meeting, plan, report)
}

// compare looks at all disks before any backend's log is replayed, because that log may have another history than they do.
func (r *restoration) compare(ctx context.Context, meeting *restoreplan.Meeting) (*restoreplan.Comparison, error) {
	all, err := r.exchangeSurveys(ctx, meeting, restoreplan.Compared, restoreplan.SampledToCompare)
	if err != nil {
		return nil, err
	}
	return restoreplan.Compare(all, r.History)
}

// alone makes a dry run with what this node knows.
func (r *restoration) alone(absent *restoreplan.AbsentError) (*RestoreReport, error) {
	own, err := r.survey()
	if err != nil {
		return nil, err
	}
	if r.File == "" && own.Log == nil {
		return nil, fmt.Errorf("node %d has no metadata of its own: %w", own.Node, absent)
	}
	if r.File == "" {
		compared, err := restoreplan.Compare([]restoreplan.Survey{own}, nil)
		if err != nil {
			return nil, err
		}
		if r.saved, err = compared.Newest(); err != nil {
			return nil, err
		}
	}
	plan, err := restoreplan.NewPlan(restoreplan.Input{File: r.saved, Surveys: []restoreplan.Survey{own}, Keep: r.Keep, Rollback: r.Rollback, Partial: true})
	if err != nil {
		return nil, err
	}
	report := r.newReport(plan)
	report.Partial, report.Absent = true, absent.Nodes
	return report, nil
}

// resume settles an interrupted restore, now that the state of every node is known.
func (r *restoration) resume(ctx context.Context, nodes []restoreplan.Hello) error {
	if err := r.resolvePending(nodes); err != nil {
		return err
	}
	if now, err := datadir.IncarnationOf(r.dir.Path, ""); err != nil || now == r.incarnation {
		return err
	}
	return r.readState(ctx)
}

// resolvePending finishes an interrupted restore if any node has committed it. If nodes is not nil, it
// holds every node, and a restore that none has committed is abandoned.
func (r *restoration) resolvePending(nodes []restoreplan.Hello) error {
	s, err := r.dir.Pending()
	switch {
	case err != nil || s == nil || r.DryRun:
		return err
	case s.Committed || slices.ContainsFunc(nodes, func(h restoreplan.Hello) bool { return h.Incarnation == s.Incarnation }):
		r.Log.Warn("finishing an interrupted restore first", "incarnation", s.Incarnation, "former_log", s.Kept)
		return r.dir.Commit(*s)
	case nodes != nil:
		return r.dir.Abandon()
	}
	return nil
}

// minPluginPatience is the least time that a plugin gets to deliver anything from its logs for topics. It also gets a
// quarter of the time for which the other nodes wait.
const minPluginPatience = 30 * time.Second

// surveyAll returns the surveys of all nodes. A real run first completes the partitions from the commit log and from
// the backends' logs for topics.
func (r *restoration) surveyAll(ctx context.Context, meeting *restoreplan.Meeting, compared *restoreplan.Comparison) ([]restoreplan.Survey, error) {
	if !r.DryRun {
		logs := r.topicLogs(r.dir.Path, r.images()...)
		filter, err := compared.ReplayFilter(r.cfg.Node.ID)
		if err != nil {
			return nil, err
		}
		logs.Filter = filter
		logs.Patience = minPluginPatience + r.Timeout/4
		moved, err := stalediskguard.HasMoved(r.dir.Path, r.cfg.Cluster.Advertise)
		if err != nil {
			return nil, err
		}
		if moved { // the peers in these logs may be the originals of a copy
			logs.RunAlone(ctx, r.file)
		} else {
			stop := logs.RunWithPeers(ctx, r.file, r.dir.Dir, r.Timeout/4, r.backendLog())
			defer stop()
		}
		if r.replaced, err = node.ReplayTopicLogs(r.cfg, r.UnsafeTruncate, logs); err != nil {
			return nil, err
		}
		r.unreadTopics = logs.Unread
	}
	return r.exchangeSurveys(ctx, meeting, restoreplan.Surveyed, restoreplan.SampledToPlan)
}

// exchangeSurveys returns the surveys of all nodes. That takes two stages, because the samples depend on the other nodes' logs.
func (r *restoration) exchangeSurveys(ctx context.Context, meeting *restoreplan.Meeting, surveyed, sampled restoreplan.Stage) ([]restoreplan.Survey, error) {
	own, err := r.survey()
	if err != nil {
		return nil, err
	}
	surveys, err := restoreplan.Exchange(ctx, meeting, surveyed, own)
	if err != nil {
		return nil, err
	}
	own.Samples = restoreplan.SamplesToTake(surveys, own.Node)
	if err := own.Samples.Take(node.StoppedReplicas(r.cfg, false).DirConfig(), own.Copies); err != nil {
		return nil, err
	}
	samples, err := restoreplan.Exchange(ctx, meeting, sampled, own.Samples)
	if err != nil {
		return nil, err
	}
	for i := range surveys {
		surveys[i].Samples = samples[i]
	}
	return surveys, nil
}

// images returns the metadata that this node knows, the most recent last.
func (r *restoration) images() []*metadata.Image {
	if r.present.image == nil {
		return []*metadata.Image{r.saved}
	}
	return []*metadata.Image{r.saved, r.present.image}
}

// survey describes this node's disk.
func (r *restoration) survey() (restoreplan.Survey, error) {
	s, err := r.surveyMetadata()
	if err != nil {
		return s, err
	}
	s.Copies, err = node.PartitionHistories(r.cfg, r.Log, r.images()...)
	if err == nil {
		err = r.surveyRetention(&s)
	}
	return s, err
}

// surveyMetadata is like survey, but leaves out the partitions.
func (r *restoration) surveyMetadata() (restoreplan.Survey, error) {
	p := r.present
	s := restoreplan.Survey{
		Node: r.cfg.Node.ID, Replica: r.replica.ID, Address: r.address(), ReplicaAddress: r.cfg.Consensus.Peer.Advertise, Clock: time.Now(),
		Log: p.position, Copied: p.copied, Changed: p.changed, Stopped: p.halted, Clean: partitiondirs.StoppedCleanly(disk.OS{}, r.dir.Path),
		Incarnation: r.incarnation, Applied: p.applied.Index, AppliedTerm: p.applied.Term,
		Backend: p.backend, Generation: r.logs.Current.Number, Observer: r.replica.Observes(), Role: r.cfg.Consensus.Role,
	}
	if r.file.NamesBackend() { // the default changes no backend, as in a switch
		s.Configured = r.file.Consensus.Backend
	}
	if p.image == nil {
		return s, nil
	}
	var b bytes.Buffer
	err := p.image.WriteSnapshot(&b)
	s.Metadata = b.Bytes()
	return s, err
}
