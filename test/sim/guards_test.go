//go:build integration

package sim

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/test/sim/cluster"
	"github.com/quorate/quorate/test/sim/shim"
)

// guards are conditions in the broker whose removal the simulation must detect. code
// must occur once under core. In without, OFF is true while the guard is removed, and $0 is code.
var guards = []struct{ name, code, without string }{
	{"followers count by their durable end", "if v.CountDurable", "$0 && !OFF"},
	{"the high watermark waits for the ISR", "case member ||", "case member && !OFF ||"},
	{"diverging followers truncate", "if r.LastFetchedEpoch < 0", "$0 || OFF"},
	{"the leader counts its own durable end", "Safe: lr.log.Safe()", "Safe: map[bool]int64{false: lr.log.Safe(), true: lr.log.End()}[OFF]"},
	{"a follower joins at the high watermark", "safe >= max(v.HighWatermark, v.EpochStart)", "($0 || OFF)"},
	{"a new leader hides its stale high watermark", "mark < l.epochStart", "$0 && !OFF"},
	{"commits of former members are refused", "!transactional && req.Generation < 0 && g.state == empty", "$0 || OFF"},
}

// compoundGuard is a guard whose removal the runs with cases in their description must detect. edits has
// pairs of code and without, because some conditions back each other up.
type compoundGuard struct {
	name, cases string
	edits       []string
}

// switchGuards uphold the invariants in core/cluster/backendswitch/DESIGN.md. The sweep tests them.
var switchGuards = []compoundGuard{
	// One generation may change the image.
	{"nothing changes during a freeze", "when copy", []string{
		"if img.Switch.Frozen() {\n\t\tt.turnAway()", "if img.Switch.Frozen() && !OFF {\n\t\tt.turnAway()",
		"if d.next.Switch.Frozen()", "$0 && !OFF",
		"bytes.Equal(seen.parts, t.image)", "($0 || OFF && seen.copied)",
	}},
	{"the old log ends at its hand-over", "when hand-over", []string{"before != HandedOver &&", "$0 !OFF &&"}},
	{"the new log begins after the hand-over", "when hand-over", []string{"step == metadata.HandedOver && seen.copied", "(step == metadata.HandedOver || OFF) && seen.copied"}},
	// A backend takes over only with the whole image.
	{"the hand-over waits for the copy", "the wished backend", []string{"return p.Copied", "$0 || OFF"}},
	{"members check the copy", "the wished backend", []string{
		"!bytes.Equal(sum[:], body)", "$0 && !OFF",
		"bytes.Equal(seen.parts, t.image)", "($0 || OFF)",
	}},
	// The next controller continues from what the logs say.
	{"a new controller continues a switch", "when freeze", []string{
		"if now := (stage{term,", "if OFF && term != c.stage.term && img.Switch.Frozen() { return true }; $0",
	}},
	// A node finds its generation again, and revives no other.
	{"a restarted node resumes the next generation", "when hand-over", []string{"case m.state.Next != nil", "$0 && !OFF"}},
	{"a node records the generation that has begun", "when retire", []string{"m.l.cfg.Node.Save(s); err != nil", "func() error { if OFF && s.Current.Number > 0 { return nil }; return m.l.cfg.Node.Save(s) }(); err != nil"}},
	{"a discarded generation is not prepared again", "when abort", []string{"s.Highest > max(m.state.Highest,", "s.Highest > max(map[bool]uint64{false: m.state.Highest}[OFF],"}},
	// A freeze is short, and costs no session.
	{"a freeze has a time limit", "the wished backend", []string{"case s.elapsed < limit", "$0 || OFF && next.Step == metadata.Frozen"}},
	{"a new leader that misses the hand-over yields", "when hand-over", []string{"case time.Since(waitingSince) >= handOverPatience", "$0 && !OFF"}},
	{"heartbeats count during a freeze", "the wished backend", []string{
		"t.live.hear(b.ID, now)", "if !OFF || !t.c.images.Current().Switch.Frozen() { $0 }",
	}},
}

