package cluster

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/backendswitch"
	"github.com/quorate/quorate/core/cluster/corruptioncheck"
	"github.com/quorate/quorate/core/cluster/logchecksum"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/node"
	"github.com/quorate/quorate/core/node/datadir"
	"github.com/quorate/quorate/core/node/metadatarecovery/restoreplan"
	"github.com/quorate/quorate/core/replication/loglet"
	"github.com/quorate/quorate/core/replication/partitiondirs"
	replicas "github.com/quorate/quorate/core/replication/replica"
	"github.com/quorate/quorate/core/storage/log"
	"github.com/quorate/quorate/test/sim/shim"
)

// restoreElection is how long a restore waits for a loglet's leader.
const restoreElection = 2 * time.Second

// restoration is one run of `consensus snapshot restore` on stopped machines. It takes the steps of package metadatarecovery, which
// itself needs real files, sockets and plugins. The surveys of the partitions, the decisions and the changes to records are the
// real ones.
type restoration struct {
	machines    []*machine // sorted by host
	onto        *backend
	incarnation string
	history     []int32 // --history
	file        *metadata.Image

	found []restoreplan.Survey // the disks as they were, once run has compared them
	plan  *restoreplan.Plan
}

// restorer is the command on one machine.
type restorer struct {
	*process
	cfg     replicas.Config
	log     *slog.Logger
	own     restoreplan.Survey // without the partitions
	present *metadata.Image
	images  []*metadata.Image
}

// run changes no metadata if it fails.
func (r *restoration) run(ctx context.Context) (err error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	var all []*restorer
	for _, m := range r.machines {
		n, err := m.newRestorer(ctx, r.onto)
		if err != nil {
			return fmt.Errorf("%v: %w", m, err)
		}
		all = append(all, n)
	}
	if r.found, err = surveyAll(all); err != nil {
		return err
	}
	compared, err := restoreplan.Compare(r.found, r.history)
	if err != nil {
		return err
	}
	saved := r.file
	if saved == nil {
		if saved, err = compared.Newest(); err != nil {
			return err
		}
	}
	err = onEach(all, func(n *restorer) error {
		n.images = slices.Insert(n.images, 0, saved)
		return n.replay(ctx, compared)
	})
	if err != nil {
		return err
	}
	surveys, err := surveyAll(all)
	if err != nil {
		return err
	}
	if r.plan, err = restoreplan.NewPlan(restoreplan.Input{File: saved, Surveys: surveys, History: r.history}); err != nil {
		return err
	}
	if err := onEach(all, func(n *restorer) error { return n.commit(r) }); err != nil {
		return err
	}
	return r.buildLog(ctx, all)
}

// onEach runs a step on all machines at the same time.
func onEach(all []*restorer, step func(*restorer) error) error {
	var g errgroup.Group
	for _, n := range all {
		g.Go(func() error {
			if err := step(n); err != nil {
				return fmt.Errorf("%v: %w", n.m, err)
			}
			return nil
		})
	}
	return g.Wait()
}

func (m *machine) newRestorer(ctx context.Context, onto *backend) (n *restorer, err error) {
	m.drive.Kill() // accept writes again
	g := m.stored
	n = &restorer{
		process: &process{Process: new(shim.Process), m: m, alive: ctx, replicaID: g.replicaID, founding: g.incarnation},
		cfg:     node.StoppedReplicas(m.cfg, false),
		log:     m.c.trace.logger(fmt.Sprint("restore ", m.host), new(atomic.Bool), func(string) {}),
	}
	n.cfg.FS = m.drive
	applied, err := m.applied()
	if err != nil {
		return nil, err
	}
	n.own = restoreplan.Survey{
		Node: int32(m.host), Replica: g.replicaID, Address: m.cfg.Cluster.Advertise, ReplicaAddress: m.cfg.Consensus.Peer.Advertise,
		Incarnation: g.incarnation, Applied: applied.Index, AppliedTerm: applied.Term, Clean: partitiondirs.StoppedCleanly(m.drive, dataDir),
		Backend: g.state.Current.Backend, Role: m.cfg.Consensus.Role, Configured: onto.name,
	}
	return n, n.readPresent()
}

// readPresent reads the machine's metadata from its log, or from its copy if a database has the log.
func (n *restorer) readPresent() (err error) {
	kept := n.m.site.kept.Load()
	at := &restoreplan.Position{Incarnation: n.founding}
	if n.own.Backend == databaseBackend {
		n.present, n.own.Copied = kept.image, kept.written
		at.Term, at.Index = kept.image.Term, kept.image.Index
	} else {
		own := &remains{*n.m.stored.directories[0]}
		if n.present, err = metadata.Salvage(own); err != nil {
			return err
		}
		at.Term, at.Index = own.last().Term, own.last().Index
	}
	at.BrokerEpoch = n.present.NextBrokerEpoch
	n.own.Log, n.own.Changed, n.images = at, kept.written, []*metadata.Image{n.present}

	findings, err := corruptioncheck.File{FS: n.m.drive, DataDir: dataDir}.Load()
	if err != nil {
		return err
	}
	n.own.Stopped = slices.ContainsFunc(findings.Current().Stops, func(s logchecksum.Stop) bool {
		return s.Group == consensus.Metadata && s.Lineage == n.present.Lineage
	})
	var snapshot bytes.Buffer
	err = n.present.WriteSnapshot(&snapshot)
	n.own.Metadata = snapshot.Bytes()
	return err
}

