package host

import (
	"regexp"
	"slices"
	"strings"
)

// dumpLines is enough for a panic's message and its innermost frames.
const dumpLines = 12

// dumpStart matches the first line that the runtimes of Go, Rust, Python, Java and C++ print when a program crashes.
var dumpStart = regexp.MustCompile(`^(panic:|fatal error:|SIG(SEGV|ABRT|BUS):|thread .* panicked at|Traceback \(most|Exception in thread|terminate called)`)

// crashDump holds the first lines of a plugin's panic. Its last lines show only the outermost frames.
type crashDump struct {
	lines    []string
	survived bool // the plugin has logged since, so a later panic replaces this one
}

// take is given each line of stderr that is not a log message, and reports whether it has kept it.
func (d *crashDump) take(line string) bool {
	switch {
	case (len(d.lines) == 0 || d.survived) && dumpStart.MatchString(line):
		*d = crashDump{}
	case len(d.lines) == 0 || len(d.lines) == dumpLines:
		return false
	}
	d.lines = append(d.lines, line[:min(len(line), maxTailBytes)])
	return true
}

// lastWords returns the complaints. The first lines of a panic precede them, as one item.
func (s *stderrLog) lastWords() []string {
	s.mu.Lock()
	dump, worst := strings.Join(s.dump.lines, "\n"), slices.Clone(s.worst)
	s.mu.Unlock()
	if dump == "" {
		return s.complaints()
	}
	return append([]string{dump}, worst...)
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
	end.lastWords = p.stderr.lastWords()
	if byItself {
		end.exited = p.cmd.ProcessState
	}
	return end
}
