package jsonlines

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/quorate/quorate/consensus/internal/execfailure"
)

const (
	// maxLineBytes leaves room for a store's largest value in base64.
	maxLineBytes = 16 << 20
	// maxOpen is how many requests may wait for their answers. It is the number of logs in one process.
	maxOpen = 256
	// maxStrayLogged is how many lines that are no answers are logged.
	maxStrayLogged = 100
	// watchInterval is the step in which waits are counted. They are counted, and not read from the clock, so that the
	// program is not blamed for the time in which its bridge was frozen.
	watchInterval = 250 * time.Millisecond
	// exitWait is how long a program may take to exit once its input or its output is closed.
	exitWait = time.Second
)

var errClosed = errors.New("the program was stopped")

// child is one process of the program. Calls may be concurrent, and the program may answer them in any order.
type child struct {
	name   string // of its file, for messages
	cmd    *exec.Cmd
	in     *os.File
	stderr *lastLine
	exited chan struct{}
	redact func(string) string
	abort  <-chan struct{}

	slots   chan struct{} // holds a token for each open request
	writing sync.Mutex

	mu     sync.Mutex
	last   uint64 // the number of the newest request
	open   map[uint64]*openRequest
	stray  string // the newest line that was no answer
	strays int

	failing sync.Once
	failed  chan struct{}
	failure error // set before failed is closed
}

type openRequest struct {
	name             string
	waited, patience time.Duration
	answer           chan []byte
}

// header begins every request.
type header struct {
	N       uint64 `json:"n"`
	Request string `json:"request"`
}

func (h *header) head() *header { return h }

type request interface{ head() *header }

func startChild(cfg Config) (*child, error) {
	stdin, in, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	defer stdin.Close() // the child has its own copy
	out, stdout, err := os.Pipe()
	if err != nil {
		return nil, errors.Join(err, in.Close())
	}
	defer stdout.Close()
	redact := cfg.Redact
	if redact == nil {
		redact = func(text string) string { return text }
	}
	c := &child{
		name: filepath.Base(cfg.Path), in: in, stderr: &lastLine{to: cfg.Stderr, redact: cfg.Redact}, exited: make(chan struct{}),
		redact: redact, abort: cfg.Abort,
		slots: make(chan struct{}, maxOpen), open: map[uint64]*openRequest{}, failed: make(chan struct{}),
	}
	c.cmd = &exec.Cmd{
		Path: cfg.Path, Args: append([]string{cfg.Path}, cfg.Args...), Env: cfg.Env,
		Stdin: stdin, Stdout: stdout, Stderr: c.stderr, WaitDelay: exitWait / 2,
		SysProcAttr: &syscall.SysProcAttr{Setpgid: cfg.OwnGroup},
	}
	if err := c.cmd.Start(); err != nil {
		if f := execfailure.Refused(cfg.Path); f != nil {
			err = fmt.Errorf("%s %s: %s", cfg.Path, f.Problem, f.Remedy)
		}
		return nil, errors.Join(err, in.Close(), out.Close())
	}
	go func() {
		_ = c.cmd.Wait() // the result is in ProcessState
		// A launcher may have ended before what it has started.
		c.kill()
		c.stderr.flush()
		close(c.exited)
		// A process that the program has started may keep the pipe open. The deadline still lets the last answers in.
		_ = out.SetReadDeadline(time.Now().Add(watchInterval)) // fails if the reader has finished
	}()
	go func() {
		defer out.Close()
		c.fail(c.read(out))
	}()
	go c.watch()
	return c, nil
}

