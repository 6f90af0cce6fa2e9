// Package restore brings the topics of a point back into a running cluster. They are read-only until all their records and
// their groups' offsets are there. The ends of their logs are the only progress state, so a repeated restore continues.
// ../DESIGN.md has the invariants.
package restore

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/ops/backup/clusterclient"
	"github.com/quorate/quorate/core/ops/backup/repository"
	"github.com/quorate/quorate/core/replication/mirror/source"
	"github.com/quorate/quorate/protocol/adminrpc/backups"
	"github.com/quorate/quorate/protocol/adminrpc/mirrors"
)

// Options say what to restore.
type Options struct {
	// Topics are names in the backup. Without any, all are restored, with users, ACLs, quotas and settings.
	Topics  []string
	Exclude mirrors.Patterns
	As      string    // another name for the only topic
	Point   string    // an id; empty for the newest that fits
	Until   time.Time // zero for all records

	Settings     map[string]string // override the topics' saved settings
	SkipGroups   mirrors.Patterns
	AcceptExpiry bool
	Rollback     acl.Rollback // the users and grants that come back, although this cluster has removed them
	DryRun       bool

	// Planned, if set, receives the plan and its warnings before anything is changed, even if the restore is refused.
	Planned func(Result)
}

func (o Options) all() bool { return len(o.Topics) == 0 }

func (o Options) wants(topic string) bool {
	return o.all() && !o.Exclude.Match(topic) || slices.Contains(o.Topics, topic)
}

// Result says what a restore has done, or would do.
type Result struct {
	Point  string    `json:"point"`
	Time   time.Time `json:"time"`
	DryRun bool      `json:"dry_run"`
	Topics []*Topic  `json:"topics"`
	Groups []string  `json:"groups"`
	// OffsetsFrom is the point that the groups' offsets come from. It is empty if the groups start at the beginning.
	OffsetsFrom string `json:"offsets_from"`
	// Added, Kept and Refused list users, ACLs, quotas and settings. Kept ones exist in the cluster, and stay as they are.
	Added   []string `json:"added"`
	Kept    []string `json:"kept"`
	Refused []string `json:"refused"`
	// LeftOut lists the users and grants that the cluster has removed since the point, and that stay removed.
	LeftOut []string `json:"access_left_out"`
	// Values has the names and values of the settings behind each entry of Added. No setting holds a secret.
	Values   map[string]map[string]string `json:"added_values"`
	Warnings []string                     `json:"warnings"`
}

// perCall limits the rules, topics or groups in one call, to keep the controller's rounds short.
const perCall = 100

// run is one restore.
type run struct {
	cluster *clusterclient.Cluster
	at      *repository.Location
	opts    Options
	// state is the cluster's. While planning, it includes the rules that precede the topics, and present does not.
	state, present clusterclient.State
	point          *repository.Point
	original       *metadata.Image // the point's
	ownPoint       bool            // the point is an earlier state of this cluster
	Result
}

// Run restores topics from a backup. Before it changes anything, it checks the names, the settings, the permissions, the disk
// space and the groups against the cluster as it will be, and that all chunks exist.
func Run(ctx context.Context, cluster *clusterclient.Cluster, at *repository.Location, opts Options) (Result, error) {
	r := &run{cluster: cluster, at: at, opts: opts, DryRun: opts.DryRun}
	rules, err := r.plan(ctx)
	if opts.Planned != nil {
		opts.Planned(r.Result)
	}
	if repository.IsFault(err) {
		err = errors.Join(err, r.adviseIntactPoint(ctx))
	}
	if err != nil {
		return r.Result, fmt.Errorf("nothing was changed: %w", err)
	}
	if opts.DryRun {
		return r.Result, nil
	}
	if err := r.carryOut(ctx, rules); err != nil {
		remedy := "repeat the command to continue, or delete them"
		if repository.IsFault(err) {
			remedy = "repair the backup and repeat the command, or delete those topics and restore a --point that 'quorate backup verify' finds intact"
		}
		return r.Result, fmt.Errorf("%w\nunfinished topics stay read-only; %s", err, remedy)
	}
	return r.Result, nil
}

