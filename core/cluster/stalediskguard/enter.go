package stalediskguard

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/google/uuid"

	"github.com/quorate/quorate/core/cluster/membership"
	"github.com/quorate/quorate/core/humanize"
	"github.com/quorate/quorate/core/sleep"
	"github.com/quorate/quorate/core/storage/disk"
)

const (
	// The reason for waiting is first logged after quietTime, and then every logInterval.
	quietTime   = time.Second
	logInterval = 10 * time.Second
)

// Enter finds a data directory's place in the cluster. An empty directory founds a cluster or joins one. Any other resumes
// with its replica, or rejoins with a new replica if the old one cannot be trusted. Enter blocks until it has decided or ctx
// ends, and answers peers on the cluster listener meanwhile.
//
// If it succeeds, the caller must start what dir has recorded, and close the Keeper.
func Enter(ctx context.Context, cfg Config, dir Directory, local Local, log *slog.Logger) (*Keeper, error) {
	if cfg.FS == nil {
		cfg.FS = disk.OS{}
	}
	own := log.With("component", "identity")
	f, err := openFile(cfg.FS, cfg.DataDir)
	if errors.Is(err, errDamaged) {
		own.Warn("ignoring a damaged file", "error", err)
	} else if err != nil {
		return nil, err
	}
	if f.primaryErr != nil {
		own.Warn("using the spare copy of the identity file", "error", f.primaryErr)
	}
	if err := f.syncDir(); err != nil { // a node must be able to start on a full disk
		own.Warn("cannot sync the data directory; after a power cut, it may be taken for an old copy", "error", err)
	}
	if err := reconcileFile(f, cfg, local); err != nil {
		return nil, err
	}
	if local.Replica != 0 && f.saved.Load().Directory == uuid.Nil { // save the new id before a peer can remember it
		if err := f.save(ctx); err != nil {
			return nil, err
		}
	}
	if local.Fault == nil && !local.Observer {
		local.Fault = olderLog(f.get(), cfg.DataDir, local.LogPosition)
	}
	repeatsJoin := local.Joining && !f.get().hasApplied()
	if repeatsJoin && cfg.Role == membership.Observer {
		local.Fault = errors.New("this node began to join as a voter, and consensus/role is now observer")
	}
	var leftBehind []string
	local.Addresses, leftBehind = f.get().splitLeftBehind(local.Addresses)
	k := newKeeper(cfg, f, local, own)
	k.repeatsJoin, k.lastRun.epoch = repeatsJoin, f.get().Position.Epoch
	st := &startup{helloHandler: k.handler, greeter: k.greeter, dir: dir, local: local, leftBehind: leftBehind, repeatsJoin: repeatsJoin, joinLog: log, begun: time.Now()}
	st.abandonFormer(f.get().movedFrom(cfg, local)) // before a hello can name the former addresses
	if cfg.ListenEarly != nil {
		if k.early, err = cfg.ListenEarly(ctx, k.Calls()); err != nil {
			k.greeter.close(ctx)
			return nil, err
		}
	}
	if err := st.run(ctx); err != nil {
		k.Close(ctx)
		return nil, err
	}
	k.lastRun.address = st.former[cfg.BrokerID]
	return k, nil
}

// reconcileFile updates the identity file to match the rest of the directory, which commands may change while the node is stopped.
func reconcileFile(f *file, cfg Config, local Local) error {
	switch s := f.get(); {
	case s.Replica == 0 || local.Replica == 0:
	case s.Node != cfg.BrokerID:
		return refusal("%s belongs to node %d, but node/id is %d: give each node its own data directory", f.path, s.Node, cfg.BrokerID)
	case s.Incarnation != "" && local.Incarnation == "" && !local.Observer:
		return refusal("meta.properties in %s lacks the line quorate.incarnation=%s: add that line", cfg.DataDir, s.Incarnation)
	}
	f.update(func(s *state) {
		if s.Directory == uuid.Nil || s.Node != cfg.BrokerID || s.Replica != 0 && local.Replica == 0 {
			*s = state{Version: fileVersion, Node: cfg.BrokerID, Directory: uuid.New()}
		}
		if local.Replica != 0 {
			s.setReplica(local.Replica)
			s.setIncarnation(local.Incarnation)
		}
		if s.StoredBy != local.Backend {
			s.StoredBy, s.LogPosition = "", 0
		}
	})
	return nil
}