func surveyAll(all []*restorer) (surveys []restoreplan.Survey, err error) {
	for _, n := range all {
		s := n.own
		s.Clock = n.m.site.now()
		if s.Copies, err = partitiondirs.Histories(n.cfg.DirConfig(), n.log, n.images...); err != nil {
			return nil, fmt.Errorf("%v: %w", n.m, err)
		}
		surveys = append(surveys, s)
	}
	for i, n := range all {
		s := &surveys[i]
		s.Samples = restoreplan.SamplesToTake(surveys, s.Node)
		if err := s.Samples.Take(n.cfg.DirConfig(), s.Copies); err != nil {
			return nil, fmt.Errorf("%v: %w", n.m, err)
		}
		n.traceSurvey(*s)
	}
	return surveys, nil
}

func (n *restorer) traceSurvey(s restoreplan.Survey) {
	t, actor := n.m.c.trace, fmt.Sprint("restore ", s.Node)
	t.add(actor, anyPartition, "has the metadata %+v, and has applied entry %d of term %d", *s.Log, s.Applied, s.AppliedTerm)
	for _, c := range s.Copies {
		t.add(actor, anyPartition, "has %s: %+v, committed %d, epochs %v, samples %v", c.Dir, c.Extent, c.Committed, c.Epochs, s.Samples[c.Dir])
	}
}

// replay completes the partitions from the commit log and from the loglets in the database, as backend.TopicLogs does.
func (n *restorer) replay(ctx context.Context, compared *restoreplan.Comparison) error {
	filter, err := compared.ReplayFilter(n.own.Node)
	if err != nil {
		return err
	}
	groups, err := topicNode{n.process}.Groups(databaseBackend)
	if err != nil {
		return err
	}
	plugin, err := n.newDatabasePlugin(datadir.TopicsMark)
	if err != nil {
		return err
	}
	defer plugin.shutDown()
	groups = slices.DeleteFunc(groups, func(g loglet.StoredGroup) bool { return plugin.OpenGroup(ctx, loglet.GroupSpec(g.ID)) != nil })
	deadline := time.Now().Add(restoreElection)
	read := func(sink partitiondirs.Sink) (failed error) {
		sink = filter(sink)
		for _, g := range groups {
			labels := g.Slots(n.images...)
			err := loglet.Drain(ctx, plugin, g.ID, deadline, func(slot uint32, batches []byte) error {
				if label, ok := labels[slot]; ok {
					failed = sink(label.Topic, label.Partition, batches)
				}
				return failed
			})
			if failed != nil {
				return failed
			}
			if err != nil {
				n.log.Info("cannot read a loglet", "loglet", g.ID, "error", err)
			}
		}
		return nil
	}
	_, err = replicas.ReplayLoglets(n.cfg, n.log, replicas.Replay{Read: read, Images: n.images})
	return err
}

// commit gives the machine the plan's partitions, and a place in the new incarnation.
func (n *restorer) commit(r *restoration) error {
	m, id := n.m, n.own.Node
	if err := replicas.RepeatDeletions(n.cfg, n.log, r.plan.Deletions(id), n.images...); err != nil {
		return err
	}
	if err := partitiondirs.Disown(m.drive, dataDir, id, r.plan.Image); err != nil {
		return err
	}
	report := r.plan.Report(id)
	var errs []error
	for _, d := range report.SetAside {
		n.log.Info("setting a partition aside", "directory", d.Partition)
		errs = append(errs, m.drive.Rename(filepath.Join(dataDir, d.Partition), filepath.Join(dataDir, log.StrayName(d.Partition))))
	}
	for _, d := range report.BroughtBack {
		errs = append(errs, m.drive.Rename(filepath.Join(dataDir, d.Aside), filepath.Join(dataDir, d.Partition)))
	}

	n.founding = r.incarnation
	m.site.kept.Store(&metadataCopy{r.plan.Image, m.site.now()})
	m.groups.setAllAside()
	m.stored.wished = r.onto
	m.stored.place = place{
		joinState: joined, incarnation: r.incarnation, replicaID: n.replicaID, first: r.onto,
		state:       backendswitch.State{Current: backendswitch.Generation{Backend: r.onto.name, Members: r.plan.Members}},
		directories: map[uint64]*directory{0: newDirectory(r.plan.Members)},
	}
	return errors.Join(append(errs, m.drive.SyncDir(dataDir))...)
}

// buildLog imports the plan's metadata. The backends run until every machine has all of it.
func (r *restoration) buildLog(ctx context.Context, all []*restorer) error {
	supervised, stop := context.WithCancel(ctx)
	var backends sync.WaitGroup
	defer backends.Wait()
	defer stop()
	return onEach(all, func(n *restorer) error {
		backend, err := n.Launch(ctx, n.m.stored.state.Current, consensus.OpenBootstrap)
		if err != nil {
			return err
		}
		backends.Go(func() { _ = backend.Run(supervised) }) // Import reports a backend that has failed
		_, err = metadata.Import(ctx, backend, consensus.Metadata, r.plan.Image, n.log)
		return err
	})
}