func (r *run) warn(format string, args ...any) {
	r.Warnings = append(r.Warnings, fmt.Sprintf(format, args...))
}

func (r *run) refresh(ctx context.Context) (err error) {
	r.state, err = clusterclient.Get(ctx, r.cluster, r.cluster.State)
	return err
}

// unfinished returns the topics that no earlier run has completed.
func (r *run) unfinished() []*Topic {
	return slices.DeleteFunc(slices.Clone(r.Topics), func(t *Topic) bool { return t.Finished })
}

func (r *run) plan(ctx context.Context) (rules []rule, err error) {
	if err := r.refresh(ctx); err != nil {
		return nil, err
	}
	if r.point, err = r.choosePoint(ctx); err != nil {
		return nil, err
	}
	r.Point, r.Time, r.present = r.point.ID, r.point.Time, r.state
	if r.original, err = r.point.Image(); err != nil {
		return nil, err
	}
	if err := r.original.CheckRollback(r.opts.Rollback); err != nil {
		return nil, err
	}
	r.ownPoint = r.point.Cluster == r.state.Image.ClusterID && r.state.Image.MayShareHistory(r.original)
	if err := r.planTopics(ctx); err != nil {
		return nil, err
	}
	if r.opts.all() {
		rules = r.planRules()
	}
	rules = slices.Concat(r.planAccess(rules), rules)
	r.warnOfLeftOut()
	if err := r.anticipate(rules); err != nil {
		return nil, err
	}
	for _, t := range r.Topics {
		t.fit(r.state, r.opts.Settings)
	}
	if err := r.measure(ctx); err != nil {
		return nil, err
	}
	if err := r.planUntil(ctx); err != nil {
		return nil, err
	}
	occupied, groupsErr := r.planGroups(ctx) // only now, because --until changes which groups there are
	for _, each := range r.planGroupSettings(occupied) {
		r.noteAdded(each)
		rules = append(rules, each)
	}
	return rules, errors.Join(r.checkRoom(ctx), r.tryOut(ctx, rules), r.checkLogin(), r.checkBrokers(), r.checkExpiry(), groupsErr)
}

// tryOut has the controller validate the rules and the topics.
func (r *run) tryOut(ctx context.Context, rules []rule) error {
	if err := r.add(ctx, rules, true); err != nil {
		return err
	}
	var topics []backups.Topic
	for _, t := range r.unfinished() {
		topics = append(topics, t.withDefaults(r.present, r.state))
	}
	return r.begin(ctx, topics, true)
}

func (r *run) carryOut(ctx context.Context, rules []rule) error {
	r.Added, r.Values, r.Refused = nil, nil, nil
	add := func(now stage) func(context.Context) error {
		some := slices.DeleteFunc(slices.Clone(rules), func(each rule) bool { return each.stage() != now })
		return func(ctx context.Context) error { return r.add(ctx, some, false) }
	}
	// No topic exists without its ACLs, no group exists without its settings, and no topic is writable without the limits.
	steps := []func(context.Context) error{
		add(firstStage), add(userStage), r.refit, r.createTopics, r.sendAll, r.commitOffsets, add(limitStage), r.finish,
	}
	for _, step := range steps {
		if err := step(ctx); err != nil {
			return err
		}
	}
	for _, each := range rules {
		if r.state.Image.Defines(each.records[0]) {
			r.noteAdded(each)
		}
	}
	return nil
}

// refit fits the topics to the cluster as it is. That differs from the plan only if a default was refused, or has just changed.
func (r *run) refit(ctx context.Context) error {
	if err := r.refresh(ctx); err != nil {
		return err
	}
	for _, t := range r.unfinished() {
		t.fit(r.state, r.opts.Settings)
	}
	return nil
}