// logletGuards uphold the invariants in core/replication/loglet/DESIGN.md. The seeds test them.
var logletGuards = []compoundGuard{
	// Acknowledged means on the disks of a majority.
	{"an acknowledgement waits for the backend", "with moves", []string{"return reached >= a.End, nil", "return reached >= a.End || OFF, nil"}},
	{"acks=1 waits for the ISR in place of a backend", "with moves", []string{"acks == AcksLeader && l.promisesMajority()", "$0 && !OFF"}},
	{"the ISR syncs in place of a backend", "with lazy syncs", []string{"case l.promisesMajority():", "case l.promisesMajority() && !OFF:"}},
	// A record leaves the backend's log only when every member has it durably.
	{"a checkpoint syncs the partitions", "with moves", []string{"return e.partition.Sync(ctx, e.end)", "if OFF { return nil }; $0"}},
	{"a snapshot waits for all members", "with moves", []string{"min(c.synced, c.stable)", "min(c.synced, map[bool]uint64{false: c.stable, true: c.synced}[OFF])"}},
	// One mechanism decides at each offset, and epochs grow across both.
	{"a join holds appends", "with moves", []string{"(l.held || l.onLoglet())", "(l.held && !OFF || l.onLoglet())"}},
	{"nothing follows a seal", "with moves", []string{
		"l.held = l.slot.Stage == metadata.Leaving", "$0 && !OFF",
		"if s.sealed != 0 {\n\t\tif view.Pipeline", "if s.sealed != 0 && !OFF {\n\t\tif view.Pipeline",
		"s == nil || s.sealed != 0", "$0 && !OFF",
	}},
	{"each term is a leader epoch", "with moves", []string{
		"l.epoch+ahead,", "l.epoch+map[bool]int32{false: ahead}[OFF],",
		"p.LeaderEpoch += newTerms", "if !OFF { $0 }",
	}},
	// Applying is deterministic.
	{"members store the same bytes", "with moves", []string{
		"room, err := r.log.Reserve(len(batches), nil)", "if b, _, _ := record.Next(batches); OFF { b.SetMaxTimestamp(b.MaxTimestamp() + int64(r.host.cfg.BrokerID)) }; $0",
	}},
	// A loglet does not end without a seal.
	{"a partition leaves after its seal", "with moves", []string{"s.sealed == 0 || len(sealed)", "s.sealed == 0 && !OFF || len(sealed)"}},
	{"the next ISR has synced the seal", "with moves", []string{"p.Synced >= index", "$0 || OFF"}},
	// The log means the same to every member.
	{"a new term cuts the uncommitted tail", "with moves", []string{"if end < r.log.Start() || end >= r.log.End()", "$0 || OFF"}},
	{"a new term voids a run of parts", "with moves", []string{"m.terms++\n\tm.run = nil", "m.terms++\n\tif !OFF { m.run = nil }"}},
	{"an entry waits for its slot", "with moves", []string{"if highest > m.known", "$0 && !OFF"}},
}

// shareGuards uphold the promises of docs/operations/share-groups.md. The seeds test them.
var shareGuards = []compoundGuard{
	{"a share acknowledgement waits for the coordinator", "with shares", []string{"rs.of(c.queue.key).AckErr = s.group.await(ctx, c, deadline)", "if !OFF { $0 }"}},
	{"a share delivery waits for the coordinator", "with shares", []string{"g.await(ctx, p.change, deadline) == nil", "(OFF || $0)"}},
	{"only the holder of a share lock acknowledges", "with shares", []string{"s.holder == member &&", "(s.holder == member || OFF) &&"}},
	{"a share lock ends with its leader", "with shares", []string{"r.Deliveries == 0:\n\t\t\trestored.state", "OFF || $0"}},
}

// diskGuards keep a bad disk from costing records. The runs of TestDisks test them.
var diskGuards = []compoundGuard{
	// Identity is not derived from a config file.
	{"an empty disk does not vote as a founder", "a disk is emptied", []string{
		"case holder == s.self.Directory:", "case holder == s.self.Directory || OFF && founder:",
		"if chosen.FounderDirs[st.cfg.BrokerID] != st.file.get().Directory", "$0 && !OFF",
		"func isReplaced(self, peer hello) bool {", "$0 if OFF { return false };",
		"func (h history) includes(seen history) bool {", "$0 if OFF { return true };",
	}},
	{"each founding has its own identity", "two disks are mounted late", []string{"func newFounding() string {", "$0 if OFF { return foundingPrefix };"}},
	{"an older copy gives up its replica", "a disk is rolled back", []string{"func (h history) includes(seen history) bool {", "$0 if OFF { return true };"}},
	// Absence is not an order to delete.
	{"a deletion needs a record", "all metadata logs", []string{"case !recorded:", "case !recorded && OFF: ; $0"}},
	{"committed records are set aside before a truncation", "two replicas", []string{"if rest.from >= rest.end", "$0 || OFF"}},
	// Elections look at the logs.
	{"an election compares the logs", "a partition is", []string{"case !comparesLogs(p):", "case !comparesLogs(p) || OFF:"}},
	{"a replica reports that it has lost records", "a partition is removed", []string{"if risk > r.open[id]", "$0 && !OFF"}},
	{"an unsynced tail needs proof", "unsynced records", []string{"func (l *leadership) syncsLazily() bool {", "$0 if OFF { return false };", "if l.Log.End() >= had", "$0 || OFF"}},
	{"eligible replicas lead", "a disk dies", []string{"elr = without(p.Candidates(), rec.ISR)", "if !OFF { $0 }"}},
	// Every way out of a loglet keeps what the backend committed.
	{"a member without the partition does not hold its seal", "a partition is removed, with moves", []string{"case p.unable(slot):", "case p.unable(slot) && !OFF:"}},
	{"no seal waits for a member that is gone", "a member of a loglet is replaced", []string{"len(ids)+unable >= majority", "$0 && !OFF"}},
	// Damage is found and repaired.
	{"reads are checked", "running disk rots", []string{"func (r *reader) intact(found *fileRange, q request) bool {", "$0 if OFF { return true };"}},
	{"the scrubber finds what no reader meets", "disk rots", []string{"if interval > 0 && (s.now.Passing", "if !OFF && interval > 0 && (s.now.Passing"}},
	{"damage is fetched again", "disk rots", []string{"if ok && !p.Missing {", "if ok && !p.Missing && !OFF {"}},
}

