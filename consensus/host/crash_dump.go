package host

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/quorate/quorate/consensus"
)

// dumpLines is how many lines are kept of each end of a dump. Go prints the cause first, and Python last.
const dumpLines = 100

// dumpStart matches the first line that the runtimes of Go, Rust, Python, Java and C++ print when a program crashes.
var dumpStart = regexp.MustCompile(`^(panic:|fatal error:|SIG(SEGV|ABRT|BUS):|thread .* panicked at|Traceback \(most|  File ".*", line \d+$|Fatal Python error|Exception in thread|terminate called)`)

// crashDump holds a plugin's traceback. A very long one loses its middle.
type crashDump struct {
	lines    []string
	omitted  int
	survived bool // the plugin has logged since, so a later panic replaces this one
}

// take is given each line of stderr that is not a log message, and reports whether it is part of a dump's beginning.
func (d *crashDump) take(line string) bool {
	switch {
	case (len(d.lines) == 0 || d.survived) && dumpStart.MatchString(line):
		*d = crashDump{}
	case len(d.lines) == 0:
		return false
	case len(d.lines) == 2*dumpLines:
		d.lines = slices.Delete(d.lines, dumpLines, dumpLines+1)
		d.omitted++
	}
	d.lines = append(d.lines, line[:min(len(line), maxTailBytes)])
	return len(d.lines) <= dumpLines
}

func (d *crashDump) String() string {
	if d.omitted == 0 {
		return strings.Join(d.lines, "\n")
	}
	gap := []string{fmt.Sprintf("[%d lines omitted]", d.omitted)}
	return strings.Join(slices.Concat(d.lines[:dumpLines], gap, d.lines[dumpLines:]), "\n")
}

// lastWords returns the complaints. The traceback of a crash precedes them, as one item.
func (s *stderrLog) lastWords() []string {
	s.mu.Lock()
	dump, worst := s.dump.String(), slices.Clone(s.worst)
	s.mu.Unlock()
	if dump == "" {
		return s.complaints()
	}
	return append([]string{dump}, worst...)
}

// traceback returns the dump, or else the last error if it was logged with a stack. If the process has crashed without
// either, its runtime is an unknown one, and its last lines have to do.
func (s *stderrLog) traceback(crashed bool) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if known := cmp.Or(s.dump.String(), s.stack); known != "" || !crashed || len(s.tail) < 2 {
		return known
	}
	return strings.Join(s.tail, "\n")
}

// withLastWords is like exitError, and adds what the process said and how it ended.
func (e *attemptError) withLastWords() *ExitError {
	exit := e.exitError()
	exit.LastWords, exit.Exited = e.lastWords, e.exited
	return exit
}

// failure judges err once the process has been reaped. byItself is false if the host has killed it.
func (p *process) failure(err error, byItself bool) *attemptError {
	end := judge(err, p.exitCode())
	end.lastWords, end.lastLines = p.stderr.lastWords(), p.stderr.last()
	_, early := errors.AsType[*StartError](end)
	end.traceback = p.stderr.traceback(byItself && (early || errors.Is(end, consensus.ErrUnavailable) && end.code == exitFailure))
	if byItself {
		end.exited = p.State()
	}
	return end
}
