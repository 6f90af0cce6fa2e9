package conformance

import (
	"context"
	"crypto/elliptic"
	"encoding/json"
	"os"
	"regexp"
	"strings"
	"syscall"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/consensuspb"
	"github.com/quorate/quorate/consensus/host"
	"github.com/quorate/quorate/consensus/internal/secretoptions"
)

var lifecycleCases = []Case{
	{Number: 1, Name: "describe and validate have no effects", Level: 1, Nodes: 1, Rules: []string{"L1", "P7"}, run: describe},
	{Number: 2, Name: "handshake, signals and exit codes", Level: 1, Nodes: 1, Rules: []string{"L5", "L6", "L7", "L8"}, Process: true, run: handshake},
	{Number: 23, Name: "the host dies", Level: 1, Nodes: 1, Rules: []string{"L4", "S1"}, Process: true, run: hostDies},
	{Number: 24, Name: "a directory is locked, and belongs to somebody", Level: 1, Nodes: 1, Rules: []string{"L2", "L8"}, Process: true, run: foreignData},
	{Number: 24, Name: "open modes", Level: 1, Nodes: 1, Rules: []string{"L2"}, run: openModes},
	{Number: 17, Name: "health answers", Level: 1, Nodes: 1, Rules: []string{"L3"}, run: health},
}

func describe(l *lab) {
	d := l.described
	if d.Backend == "" || d.Limits.MaxGroups < 1 || d.Limits.MaxMembers < 1 || d.Limits.MaxInflightProposals < 1 {
		l.checks.breaks("L1", "an incomplete description: %+v", d)
	}
	if d.Limits.MaxProposalBytes < 1<<20 {
		l.checks.breaks("P7", "proposals of 1 MiB must be accepted, but the limit is %d", d.Limits.MaxProposalBytes)
	}
	if len(d.ConfigSchema) > 0 && !json.Valid(d.ConfigSchema) {
		l.checks.breaks("L1", "the schema of the options is not JSON: %s", d.ConfigSchema)
	}
	if len(l.opts.Backend) > 0 {
		validates(l, string(l.opts.Backend)) // some options may have no default
	} else {
		validates(l, "", "{}")
	}
	problems, err := validate(l, `{"no_such_option": 1, "nor_this": true}`)
	if err != nil {
		l.checks.breaks("L1", "validate: %v", err)
	}
	for _, key := range []string{"no_such_option", "nor_this"} {
		found := false
		for _, p := range problems {
			found = found || strings.Contains(p.Path+p.Message, key)
		}
		if !found {
			l.checks.breaks("L1", "option %q is not reported as unknown: %+v", key, problems)
		}
	}
	if problems, err := validate(l, `[`); err != nil || len(problems) == 0 {
		l.checks.breaks("L1", "options that are not JSON are accepted: %v", err)
	}
	again, err := l.cluster.front.Describe(l.ctx)
	if err != nil || again.Backend != d.Backend || again.Version != d.Version {
		l.checks.breaks("L1", "described as %s %s, and then as %s %s: %v", d.Backend, d.Version, again.Backend, again.Version, err)
	}
}

func validate(l *lab, options string) ([]consensus.Diagnostic, error) {
	problems, err := l.cluster.front.Validate(l.ctx, json.RawMessage(options))
	l.cluster.nodes[0].noteLaunch(err)
	if l.cluster.exits.any() {
		l.abandon() // the crash is the finding
	}
	return problems, err
}

func validates(l *lab, options ...string) {
	for _, o := range options {
		problems, err := validate(l, o)
		o = secretoptions.Parse(l.described.ConfigSchema).MaskJSON(o)
		if err != nil {
			l.checks.breaks("L1", "validate options %q: %v", o, err)
		}
		for _, p := range problems {
			if !p.Warning {
				l.checks.breaks("L1", "the options %q are refused: %s %s; give valid ones with --options", o, p.Path, p.Message)
			}
		}
	}
}

// handshakeLine is what a plugin prints first: core protocol, contract, socket, gRPC, certificate.
var handshakeLine = regexp.MustCompile(`^1\|1\|unix\|[^|]+\|grpc\|[^|]+$`)