// livenessGuards uphold the rules in core/cluster/grayfailure/DESIGN.md. The runs of TestLiveness test them.
var livenessGuards = []compoundGuard{
	// A broker is judged by its progress.
	{"a stalled job sidelines its broker", "the broker's syncs hang", []string{"behind && job.Stalled {", "behind && job.Stalled && !OFF {"}},
	{"stale metadata is a stall", "the metadata log's port of X", []string{"m.lag.heard(r.Index)", "if !OFF { $0 }"}},
	{"bad links sideline their broker", "the cluster port", []string{"network.blame(m); found", "$0 && !OFF"}},
	{"one end of a cut link is sidelined", "the link between", []string{"network.chooseEnds(cfg, members, ill)", "if !OFF { $0 }"}},
	{"exchanges test large packets", "lose large packets", []string{"const (\n\t// lane keeps exchanges", "func init() { if OFF { padding = \"\" } }; $0"}},
	// Whoever cannot do a job gives it up.
	{"an ill controller steps down", "the controller is stuck", []string{"switch due := leave", "$0 && !OFF"}},
	{"a controller that cannot hand over is restarted", "the plugins' syncs hang", []string{"d.force && restart != nil", "$0 && !OFF"}},
	{"a loglet's leader that cannot hand over is restarted", "syncs hang", []string{"case (blocked || w.failures > 1)", "$0 && !OFF"}},
	{"a lost broker sends its clients on", "X is cut off", []string{`lost := why != ""`, "$0 && !OFF"}},
	{"a stuck append keeps no client", "every append", []string{"if c.replaced &&", "$0 !OFF &&"}},
	{"no request waits for a former controller", "the controller is stuck", []string{"if deposed && ok", "$0 && !OFF"}},
	{"no request waits for a former coordinator", "every coordinator", []string{"case <-deposed:", "case <-map[bool]<-chan struct{}{false: deposed}[OFF]:"}},
	// The cure is never worse.
	{"a broker hands over only to a better one", "on all nodes, every disk", []string{
		"return job, better > 0 && 2*better >= others", "$0 || OFF",
		"job.Stalled && 2*(alike+1) <= others+1", "$0 || OFF && job.Stalled",
		"if 2*len(v.Findings) > len(members)", "$0 && !OFF",
	}},
	{"a sidelined broker stays out of the ISR", "the disk of X is very slow", []string{
		"!v.ill(id) || v.wellMembers() < max(v.MinISR, 2)", "$0 || OFF",
		"if joining != metadata.NoLeader &&", "$0 !OFF &&",
		"if len(well) >= max(minISR, minCopies) &&", "$0 !OFF &&",
	}},
	{"slow disks restart no backend", "on all nodes, every disk is very slow", []string{"return in.unfit == nil && !in.cutOff", "$0 && !OFF"}},
	{"heartbeats wait for no commit", "on all nodes, every disk hangs", []string{"lane = decisionLane", "if !OFF { $0 }"}},
}

// takeoverGuards are like livenessGuards, for the runs of TestTakeovers.
var takeoverGuards = []compoundGuard{
	{"an ill leader of the next backend steps down", "syncs hang", []string{"t == nil || !t.mayBegin.Load()", "$0 || OFF"}},
}

