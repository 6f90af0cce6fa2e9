package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"golang.org/x/term"
	"mvdan.cc/sh/v3/expand"
	"mvdan.cc/sh/v3/interp"
	"mvdan.cc/sh/v3/syntax"
)

const (
	shellPath = "/bin/sh"
	// jobGrace bounds how long a shell outlives its script for its background jobs. They are goroutines, so a job
	// survives the shell only as far as it has started a program, and the library does not tell when that is.
	jobGrace = time.Second
)

// invocation is a shell's command line.
type invocation struct {
	command  bool     // -c: the first operand is the script itself
	settings []string // as for the builtin set
	operands []string
}

func parseInvocation(args []string) (in invocation, err error) {
	for len(args) > 0 && len(args[0]) > 1 && strings.ContainsAny(args[0][:1], "-+") {
		word := args[0]
		args = args[1:]
		if word == "--" {
			break
		}
		if strings.HasPrefix(word, "--") {
			return in, fmt.Errorf("invalid option: %q", word)
		}
		for _, letter := range word[1:] {
			switch {
			case letter == 'c':
				in.command = true
			case letter == 'l': // the image has no profile to read
			case letter == 'o' && len(args) > 0:
				in.settings, args = append(in.settings, word[:1]+"o", args[0]), args[1:]
			default:
				in.settings = append(in.settings, word[:1]+string(letter))
			}
		}
	}
	if in.operands = args; in.command && len(args) == 0 {
		return in, errors.New("-c needs a command")
	}
	return in, nil
}

// shell interprets Bash's language, under both of its names.
func shell(c call) error {
	o := c.options("[-eux] [-o OPTION] [-c COMMAND [NAME] | FILE] [ARGUMENT...]")
	in, err := parseInvocation(c.args)
	if err != nil {
		return o.unsupported("%v", err)
	}
	name, source, params := c.name, c.stdin, in.operands
	switch {
	case in.command:
		if source, params = strings.NewReader(params[0]), params[1:]; len(params) > 0 {
			name, params = params[0], params[1:]
		}
	case len(params) > 0:
		var f *os.File
		err := onArrival(context.Background(), params[0], func() (err error) {
			f, err = os.Open(params[0])
			return err
		})
		if err != nil {
			return exitError{127, err}
		}
		defer f.Close()
		name, source, params = params[0], f, params[1:]
	}
	runner, err := newRunner(c, slices.Concat(in.settings, []string{"--"}, params))
	if err != nil {
		return o.unsupported("%v", err)
	}
	if f, ok := source.(*os.File); ok && term.IsTerminal(int(f.Fd())) {
		return shellError(converse(runner, c))
	}
	script, err := parseScript(source, name)
	if err != nil {
		return exitError{2, err}
	}
	return shellError(runScript(runner, script))
}

func newRunner(c call, params []string) (*interp.Runner, error) {
	return interp.New(interp.StdIO(c.stdin, c.stdout, c.stderr), interp.Params(params...), interp.OpenHandler(open), interp.CallHandler(skipStopTraps),
		interp.ExecHandlers(func(interp.ExecHandlerFunc) interp.ExecHandlerFunc { return execute }))
}

// runScript passes a stop signal on to the script's programs, and waits for them. The shell may be a container's first
// process, which alone receives that signal, and whose exit kills the node.
func runScript(runner *interp.Runner, script *syntax.File) error {
	ctx, _ := signal.NotifyContext(context.Background(), syscall.SIGTERM, syscall.SIGINT) // to cancel it would end the jobs
	err := runner.Run(ctx, script)
	jobsDone := make(chan struct{})
	go func() {
		runner.WaitBackground()
		close(jobsDone)
	}()
	select {
	case <-jobsDone:
	case <-time.After(jobGrace):
		if ctx.Err() != nil {
			<-jobsDone
		}
	}
	return err
}

// converse runs the commands that a person types.
func converse(runner *interp.Runner, c call) (last error) {
	signal.Notify(make(chan os.Signal, 1), syscall.SIGINT) // Ctrl-C ends only the running program
	for {
		parser := syntax.NewParser()
		fmt.Fprint(c.stderr, "$ ")
		var invalid error
		for statements, err := range parser.InteractiveSeq(c.stdin) {
			invalid = err
			if err != nil {
				break
			}
			if parser.Incomplete() {
				fmt.Fprint(c.stderr, "> ")
				continue
			}
			for _, s := range statements {
				last = runner.Run(context.Background(), s)
				if runner.Exited() {
					return last
				}
			}
			fmt.Fprint(c.stderr, "$ ")
		}
		if _, mistyped := errors.AsType[syntax.ParseError](invalid); !mistyped {
			return cmp.Or(invalid, last)
		}
		fmt.Fprintf(c.stderr, "%s: %v\n", c.name, invalid)
	}
}

