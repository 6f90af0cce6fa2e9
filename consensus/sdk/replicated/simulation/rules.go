package simulation

import (
	"fmt"
	"regexp"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/quorate/quorate/consensus/sdk/replicated"
)

// rule is a rule of docs/plugins/contract.md, or a part of one.
type rule struct{ id, words string }

var (
	ruleTermGrows   = rule{"T1", "The term never decreases on a replica, even across restarts."}
	ruleOneLeader   = rule{"T2", "At most one replica leads in a term."}
	ruleElected     = rule{"T2", "A replica leads only once it has the votes of a quorum."}
	ruleLeadOnce    = rule{"T3", "A replica does not lead a term twice, nor the term in which it was started."}
	ruleResign      = rule{"T5", "A leader that cannot reach a quorum stops leading within two election timeouts."}
	ruleProgress    = rule{"T6", "Once faults end, a leader becomes ready, commits and answers reads, and every member follows it."}
	ruleSlowDisk    = rule{"T7", "A disk whose syncs take less than an election timeout does not cost a leader its term."}
	ruleOutcome     = rule{"P3", "COMMITTED means that the proposal has its final index."}
	ruleOnce        = rule{"P4", "A proposal is committed at most once."}
	ruleDelivered   = rule{"D1", "A replica commits only entries that it has, and delivers them only from its disk."}
	ruleDense       = rule{"D2", "Indexes are dense, and terms never decrease from one entry to the next."}
	ruleAgreement   = rule{"D3", "A committed index has the same entry on every replica, permanently."}
	ruleComplete    = rule{"D3", "A committed entry is permanent, so a new leader must have it."}
	ruleDurable     = rule{"S1", "An entry is committed only once it is on the disks of a quorum, and it stays there."}
	ruleRead        = rule{"R1", "A read sees every write that completed before it began."}
	ruleCrash       = rule{"L8", "A replica does not end with a bug."}
	ruleBounded     = rule{"L9", "The work and memory of a replica stay bounded."}
	ruleUndisturbed = rule{"V4", "A follower that is cut off does not cost a working leader its term, not even when it returns."}
	ruleTransfer    = rule{"LEADER_TRANSFER", "A leader that is asked to hand over makes its successor the leader."}
)

// failure is a broken rule.
type failure struct {
	rule  rule
	at    time.Duration
	index uint64 // the entry that matters, or 0
	what  string
	stack string // of a panic
}

// refusal matches the panics with which the SDK refuses a call.
var refusal = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^rule (\w+): (\D*(\d+)?.*)`) })

// panicked turns a panic into a failure. It must be called while the panic's stack exists.
func (w *world) panicked(p any) {
	reported, isReported := p.(*replicated.Failure)
	if isReported && reported.Lost {
		w.subject.lost = true
	}
	if w.failure != nil {
		return
	}
	if isReported {
		w.fail(ruleCrash, 0, "On replica %d, %s.", w.running, reported.Problem)
		w.failure.stack = reported.Detail
	} else {
		w.fail(ruleCrash, 0, "Replica %d panics: %v.", w.running, p)
		w.failure.stack = callers()
	}
	m := refusal().FindStringSubmatch(fmt.Sprint(p))
	for _, r := range []rule{ruleTermGrows, ruleLeadOnce, ruleDelivered, ruleDense, ruleAgreement, ruleRead, ruleBounded} {
		if m == nil || m[1] != r.id {
			continue
		}
		w.failure.rule, w.failure.what = r, fmt.Sprintf("On replica %d, %s.", w.running, m[2])
		if index, err := strconv.ParseUint(m[3], 10, 64); err == nil && r.id[0] == 'D' {
			w.failure.index = index
		}
	}
}

// callers returns the frames between a panic and the simulator, which include the algorithm's.
func callers() string {
	var b strings.Builder
	pcs := make([]uintptr, 32)
	frames := runtime.CallersFrames(pcs[:runtime.Callers(4, pcs)]) // from the caller of the deferred function
	for more := true; more; {
		var f runtime.Frame
		if f, more = frames.Next(); strings.Contains(f.Function, "/simulation.(*replica).") && b.Len() > 0 {
			break
		}
		if !strings.HasPrefix(f.Function, "runtime.") {
			fmt.Fprintf(&b, "%s:%d\n", f.File, f.Line)
		}
	}
	return b.String()
}
