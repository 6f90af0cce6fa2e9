package conformance

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/host"
)

// crashGrace is how long a case keeps waiting beside a crashed replica. Its peers may yet show which rule was broken.
const crashGrace = 2 * time.Second

// exits records the processes of one case that ended by themselves. They fail it, and are the likely cause of its other findings.
type exits struct {
	mu       sync.Mutex
	seen     map[int]time.Time // process id to when it was first found dead
	findings []Finding
	crashed  bool // only a bug explains one of them
}

// note records that p has exited, and returns how long that has been known.
func (e *exits) note(replica uint64, p Process) time.Duration {
	return e.add("L8", replica, p.PID(), p.ExitCode(), whyItEnded(p.LastWords()))
}

func (e *exits) add(rule string, replica uint64, pid, code int, why string) time.Duration {
	e.mu.Lock()
	defer e.mu.Unlock()
	if since, ok := e.seen[pid]; ok {
		return time.Since(since)
	}
	if e.seen == nil {
		e.seen = map[int]time.Time{}
	}
	e.seen[pid], e.crashed = time.Now(), e.crashed || isCrash(code)
	if len(e.findings) < maxFindings {
		e.findings = append(e.findings, Finding{Rule: rule, What: fmt.Sprintf("replica %d %s: %s", replica, howItEnded(code), why)})
	}
	return 0
}

func (e *exits) anyCrash() bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.crashed
}

// quotes reports whether a finding already shows text.
func (e *exits) quotes(text string) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return slices.ContainsFunc(e.findings, func(f Finding) bool { return strings.HasSuffix(f.What, text) })
}

func (e *exits) any() bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return len(e.findings) > 0
}

// explain puts the exits in front of the other findings of c.
func (e *exits) explain(c Case, others []Finding) []Finding {
	e.mu.Lock()
	defer e.mu.Unlock()
	var all []Finding
	for _, f := range e.findings {
		all = append(all, c.charge(f))
	}
	return append(all, others...)
}

// isCrash reports whether only a bug explains an exit code (L8).
func isCrash(code int) bool {
	return !slices.Contains([]int{consensus.ExitOK, consensus.ExitStorage, consensus.ExitLocked, consensus.ExitConfig}, code)
}

func hasCrashed(p Process) bool { return hasExited(p) && isCrash(p.ExitCode()) }

// crashedFirst reports whether a process that the kit has ended crashed before that. A signal may be the kit's own.
func crashedFirst(r Replica) bool {
	p, ok := r.(Process)
	return ok && hasCrashed(p) && p.ExitCode() >= 0
}

func howItEnded(code int) string {
	if code >= 0 {
		return fmt.Sprintf("exited with code %d", code)
	}
	return "was killed by a signal"
}

// whyItEnded picks those of a process's last words that are most likely to say why it exited.
func whyItEnded(words []string) string {
	why := "it logged no error"
	for _, item := range words {
		line, _, long := strings.Cut(item, "\n")
		switch level, rest, _ := strings.Cut(line, " "); {
		case level == "ERROR":
			why = rest // the report has any further lines among the last words
		case level == "WARN" || level == "INFO" || level == "DEBUG":
		case long || level == "panic:":
			return item
		default:
			why = line
		}
	}
	return why
}

// noteLaunch keeps the last words of a process whose launch has returned err, and records its crash.
func (n *node) noteLaunch(err error) {
	exit, ok := errors.AsType[*host.ExitError](err)
	if !ok {
		return
	}
	n.said(exit.LastWords)
	if exit.Exited != nil && isCrash(exit.Exited.ExitCode()) {
		n.cluster.exits.add(startRule, n.id, exit.Exited.Pid(), exit.Exited.ExitCode(), cmp.Or(exit.Traceback, whyItEnded(exit.LastWords)))
	}
}

// crash returns an error once a replica that should be running has been dead from a bug for grace. The case has then
// failed.
func (cl *cluster) crash(grace time.Duration) error {
	for _, n := range cl.allNodes() {
		n.mu.Lock()
		p, ok := n.replica.(Process)
		ending := n.ending
		n.mu.Unlock()
		if ok && !ending.Load() && hasCrashed(p) && cl.exits.note(n.id, p) >= grace {
			return fmt.Errorf("replica %d %s", n.id, howItEnded(p.ExitCode()))
		}
	}
	return nil
}

// exitLag bounds the time between the breaking of a process's connection and the news of its exit.
const exitLag = time.Second

// crashedDuring reports whether a failed call to c is explained by the crash of its process. The case has then failed.
func (n *node) crashedDuring(c consensus.Client, ending *atomic.Bool) bool {
	p, ok := c.(Process)
	if !ok {
		return false
	}
	select {
	case <-p.Exited():
	case <-time.After(exitLag):
	}
	if ending.Load() || !hasCrashed(p) {
		return false
	}
	n.cluster.exits.note(n.id, p)
	return true
}