func shellError(err error) error {
	if status, ok := errors.AsType[interp.ExitStatus](err); ok {
		return exitError{code: int(status)}
	}
	if errors.Is(err, context.Canceled) {
		return exitError{code: 128 + int(syscall.SIGTERM)}
	}
	return err
}

// execute runs a program. Unlike the library's handler, it lets the program take as long as it needs to stop.
func execute(ctx context.Context, args []string) error {
	h := interp.HandlerCtx(ctx)
	path, err := findProgram(h, args[0])
	if err != nil {
		fmt.Fprintf(h.Stderr, "sh: %v\n", err)
		return interp.ExitStatus(127)
	}
	runAs := func(path string, args []string) (*os.ProcessState, error) {
		cmd := exec.CommandContext(ctx, path)
		cmd.Args, cmd.Dir, cmd.Env = args, h.Dir, exported(h.Env)
		cmd.Stdin, cmd.Stdout, cmd.Stderr = h.Stdin, h.Stdout, h.Stderr
		cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
		err := runWithHangUps(cmd)
		return cmd.ProcessState, err
	}
	var state *os.ProcessState
	err = onArrival(ctx, path, func() (err error) {
		if state, err = runAs(path, args); state != nil {
			return nil // it has run, and must not run again
		}
		return err
	})
	if errors.Is(err, syscall.ENOEXEC) { // a script without #!
		state, err = runAs(shellPath, append([]string{"sh", path}, args[1:]...))
	}
	switch {
	case state == nil && ctx.Err() != nil:
		return ctx.Err()
	case state == nil:
		fmt.Fprintf(h.Stderr, "sh: %v\n", err)
		return interp.ExitStatus(126)
	case !state.Success():
		return interp.ExitStatus(exitCode(state))
	}
	return nil
}

// findProgram does not judge the mode of a file with an absolute path, which may be about to change.
func findProgram(h interp.HandlerContext, name string) (string, error) {
	if filepath.IsAbs(name) {
		_, err := os.Stat(name)
		return name, err
	}
	return interp.LookPathDir(h.Dir, h.Env, name)
}

// runWithHangUps passes SIGHUP on, with which a node reloads its config. The shell stays its parent even after exec.
func runWithHangUps(cmd *exec.Cmd) error {
	hangUps, ended := make(chan os.Signal, 1), make(chan error)
	signal.Notify(hangUps, syscall.SIGHUP)
	defer signal.Stop(hangUps)
	if err := cmd.Start(); err != nil {
		return err
	}
	go func() { ended <- cmd.Wait() }()
	for {
		select {
		case s := <-hangUps:
			_ = cmd.Process.Signal(s) // it may just have ended
		case err := <-ended:
			return err
		}
	}
}

// exitCode returns a process's exit code as a shell reports it.
func exitCode(state *os.ProcessState) int {
	if status, ok := state.Sys().(syscall.WaitStatus); ok && status.Signaled() {
		return 128 + int(status.Signal())
	}
	return state.ExitCode()
}

// exported returns a program's environment. A variable of an inner scope comes later, and hides the outer one.
func exported(env expand.Environ) []string {
	entries := map[string]string{}
	for name, v := range env.Each {
		if v.IsSet() && v.Exported && v.Kind == expand.String {
			entries[name] = name + "=" + v.String()
		} else if v.IsSet() || !v.Local {
			delete(entries, name)
		}
	}
	return slices.AppendSeq([]string{}, maps.Values(entries)) // nil would mean the shell's own
}

// open adds Bash's /dev/tcp/HOST/PORT to the files of redirections.
func open(ctx context.Context, path string, flag int, mode os.FileMode) (io.ReadWriteCloser, error) {
	address, ok := strings.CutPrefix(path, "/dev/tcp/")
	if !ok {
		return interp.DefaultOpenHandler()(ctx, path, flag, mode)
	}
	host, port, _ := strings.Cut(address, "/")
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", net.JoinHostPort(host, port))
	if err != nil {
		return nil, &os.PathError{Op: "open", Path: path, Err: err} // any other error would end the shell
	}
	return conn, nil
}