// startup is the state of one call of Enter.
type startup struct {
	*helloHandler
	greeter          *greeter
	dir              Directory
	local            Local
	former           map[int32]string // the nodes' addresses before the move; nil unless this node has moved
	lastAddressKnown bool             // the address at which the node last ran is known
	joinLog          *slog.Logger

	leftBehind  []string // see splitLeftBehind
	repeatsJoin bool     // as in Keeper

	begun, logged time.Time
	waitingSince  map[time.Duration]time.Time // when each timedWaitError first occurred, by its limit
}

func (st *startup) run(ctx context.Context) (err error) {
	listed := slices.Contains(membership.Founders(st.cfg.Peers), st.cfg.BrokerID)
	switch {
	case st.local.Replica != 0:
		if err = st.ruleOutOriginal(ctx); err == nil {
			err = st.resume(ctx)
		}
		if err == nil && !st.lastAddressKnown && st.former == nil { // a broker can answer now, and no peer has heard of a new run yet
			err = st.ruleOutOriginal(ctx)
		}
	case st.cfg.founders() != nil:
		if err = st.found(ctx); err == nil {
			err = st.resume(ctx)
		}
	case listed && !st.cfg.Join:
		err = refusal("consensus/role is observer, but nodes %v of cluster/peers found the cluster as voters: leave node %d out of the others' cluster/peers, and give it cluster/join: true",
			membership.Founders(st.cfg.Peers), st.cfg.BrokerID)
	default:
		err = st.join(ctx, nil)
	}
	if err != nil {
		return err
	}
	st.running.Store(true)
	st.file.update(func(s *state) { s.History = s.History.started(randomID(), s.Position.Index) })
	st.save(ctx)
	st.greeter.setPeers(ctx, st.targets())
	st.greeter.announce(ctx, st.cfg.Patience)
	return st.stranded() // the last check before the backend can change the log
}

// await calls decide after each change, until it returns nil or a refusal.
func (st *startup) await(ctx context.Context, decide func(situation) error) error {
	st.waitingSince = map[time.Duration]time.Time{}
	for st.greeter.greetAll(); ctx.Err() == nil; {
		_, changed := st.changed.Get()
		st.greeter.setPeers(ctx, st.startupTargets())
		replies := st.greeter.replies() // read first, so that the hello and the halt reason reflect them
		if err := st.haltReason(); err != nil {
			return err
		}
		s := situation{self: st.helloFor(0), replies: replies, waits: st.cfg.waits()}
		if err := s.checkReleases(); err != nil {
			return err
		}
		err := decide(s)
		if err == nil || errors.Is(err, ErrRefused) {
			return err
		}
		st.report(err)
		sleep.OrSignal(ctx, st.cfg.Patience/10, changed)
	}
	return ctx.Err()
}

// report publishes the reason for waiting, and logs it periodically.
func (st *startup) report(reason error) {
	st.waiting(reason)
	if time.Since(st.begun) > quietTime && time.Since(st.logged) > logInterval {
		st.logged = time.Now()
		st.log.Warn("waiting for other nodes before starting", "reason", reason)
	}
}

func (st *startup) waiting(reason error) {
	if st.cfg.Waiting != nil {
		st.cfg.Waiting(reason)
	}
}

// unlessExpired returns reason, or nil if reason is a timedWaitError whose limit has passed.
func (st *startup) unlessExpired(reason error) error {
	p, ok := errors.AsType[timedWaitError](reason)
	if !ok {
		clear(st.waitingSince)
		return reason
	}
	if st.waitingSince[p.limit].IsZero() {
		st.waitingSince[p.limit] = time.Now()
	}
	if time.Since(st.waitingSince[p.limit]) < p.limit {
		return reason
	}
	return nil
}

