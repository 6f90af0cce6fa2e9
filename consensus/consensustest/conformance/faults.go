package conformance

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/quorate/quorate/consensus/sdk/faults"
)

// faultMissed begins the reason why a case was not run although the plugin supports fault injection.
const faultMissed = "the fault did not reach the plugin's storage"

// withFaults gives n a fault directory, effective from its next start.
func (n *node) withFaults() {
	n.faults = filepath.Join(n.cluster.dir, fmt.Sprintf("faults-%d", n.id))
	n.t.must(os.MkdirAll(n.faults, 0o700))
}

// fault injects a fault into one of n's storage operations, or clears it if what is empty.
func (n *node) fault(operation, what string) {
	n.t.note("each %s of replica %d now has this fault: %s", operation, n.id, cmp.Or(what, "none"))
	path := filepath.Join(n.faults, operation)
	if what == "" {
		if err := os.Remove(path); !errors.Is(err, os.ErrNotExist) {
			n.t.must(err)
		}
		return
	}
	draft := path + ".tmp" // so that it is not read half written
	n.t.must(os.WriteFile(draft, []byte(what), 0o600))
	n.t.must(os.Rename(draft, path))
}

// requireArmed skips the case unless n supports fault injection. Support is optional, and without it the case proves
// nothing.
func requireArmed(l *lab, n *node) {
	if _, err := os.Stat(filepath.Join(n.faults, faults.Armed)); err != nil {
		l.notRun("the plugin does not read injected faults from %s", faults.DirKey)
	}
}

// injection is a fault of which the kit knows whether the plugin has seen it.
type injection struct {
	n         *node
	operation string
	watch     *openWatch
}

// inject is like fault, for a case that depends on the fault being seen.
func (n *node) inject(operation, what string) injection {
	f := injection{n, operation, watchOpens(n.faults, operation)}
	n.cluster.cleanups = append(n.cluster.cleanups, f.watch.close)
	n.fault(operation, what)
	return f
}

// clear ends the fault.
func (f injection) clear() {
	f.watch.close()
	f.n.fault(f.operation, "")
}

// requireSeen skips the case unless the plugin has read the fault.
func (f injection) requireSeen() {
	if !f.watch.opened() {
		f.clear() // it must not fail the orderly stop
		f.n.t.notRun("%s: it never opened the file %q in %s, which it needs to check before each %[2]s of its log", faultMissed, f.operation, faults.DirKey)
	}
}
