package host

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"syscall"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/internal/child"
	"github.com/quorate/quorate/consensus/internal/execfailure"
)

// StartError explains why a plugin did not get through its handshake. An [ExitError] wraps it.
type StartError struct {
	Plugin  string // its path, or the name of a built-in one
	Problem string // continues a sentence that begins with Plugin
	Remedy  string
}

func (e *StartError) Error() string {
	return fmt.Sprintf("the consensus plugin %s %s: %s", e.Plugin, e.Problem, e.Remedy)
}

// plugin returns how errors name the plugin.
func (s Spec) plugin() string { return cmp.Or(s.Path, s.Name) }

// curable returns a failed start that may succeed when it is repeated.
func (s Spec) curable(remedy, format string, args ...any) *attemptError {
	return &attemptError{err: &StartError{Plugin: s.plugin(), Problem: fmt.Sprintf(format, args...), Remedy: remedy}, code: exitFailure}
}

// incurable returns a failed start that needs an operator.
func (s Spec) incurable(remedy, format string, args ...any) *attemptError {
	e := s.curable(remedy, format, args...)
	e.code, e.final = consensus.ExitConfig, true
	return e
}

func (s Spec) beingWritten() *attemptError {
	return s.curable("write a new build under another name, and then rename it", "is being written or replaced")
}

// notStarted explains an error of child.Start.
func (s Spec) notStarted(err error) error {
	refusal, ok := errors.AsType[child.ExecError](err)
	switch {
	case !ok:
		return fmt.Errorf("start the consensus plugin %s: %w", s.plugin(), err)
	case refusal.Errno == syscall.ETXTBSY:
		return s.beingWritten()
	case slices.Contains([]syscall.Errno{syscall.EAGAIN, syscall.ENOMEM, syscall.EMFILE, syscall.ENFILE, syscall.EIO}, refusal.Errno):
		return s.curable("check the machine's memory and disk, and its limits on processes and files", "cannot be started now (%v)", err)
	case refusal.Errno == syscall.E2BIG, refusal.Errno == syscall.EINVAL:
		return s.incurable("correct args and env in "+s.Key, "cannot be given its arguments and variables (%v)", err)
	}
	if f := execfailure.Refused(s.Path); f != nil {
		return s.incurable(f.Remedy, "%s", f.Problem)
	}
	return s.incurable("check whether a policy such as SELinux or AppArmor forbids it", "is refused by the system (%v)", err)
}

// The exit codes of shells, env and loaders for a program that they cannot run or find.
const (
	exitCannotRun = 126
	exitNotFound  = 127
)

// What loaders and interpreters say about a program that can never start on this system.
const (
	missingPart = `error while loading shared libraries|Error loading shared library|Library not loaded|version .* not found \(required by|` +
		`No module named|^ImportError|can't open file|Cannot find module|Unable to access jarfile|Could not find or load main class`
	badSyntax = `^(Syntax|Indentation|Tab)Error|: (line )?\d+: [Ss]yntax error`
)

// endedEarly explains why the process has exited by itself before the host could connect.
func (p *process) endedEarly(s Spec) *attemptError {
	if f := execfailure.Damaged(s.Path); f != nil {
		return s.incurable(f.Remedy, "%s", f.Problem)
	}
	problem := fmt.Sprintf("ended during its start (%s)%s", p.Ending(), p.printedInstead())
	if said := p.stderr.cause(); said != "" {
		problem += "; it said: " + said
	} else if p.printedInstead() == "" {
		problem += ", and printed nothing"
	}
	said := func(pattern string) bool {
		return slices.ContainsFunc(p.stderr.last(), regexp.MustCompile(pattern).MatchString)
	}
	switch code := p.exitCode(); {
	case code == consensus.ExitConfig && said("cannot be run by hand"):
		return s.incurable("make its launcher pass its environment on", "%s", problem)
	case code == consensus.ExitStorage, code == consensus.ExitLocked, code == consensus.ExitConfig:
		return judge(s.curable("correct what it reports", "%s", problem).err, code)
	case code == exitCannotRun, code == exitNotFound, said(missingPart):
		return s.incurable("install what it needs, or set a variable such as PATH, LD_LIBRARY_PATH or PYTHONPATH in "+s.Key+"/env", "%s", problem)
	case said(badSyntax):
		return s.incurable("correct the script, or run it with the interpreter that it was written for", "%s", problem)
	case code == consensus.ExitOK:
		return s.incurable("check that path and args in "+s.Key+" start a plugin, which prints a handshake line and keeps running; "+
			"a program that speaks lines of JSON needs --lines, or lines: true there", "%s", problem)
	case p.diedOf(syscall.SIGILL), said("can only be run on .* processors"):
		return s.incurable("install a build for this machine's processor", "%s", problem)
	}
	return s.curable("check its arguments and variables, or report this to its author", "%s", problem)
}

// printedInstead continues a sentence about a missing handshake with the plugin's last line on stdout, if there is one.
func (p *process) printedInstead() string {
	if last := p.stdout.greeting().lastOther; last != "" {
		return fmt.Sprintf("; its stdout ends with %.200q, which is not a handshake line", p.stderr.secrets.Redact(last))
	}
	return ""
}

// silent explains why a process that still runs has not completed its handshake line.
func (p *process) silent(s Spec) *attemptError {
	if s.Lines {
		return s.curable("end each answer with a newline and flush it, or raise "+startTimeoutKey+" if it is just slow",
			"did not answer the request hello within %s", s.Supervision.StartTimeout)
	}
	if begun := p.stdout.greeting().handshake; begun != "" {
		return s.incurable("end the handshake line with a newline", "printed %.200q without ending the line", begun)
	}
	problem := fmt.Sprintf("printed no handshake line on stdout within %s%s", s.Supervision.StartTimeout, p.printedInstead())
	if said := p.stderr.cause(); said != "" {
		problem += fmt.Sprintf(" (on stderr it said %.200q)", said)
	}
	return s.curable("do not redirect or buffer its stdout, and raise "+startTimeoutKey+" if it is just slow", "%s", problem)
}

func (p *process) diedOf(s syscall.Signal) bool {
	if p.State() == nil {
		return false
	}
	status, ok := p.State().Sys().(syscall.WaitStatus)
	return ok && status.Signaled() && status.Signal() == s
}