// startupTargets returns the nodes to greet during startup. The members on file may have been replaced, so it adds those that
// have greeted this node and those that peers name.
func (st *startup) startupTargets() []int32 {
	nodes := slices.AppendSeq(st.targets(), maps.Keys(st.local.Addresses))
	for node, peer := range st.addresses.allHeard() {
		if peer.member && (peer.led || st.local.Replica == 0) {
			nodes = append(nodes, node)
		}
	}
	for _, r := range st.greeter.replies() {
		if r.state == current || mayFollow(r.sent, r.hello) {
			for _, m := range r.hello.Members {
				nodes = append(nodes, m.Node)
			}
		}
	}
	if st.local.Observer && time.Since(st.begun) > st.cfg.waits().knownMembers {
		nodes = slices.AppendSeq(nodes, maps.Keys(st.cfg.Peers))
	}
	slices.Sort(nodes)
	return slices.Compact(nodes)
}

// resume waits until the directory's replica may start, or replaces it.
func (st *startup) resume(ctx context.Context) error {
	err := st.await(ctx, func(s situation) error {
		switch elsewhere := s.liveElsewhere(); {
		case s.self.Retired:
			return nil
		case elsewhere != "":
			live := timedWaitError{fmt.Errorf("the cluster has node %d running at %s", s.self.Node, elsewhere), s.waits.fencing}
			return cmp.Or(st.unlessExpired(live), originalRuns(s.self.Node, elsewhere))
		case !s.self.Observer:
			st.inMinority.Store(!s.hasMajority() && !s.any(inWorkingCluster))
			return st.unlessExpired(s.mayResume())
		}
		incarnation, err := s.mayObserve()
		if err == nil {
			st.file.update(func(s *state) { s.setIncarnation(incarnation) })
		}
		return err
	})
	switch retired := st.file.get().Retired; {
	case err != nil:
		return err
	case retired != "":
		return st.join(ctx, errors.New(retired))
	case st.local.Fault != nil && st.hasNoOtherVoter():
		return refusal("%w", st.local.Fault)
	case st.local.Fault != nil:
		return st.join(ctx, st.local.Fault)
	}
	return nil
}

// found gives an empty founder its replica.
func (st *startup) found(ctx context.Context) error {
	chosen, err := st.awaitBootstrapRecord(ctx)
	if err != nil {
		return err
	}
	if chosen.FounderDirs[st.cfg.BrokerID] != st.file.get().Directory {
		if err := st.claim(ctx, chosen); err != nil {
			return err
		}
	}
	o := st.originOf(chosen)
	st.file.update(func(s *state) { s.origin, s.FounderDirs = o, chosen.FounderDirs })
	if err := st.file.save(ctx); err != nil {
		return err
	}
	if err := st.dir.Found(o.Incarnation); err != nil {
		return err
	}
	st.file.update(func(s *state) { s.setReplica(uint64(s.Node)) })
	st.log.Info("this node is a founder of the cluster", "founding", o.Founding, "directory", st.file.get().Directory.String())
	return nil
}

// originOf returns the origin of a new cluster. A configured incarnation takes precedence over the record's.
func (st *startup) originOf(record bootstrapRecord) origin {
	return origin{Incarnation: cmp.Or(st.local.Incarnation, record.Founding), Founding: record.Founding}
}

func (st *startup) awaitBootstrapRecord(ctx context.Context) (chosen bootstrapRecord, err error) {
	own := st.file.get()
	p := &proposer{founders: st.cfg.founders(), ask: st.askFounder}
	switch {
	case own.FounderDirs != nil: // an earlier start was interrupted
		return bootstrapRecord{own.Founding, own.FounderDirs}, nil
	case len(p.founders) == 1 && st.cfg.foundingForbidden() == nil:
		return bootstrapRecord{newFounding(), founderDirs{own.Node: own.Directory}}, nil
	}
	err = st.await(ctx, func(s situation) (err error) {
		if s.any(hasCluster) {
			st.file.update(func(s *state) { s.SawCluster = true })
			chosen, err = s.findBootstrapRecord()
			return err
		}
		if err := st.cfg.foundingForbidden(); err != nil {
			return err
		}
		present, err := s.mayFound(own.SawCluster || st.cfg.Founded != nil)
		if err = st.unlessExpired(err); err == nil {
			chosen, err = p.propose(ctx, present)
		}
		return err
	})
	return chosen, err
}