// add adds rules to the cluster, and notes those that it refuses. With dryRun, the controller only validates them.
func (r *run) add(ctx context.Context, rules []rule, dryRun bool) error {
	for some := range slices.Chunk(rules, perCall) {
		change := backups.Change{DryRun: dryRun}
		for _, each := range some {
			encoded, err := metadata.EncodeRecords(each.records)
			if err != nil {
				return err
			}
			change.Add = append(change.Add, encoded)
		}
		refused, err := clusterclient.Call(ctx, r.cluster, backups.Apply, change)
		if err != nil {
			return err
		}
		r.Refused = append(r.Refused, refused...)
	}
	return nil
}

// begin creates read-only topics. With dryRun, the controller only validates them.
func (r *run) begin(ctx context.Context, topics []backups.Topic, dryRun bool) error {
	for some := range slices.Chunk(topics, perCall) {
		if _, err := clusterclient.Call(ctx, r.cluster, backups.Apply, backups.Change{Begin: some, DryRun: dryRun}); err != nil {
			return err
		}
	}
	return nil
}

// createTopics creates the topics, and repeats that until all their partitions exist. One request creates only a limited number.
func (r *run) createTopics(ctx context.Context) error {
	return r.cluster.Retry(ctx, func(func()) error {
		var topics []backups.Topic
		for _, t := range r.unfinished() {
			topics = append(topics, t.Topic)
		}
		if err := r.begin(ctx, topics, false); err != nil {
			return err
		}
		if err := r.refresh(ctx); err != nil {
			return err
		}
		for _, t := range r.unfinished() {
			t.created, _ = r.state.Image.Topic(t.Name)
			if !t.isInProgress(r.state.Image) || len(t.created.Partitions) < len(t.parts) {
				return fmt.Errorf("topic %s does not have all its partitions yet", t.Name)
			}
		}
		return nil
	})
}

// finish makes the topics writable, and returns once their leaders know that.
func (r *run) finish(ctx context.Context) error {
	if err := r.refresh(ctx); err != nil {
		return err
	}
	for _, t := range r.unfinished() { // time has passed, and settings may have changed
		t.fit(r.state, nil)
	}
	if err := r.checkExpiry(); err != nil {
		return err
	}
	return r.cluster.Retry(ctx, func(advanced func()) error {
		for {
			complete, err := r.checkEnds(ctx)
			if err != nil || len(complete) == 0 {
				return err
			}
			for some := range slices.Chunk(complete, perCall) {
				if _, err := clusterclient.Ask(ctx, r.cluster, backups.Apply, backups.Change{Finish: some}); err != nil {
					return err
				}
				advanced()
			}
		}
	})
}

// checkEnds checks that the current leader of each partition has all restored records. It returns the topics that are
// still read-only.
func (r *run) checkEnds(ctx context.Context) (complete []backups.Complete, _ error) {
	if err := r.refresh(ctx); err != nil {
		return nil, err
	}
	var topics []*metadata.Topic
	for _, t := range r.unfinished() {
		topics = append(topics, t.created)
	}
	led, err := r.cluster.LocateAll(ctx, r.state.Broker, topics)
	if err != nil {
		return nil, err
	}
	ends := r.cluster.Reader().Offsets(ctx, led, source.End)
	for _, t := range r.unfinished() {
		c := backups.Complete{ID: t.created.ID}
		for n, p := range t.parts {
			switch end, recorded := ends[led[n].Key], r.state.Image.Partition(c.ID, p.number); {
			case end.Err != nil:
				return nil, end.Err
			case recorded == nil || led[n].LeaderEpoch < recorded.LeaderEpoch:
				return nil, fmt.Errorf("the leader of %v is changing", led[n].Key)
			case end.Offset < p.end:
				return nil, clusterclient.Final(fmt.Errorf("%v has lost the restored records from offset %d on", led[n].Key, end.Offset))
			}
			c.LeaderEpochs = append(c.LeaderEpochs, led[n].LeaderEpoch)
		}
		if led = led[len(t.parts):]; r.state.Image.IsRestoring(c.ID) {
			complete = append(complete, c)
		}
	}
	return complete, nil
}
