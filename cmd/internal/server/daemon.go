package server

import (
	"bytes"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"runtime/debug"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/mattn/go-isatty"
	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/consensus/host"
	"github.com/quorate/quorate/consensus/sdk/asyncstderr"
	"github.com/quorate/quorate/core/node/configs"
)

// flushWait bounds how long an exiting node waits for its last log lines to be read.
const flushWait = 5 * time.Second

// daemon replaces the process's stdout and stderr for a node. Writing to them never blocks
// or fails, whether or not anything reads them.
type daemon struct {
	stdout, stderr *asyncstderr.Writer
	terminal       bool                        // stderr is a terminal
	log            atomic.Pointer[configs.Log] // the log format; nil until the config is read
	// hangups receives SIGHUP.
	hangups chan os.Signal
}

// asDaemon runs a command that keeps running when its terminal or the reader of its output goes
// away, and survives SIGHUP. The error that it returns has been printed.
func asDaemon(cmd *cobra.Command, run func(*daemon) error) error {
	host.ExcludeOthers()
	d := &daemon{terminal: isatty.IsTerminal(os.Stderr.Fd()), hangups: make(chan os.Signal, 1)}
	signal.Notify(d.hangups, syscall.SIGHUP)
	// Catch the signal so that a write to a closed pipe is an error. Ignoring it would be inherited
	// by plugins.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE)
	crashWithoutReader(os.Stderr)
	d.stderr = asyncstderr.New(os.Stderr, d.missing)
	d.stdout = asyncstderr.New(os.Stdout, func(uint64) []byte { return nil })
	debug.SetTraceback("crash") // SIGABRT: the usual exit code 2 would look like a bad config file
	cmd.SetOut(d.stdout)
	cmd.SetErr(d.stderr)
	code := cli.ExitCode(run(d), escapingWriter{d.stderr}) // the error may quote a plugin's last lines
	d.stdout.Flush(flushWait)
	d.stderr.Flush(flushWait)
	if code == 0 {
		return nil
	}
	return cli.Exit(code, nil)
}

// logger returns the node's logger, which never blocks.
func (d *daemon) logger(cfg configs.Log) (*slog.Logger, error) {
	log, err := NewLogger(cfg, d.stderr, d.terminal)
	if err == nil {
		d.log.Store(&cfg)
		slog.SetDefault(log) // for libraries that use the default logger
	}
	return log, err
}

// missing returns the log line that reports dropped lines.
func (d *daemon) missing(lines uint64) []byte {
	var line bytes.Buffer
	if cfg := d.log.Load(); cfg != nil {
		always := *cfg
		always.Level = "error"
		if log, err := NewLogger(always, &line, d.terminal); err == nil {
			log.Error("log lines dropped: stderr was blocked or closed", "lines", lines)
			return line.Bytes()
		}
	}
	fmt.Fprintf(&line, "quorate: %d lines dropped: stderr was blocked or closed\n", lines)
	return line.Bytes()
}

// IsTerminal reports whether w is a terminal.
func IsTerminal(w io.Writer) bool {
	f, ok := w.(*os.File)
	return ok && isatty.IsTerminal(f.Fd())
}
