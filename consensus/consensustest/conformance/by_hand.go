package conformance

import (
	"bytes"
	"context"
	"errors"
	"os"
	"sync"

	"github.com/quorate/quorate/consensus/host"
)

// maxCaptured is how much of each output of a plugin is kept.
const maxCaptured = 1 << 20

// handRun is the result of a plugin that was started without a host.
type handRun struct {
	state          *os.ProcessState // nil: it had to be killed
	stdout, stderr string
}

// byHand runs the plugin to its end, and leaves none of its processes. With hangUp, the host's pipe is closed after the
// first line on stdout.
func byHand(l *lab, hangUp bool, env ...string) handRun {
	c, ok := l.cluster.front.(commander)
	if !ok {
		l.must(errors.New("the front has no command"))
	}
	cmd, err := c.command(l.ctx, env...)
	l.must(err)
	read, write, err := os.Pipe()
	l.must(err)
	defer read.Close()
	defer write.Close()
	greeted, greet := context.WithCancel(l.ctx)
	defer greet()
	stdout, stderr := &capture{newline: greet}, &capture{newline: func() {}}
	p, err := host.StartRaw(cmd.Args, cmd.Env, read, stdout, stderr)
	l.must(err)
	defer p.Kill()
	defer context.AfterFunc(l.ctx, p.Kill)()
	if hangUp {
		defer context.AfterFunc(greeted, func() {
			p.Greeted()
			_ = write.Close()
		})()
	}
	state := p.Wait(l.opts.Patience)
	run := handRun{state, stdout.String(), stderr.String()}
	if b, ok := c.(Binary); ok { // a report may quote the output
		run.stderr = host.RedactEnvironment(run.stderr, b.Plugin.Env)
		if !hangUp { // a handshake line must stay as it is
			run.stdout = host.RedactEnvironment(run.stdout, b.Plugin.Env)
		}
	}
	return run
}

// capture keeps the beginning of an output.
type capture struct {
	newline func() // called after a write that ends a line

	mu   sync.Mutex
	kept []byte
}

// Write implements io.Writer.
func (c *capture) Write(p []byte) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.kept = append(c.kept, p[:min(len(p), maxCaptured-len(c.kept))]...)
	if bytes.IndexByte(p, '\n') >= 0 {
		c.newline()
	}
	return len(p), nil
}

// Close implements io.Closer.
func (c *capture) Close() error { return nil }

func (c *capture) String() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return string(c.kept)
}