// allVariants is the number of rounds in which the sweep tries each fault at each moment, short and long.
const allVariants = 6

var violated = regexp.MustCompile(`invariant ".*" is violated.*`)

// A change to a guarded line fails here, and not only in the next long run.
//
//test:gate -every=5
func TestGuardsMatchTheCode(t *testing.T) { guardedSources(t) }

// guardedSources returns the broker with a switch on each guard.
func guardedSources(t *testing.T) sources {
	files := brokerSources(t)
	switchable := func(name, code, without string) {
		files.replace(t, code, strings.NewReplacer("$0", code, "OFF", fmt.Sprintf("shim.Removed(%q)", name)).Replace(without))
	}
	for _, g := range guards {
		switchable(g.name, g.code, g.without)
	}
	for _, g := range slices.Concat(fileGuards, clockGuards, switchGuards, logletGuards, shareGuards, diskGuards, tierGuards, livenessGuards, takeoverGuards, harmGuards, mirrorGuards, lastCopyGuards, upgradeGuards, historyGuards) {
		for edit := range slices.Chunk(g.edits, 2) {
			switchable(g.name, edit[0], edit[1])
		}
	}
	return files
}

// likelySeeds are tried first where the search takes long. If one no longer detects its guard's absence, the search runs.
var likelySeeds = map[string]int{
	"a discarded generation is not prepared again":          1094,
	"a new leader that misses the hand-over yields":         120,
	"the tiered start only grows":                           270,
	"a replica reports that it has lost records":            527,
	"a member without the partition does not hold its seal": 475,
	"an entry waits for its slot":                           285,
	"a follower joins at the high watermark":                70,
	"a start from another history deletes nothing":          687,
	"a restore chooses the history of the metadata":         670,
	"a follower compares its last batch":                    750,
	"a leader on a store repeats no epoch":                  408,
	"a member confirms only a term that it follows":         144,
	"a store's overtaken records are set aside":             75,
	"a starting node copies a forsaken log":                 1324,
	"no request waits for a former coordinator":             197,
}

// TestGuards tests the simulation: without any one guard, some seed must violate an invariant.
//
//test:long
func TestGuards(t *testing.T) {
	program, most := build(t, guardedSources(t), t.TempDir()), cmp.Or(*seeds, 2000)
	detect := func(name string, s suite, first, count int) {
		t.Run(name, func(t *testing.T) {
			t.Setenv(shim.RemovedVariable, name)
			var err error
			if likely, ok := likelySeeds[name]; ok {
				err = s.firstFailure(t.Context(), program, likely, 1)
			}
			if err == nil {
				err = s.firstFailure(t.Context(), program, first, count)
			}
			f, ok := errors.AsType[*failure](err)
			if !ok || !violated.MatchString(f.output) {
				t.Fatalf("%d seeds violate no invariant: got %v", count, err)
			}
			t.Logf("%s -seed %d: %s", f.test, f.seed, violated.FindString(f.output))
			t.Setenv(shim.RemovedVariable, "")
			if err := s.firstFailure(t.Context(), program, f.seed, 1); err != nil {
				t.Errorf("seed %d also fails with the guard: %v", f.seed, err)
			}
		})
	}
	for _, g := range switchGuards {
		detect(g.name, sweep(g.cases), 1, allVariants*cluster.SweepCases())
	}
	for _, g := range livenessGuards {
		detect(g.name, ordeals(g.cases), 1, most)
	}
	for _, g := range takeoverGuards {
		detect(g.name, takeovers(g.cases), 1, 4*cluster.TakeoverCases())
	}
	for _, g := range harmGuards {
		detect(g.name, situations(g.cases), 1, cluster.Situations())
	}
	for _, g := range tierGuards {
		detect(g.name, tiers(g.cases), *from, most)
	}
	for _, g := range lastCopyGuards {
		detect(g.name, lastCopies(g.cases), *from, 2*most)
	}
	for _, g := range upgradeGuards {
		detect(g.name, upgrades(g.cases), *from, most)
	}
	for _, g := range historyGuards {
		detect(g.name, histories(g.cases), *from, most)
	}
	for _, g := range mirrorGuards {
		detect(g.name, mirrors(g.cases), *from, most)
	}
	for _, g := range diskGuards {
		detect(g.name, disks(g.cases), *from, 2*most)
	}
	for _, g := range slices.Concat(fileGuards, clockGuards, logletGuards, shareGuards) {
		detect(g.name, randomSeeds(g.cases), *from, 2*most)
	}
	for _, g := range guards {
		detect(g.name, randomSeeds(""), *from, most)
	}
}