func handshake(l *lab) {
	refusedByHand(l)
	checkHandshake(l)
	n := l.cluster.nodes[0]
	n.start(consensus.OpenBootstrap)
	l.load.commit(10, 1)
	for _, sig := range []syscall.Signal{syscall.SIGTERM, syscall.SIGINT} {
		n.signal(sig)
	}
	l.load.commit(10, 1)
	l.load.converge()
	n.shutDown() // violates L6 unless it exits with 0
	n.lives++
	launch := n.launch(consensus.OpenRecover)
	launch.Start.Options = json.RawMessage(`{"no_such_option": 1}`)
	if r, err := n.startReplica(l.ctx, launch); err == nil {
		r.Kill()
		l.checks.breaks("L8", "a start with an unknown option succeeds")
	} else if code := exitCodeOf(err); code != consensus.ExitConfig {
		l.checks.breaks("L8", "starting with an unknown option exits with %d, want %d: %v", code, consensus.ExitConfig, err)
	}
}

// refusedByHand starts the plugin without the cookie. It must identify itself and exit.
func refusedByHand(l *lab) {
	run := byHand(l, false)
	if run.state == nil {
		l.checks.breaks("L7", "started by hand, without the cookie, it does not exit")
	} else if run.state.Success() {
		l.checks.breaks("L8", "started by hand, without the cookie, it exits with 0")
	}
	if run.stdout != "" {
		l.checks.breaks("L7", "started by hand it prints %.100q on stdout", run.stdout)
	}
}

// checkHandshake starts the plugin as a host does, reads its stdout, and then simulates the host's death.
func checkHandshake(l *lab) {
	sockets, err := host.SocketDir("q") // the cluster's directory may be too deep for a socket
	l.must(err)
	defer os.RemoveAll(sockets)
	id, err := host.NewIdentity(elliptic.P521())
	l.must(err)
	run := byHand(l, true, append(host.Greeting(sockets), "PLUGIN_CLIENT_CERT="+string(id.PEM))...)
	ending := "signal: killed"
	if run.state != nil {
		ending = run.state.String()
	}
	line, rest, complete := strings.Cut(run.stdout, "\n")
	switch {
	case !complete:
		l.checks.breaks("L7", "it ended without a line on stdout (%s)%s", ending, stderrSuffix(run.stderr))
		return
	case !handshakeLine.MatchString(line):
		l.checks.breaks("L7", "the first line on stdout is %q, want 1|1|unix|SOCKET|grpc|CERTIFICATE%s", line+"\n", stderrSuffix(run.stderr))
	}
	if rest != "" {
		l.checks.breaks("L7", "after the handshake there is %.100q on stdout", rest)
	}
	if run.state.ExitCode() != consensus.ExitOK {
		l.checks.breaks("L4", "without a host the plugin ends with %s, want exit code 0%s", ending, stderrSuffix(run.stderr))
	}
}

// stderrSuffix returns the last line of a plugin's stderr, for appending to a message.
func stderrSuffix(stderr string) string {
	text := strings.TrimSpace(stderr)
	if text == "" {
		return "; it wrote nothing to stderr"
	}
	return "; it wrote to stderr: " + text[strings.LastIndexByte(text, '\n')+1:]
}

func hostDies(l *lab) {
	n := l.cluster.nodes[0]
	for _, way := range []struct {
		name  string
		lease time.Duration
		die   func(Process)
	}{
		{"has closed its pipe", 0, Process.HangUp},
		{"with a lease of 1 s has fallen silent", time.Second, func(Process) {}},
	} {
		l.cluster.lease = way.lease
		l.inTime(timeLimit{"L4", "exiting after a host " + way.name, way.lease + time.Second}, func() lap { return loseHost(l, n, way.name, way.die) })
	}
	l.cluster.lease = 0
	n.start(consensus.OpenRecover) // the lock is free again
	l.load.commit(1, 1)
	l.load.converge()
}

// loseHost starts n, and returns how long it takes to exit once its host has died.
func loseHost(l *lab, n *node, how string, die func(Process)) lap {
	mode := consensus.OpenBootstrap
	if n.lives > 0 {
		mode = consensus.OpenRecover
	}
	n.start(mode)
	defer n.kill()
	l.load.commit(10, 1)
	p := n.process()
	n.ending.Store(true)
	n.stop() // which also stops all calls from the host
	n.running.Wait()
	die(p)
	exit := measure(func() { l.within(l.opts.Patience, func() bool { return hasExited(p) }) })
	if !hasExited(p) {
		l.giveUp("L4", "a host %s, but the plugin is still running %s later", how, l.opts.Patience)
	}
	if code := p.ExitCode(); code != consensus.ExitOK {
		l.checks.breaks("L4", "a host %s, and the plugin exits with %d", how, code)
	}
	return exit
}