// call sends a request and returns the line that answers it. A program that takes longer than patience is killed.
func (c *child) call(ctx context.Context, r request, patience time.Duration) ([]byte, error) {
	select {
	case c.slots <- struct{}{}:
	case <-c.failed:
		return nil, c.failure
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	open := &openRequest{name: r.head().Request, patience: patience, answer: make(chan []byte, 1)}
	c.mu.Lock()
	c.last++
	r.head().N = c.last
	c.open[c.last] = open
	c.mu.Unlock()

	line, err := json.Marshal(r, json.Deterministic(true))
	switch {
	case err != nil:
		c.fail(fmt.Errorf("encode the request %s for %s: %w", open.name, c.name, err))
	case ctx.Done() == nil:
		c.write(line)
	default:
		go c.write(line) // a full pipe must not hold the caller beyond its context
	}
	select {
	case answer := <-open.answer:
		return answer, nil
	case <-c.failed:
		if len(open.answer) > 0 { // it answered, and then ended
			return <-open.answer, nil
		}
		return nil, c.failure
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func (c *child) write(line []byte) {
	c.writing.Lock()
	defer c.writing.Unlock()
	// If the program has closed its input, read or watch reports that with a better reason.
	_, _ = c.in.Write(append(line, '\n'))
}

// read hands out answers until the program fails, and returns why.
func (c *child) read(out io.Reader) error {
	lines := bufio.NewScanner(out)
	lines.Buffer(make([]byte, 64<<10), maxLineBytes)
	for lines.Scan() {
		if err := c.take(lines.Bytes()); err != nil {
			return err
		}
	}
	if errors.Is(lines.Err(), bufio.ErrTooLong) {
		return fmt.Errorf("%s printed a line of more than %d MiB", c.name, maxLineBytes>>20)
	}
	select {
	case <-c.exited:
		return fmt.Errorf("%s has ended (%s)%s", c.name, c.cmd.ProcessState, c.lastWords())
	case <-time.After(exitWait):
		return fmt.Errorf("%s has closed its stdout, which carries its answers", c.name)
	}
}

func (c *child) take(line []byte) error {
	n, isAnswer := numberOf(line)
	if !isAnswer {
		c.skip(line)
		return nil
	}
	c.mu.Lock()
	open := c.open[n]
	delete(c.open, n)
	c.mu.Unlock()
	if open == nil {
		return fmt.Errorf("%s printed an answer whose n is not that of an open request: %s", c.name, c.excerpt(line))
	}
	open.answer <- bytes.Clone(line)
	<-c.slots
	return nil
}

// skip notes a line that is no answer, such as a print for debugging.
func (c *child) skip(line []byte) {
	if len(bytes.TrimSpace(line)) == 0 {
		return
	}
	stray := c.excerpt(line)
	c.mu.Lock()
	c.stray = stray
	c.strays++
	logged := c.strays <= maxStrayLogged
	c.mu.Unlock()
	if logged {
		slog.Warn("the program printed a line that is no answer; print to stderr instead", "program", c.name, "line", stray)
	}
}

func (c *child) watch() {
	ticker := time.NewTicker(watchInterval)
	defer ticker.Stop()
	for {
		select {
		case <-c.failed:
			return
		case <-c.abort:
			c.fail(errClosed)
			c.kill()
		case <-ticker.C:
			if err := c.overdue(); err != nil {
				c.fail(err)
			}
		}
	}
}

// overdue adds an interval to each wait, and returns an error if one has become too long.
func (c *child) overdue() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	for n, open := range c.open {
		open.waited += watchInterval
		if open.waited <= open.patience {
			continue
		}
		advice := "end each answer with a newline, and flush it"
		if c.stray != "" {
			advice = `an answer is a JSON object with "n" on a line of its own, but it printed: ` + c.stray
		}
		return fmt.Errorf("%s did not answer request %d (%s) within %s; %s", c.name, n, open.name, open.patience, advice)
	}
	return nil
}

// fail ends the process and all calls. Only the first reason counts.
func (c *child) fail(why error) {
	c.failing.Do(func() {
		c.failure = why
		close(c.failed)
		_ = c.in.Close()
		if !errors.Is(why, errClosed) {
			c.kill()
		}
	})
}

// kill kills the process, and its group if it has its own.
func (c *child) kill() {
	select {
	case <-c.exited: // its id may be another process's by now
		return
	default:
	}
	if c.cmd.SysProcAttr.Setpgid {
		_ = syscall.Kill(-c.cmd.Process.Pid, syscall.SIGKILL) // fails if the group is empty
	}
	_ = c.cmd.Process.Kill() // fails only if it has ended
}

// close closes the program's input, and kills it unless it exits soon.
func (c *child) close() {
	c.fail(errClosed)
	select {
	case <-c.exited:
	case <-c.abort:
	case <-time.After(exitWait):
	}
	c.kill()
	select {
	case <-c.exited:
	case <-time.After(exitWait):
	}
}

// lastWords continues a sentence with the last line of stderr, if there is one.
func (c *child) lastWords() string {
	text := strings.TrimSpace(c.redact(c.stderr.tail()))
	if text == "" {
		return ""
	}
	text = text[max(strings.LastIndexByte(text, '\n')+1, len(text)-excerptBytes):]
	return " after printing: " + strings.ToValidUTF8(text, "?")
}