func (st *startup) askFounder(ctx context.Context, node int32, p proposal) (v vote, err error) {
	if node == st.cfg.BrokerID {
		return st.vote(ctx, p)
	}
	err = st.greeter.call(ctx, node, foundCall, p, &v)
	return v, err
}

// claim obtains the replica of a founder that was absent at the founding. The metadata log records that this directory holds
// it.
func (st *startup) claim(ctx context.Context, record bootstrapRecord) error {
	if holder, founder := record.FounderDirs[st.cfg.BrokerID]; !founder || holder != uuid.Nil {
		return replicaTaken(st.helloFor(0))
	}
	if err := st.file.save(ctx); err != nil {
		return err
	}
	self := st.applicant()
	self.Interbroker.ClientID = st.originOf(record).clientID()
	err := membership.Claim(ctx, self, st.joinLog)
	if errors.Is(err, membership.ErrReplicaTaken) {
		return replicaTaken(st.helloFor(0))
	}
	return err
}

func (st *startup) applicant() membership.Node {
	self := st.cfg.Node
	self.Directory, self.Check = [16]byte(st.file.get().Directory), st.dir.CanRun
	self.Interbroker = st.addresses.restrict(self.Interbroker)
	return self
}

// join obtains a new replica id for the directory. fault is why the current replica is unusable, or nil if there is no
// replica. The logs stay in place until the cluster has admitted the node, so that they can still be recovered if no
// majority is left.
func (st *startup) join(ctx context.Context, fault error) error {
	if fault != nil && st.cfg.CanRejoin != nil { // the admission removes the present replica
		if err := st.cfg.CanRejoin(); err != nil {
			return refusal("this node must rejoin the cluster (%w), but cannot: %w", fault, err)
		}
	}
	if err := st.file.save(ctx); err != nil {
		return err
	}
	self := st.applicant()
	ctx, giveUp := context.WithCancelCause(ctx)
	defer giveUp(nil)
	if fault != nil {
		st.log.Warn("this node's replica of the metadata log cannot be used; rejoining with a new one, and keeping the partitions", "reason", fault, "advice", rejoinAdvice)
		self.Interbroker.ClientID, self.Elsewhere = st.file.get().clientID(), st.greeter.known
		if !st.repeatsJoin && !st.cfg.TakeOver {
			if err := st.awaitOwnAddress(ctx); err != nil {
				return err
			}
			self.CheckAddress = st.checkRegisteredAddress
		}
		self.Waiting = func(reason error) {
			st.waiting(fmt.Errorf("%w; %s: %w", fault, rejoinAdvice, reason))
			if errors.Is(fault, ErrLogUnreadable) && time.Since(st.begun) > st.cfg.waits().rejoin {
				giveUp(&RestartError{Reason: fault})
			}
		}
	}
	admission, err := membership.Join(ctx, self, st.joinLog)
	if again, ok := errors.AsType[*RestartError](context.Cause(ctx)); ok && err != nil {
		return again
	}
	if err != nil {
		return cmp.Or(ctx.Err(), refusal("%w", err))
	}
	if err := st.dir.Join(admission); err != nil {
		return err
	}
	st.observer.Store(admission.Observer)
	st.file.update(func(s *state) {
		s.setIncarnation(admission.Generation.Incarnation)
		s.setReplica(admission.Replica)
	})
	st.faulty.Store(false)
	return nil
}

const rejoinAdvice = "rejoining needs a majority of the voters without this node; if there is none, waiting will not help: " + humanize.RestoreAdvice