// lockWait is how long rule L2 lets a process wait for the lock of its directory.
const lockWait = 10 * time.Second

func foreignData(l *lab) {
	n := l.cluster.nodes[0]
	startUp := measure(func() { n.start(consensus.OpenBootstrap) })
	l.load.commit(5, 1)
	second := n.launch(consensus.OpenRecover)
	second.RunDir += "-second"
	second.Start.Peer = consensus.PeerEndpoint{Listen: "127.0.0.1:0"}
	l.inTime(timeLimit{"L2", "waiting for a lock", lockWait}, func() lap {
		refusal := measure(func() { wantStartRefused(l, "a second process on the directory", second, consensus.ExitLocked) })
		refusal.took = max(0, refusal.took-startUp.took) // the limit begins with Start, and not with the process
		return refusal
	})
	l.load.commit(5, 1)
	n.shutDown()
	other := n.launch(consensus.OpenRecover)
	other.Start.ClusterID = "somebody-elses"
	wantStartRefused(l, "data of another cluster", other, consensus.ExitConfig)
	other = n.launch(consensus.OpenRecover)
	other.Start.ReplicaID = 77
	wantStartRefused(l, "data of another replica", other, consensus.ExitConfig)
	n.start(consensus.OpenRecover)
	l.load.commit(5, 1)
	l.load.converge()
}

func wantStartRefused(l *lab, what string, launch Launch, want int) {
	ctx, cancel := context.WithTimeout(l.ctx, 2*l.opts.Patience)
	defer cancel()
	r, err := l.cluster.nodes[0].startReplica(ctx, launch)
	if err == nil {
		r.Kill()
		l.checks.breaks("L2", "%s was accepted", what)
		return
	}
	if code := exitCodeOf(err); code != want {
		l.checks.breaks("L8", "%s: exit code %d, want %d: %v", what, code, want, err)
	}
}

func openModes(l *lab) {
	n := l.cluster.nodes[0]
	if err := n.tryStart(consensus.OpenRecover); err == nil {
		l.giveUp("L2", "recovery succeeded although there was no data")
	}
	n.start(consensus.OpenBootstrap)
	l.load.commit(3, 1)
	n.shutDown()
	n.start(consensus.OpenBootstrap) // this mode also recovers existing data
	l.load.commit(3, 1)
	l.load.converge()
}

// health expects health checks to be answered under load.
func health(l *lab) {
	l.cluster.startAll(consensus.OpenBootstrap)
	l.cluster.leader()
	stop := l.load.start(64)
	defer stop()
	n := l.cluster.nodes[0]
	for range l.scale(10, 40, 200) {
		l.pause(20 * time.Millisecond)
		if !healthy(l, n) {
			return
		}
	}
}

// answerWithin is the time limit for a status, and for the age of the loop, with room for a very busy machine.
const answerWithin = 5 * time.Second

// healthy checks a replica's health once.
func healthy(l *lab, n *node) bool {
	ctx, cancel := context.WithTimeout(l.ctx, answerWithin)
	defer cancel()
	s, err := n.client().Status(ctx, consensus.Metadata)
	if err != nil || s.LastIndex < s.CommitIndex || s.FirstIndex == 0 {
		l.checks.breaks("L3", "status %+v: %v", s, err)
		return false
	}
	l.inTime(timeLimit{"L3", "a health check", 100 * time.Millisecond}, func() lap {
		var h *consensuspb.HealthResponse
		check := measure(func() { h, err = n.health() })
		if err != nil {
			l.giveUp("L3", "a health check under load fails after %s: %v", check.took.Round(time.Millisecond), err)
		}
		if age := h.GetMaxLoopAgeMs(); age > uint64(answerWithin.Milliseconds()) && n.process() != nil {
			l.giveUp("L3", "health check under load: the backend's loop last ran %d ms ago", age)
		}
		return check
	})
	return true
}
