package plugindoctor

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/quorate/quorate/consensus/host"
	"github.com/quorate/quorate/consensus/sdk"
)

// process is a plugin that the doctor has started.
type process struct {
	raw    host.Raw
	pipe   *os.File    // closing this write end signals the host's death
	lines  chan string // the first line on stdout; closed when there is none
	stderr tail

	chatter tail // on stdout, after the first line
}

// startProcess starts the plugin as a broker does, with a minimal environment. It adds the cookie and the certificate
// if a host is given.
func startProcess(p Plugin, dir string, id *host.Identity) (*process, error) {
	command := append([]string{p.Path}, p.Args...)
	if p.Lines {
		self, err := os.Executable()
		if err != nil {
			return nil, err
		}
		command = append([]string{self}, host.BridgeArgs(p.Path, p.Args)...)
	}
	read, write, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	defer read.Close()
	var env []string
	for k, v := range p.Env {
		env = append(env, k+"="+v)
	}
	env = append(env, "PLUGIN_UNIX_SOCKET_DIR="+dir, sdk.HostFDKey+"=3")
	if id != nil {
		env = append(append(env, host.Greeting(dir)...), "PLUGIN_CLIENT_CERT="+string(id.PEM))
	}
	out := &process{pipe: write, lines: make(chan string, 1)}
	stdout, written := io.Pipe()
	go out.read(stdout)
	if out.raw, err = host.StartRaw(command, env, read, written, &out.stderr); err != nil {
		return nil, errors.Join(err, write.Close(), written.Close())
	}
	return out, nil
}

// maxLine is more than a handshake line needs.
const maxLine = 64 << 10

// read reads the first line and drains the rest.
func (p *process) read(stdout io.Reader) {
	r := bufio.NewReaderSize(stdout, maxLine)
	text, _ := r.ReadSlice('\n') // text is empty if stdout closes without output
	if len(text) > 0 {
		p.lines <- cmp.Or(strings.TrimSpace(string(text)), "\n") // a blank line counts too
	}
	close(p.lines)
	_, _ = io.Copy(&p.chatter, r)
}

// firstLine returns the first line on stdout, if any; inTime is false if nothing
// happened within wait.
func (p *process) firstLine(wait time.Duration) (text string, inTime bool) {
	select {
	case text = <-p.lines:
		return text, true
	case <-time.After(wait):
		return "", false
	}
}

func (p *process) hasEnded(wait time.Duration) bool { return p.raw.Wait(wait) != nil }

func (p *process) signal(s syscall.Signal) { _ = p.raw.Signal(s) } // it may have exited already

func (p *process) closePipe() { _ = p.pipe.Close() }

// kill kills the process and its children, and waits for it.
func (p *process) kill() {
	p.closePipe()
	p.raw.Kill()
}

// state describes how the process exited.
func (p *process) state() string {
	if !p.hasEnded(0) {
		return "no status yet (still running)"
	}
	return p.raw.Wait(0).String()
}

// ending summarises how the process ended, for comparison.
func (p *process) ending() string { return p.state() + "\n" + p.stderr.String() }

// lastStderrLine is the last line on stderr, to be appended to a sentence.
func (p *process) lastStderrLine() string {
	lines := strings.Split(strings.TrimSpace(p.stderr.String()), "\n")
	if last := lines[len(lines)-1]; last != "" {
		return fmt.Sprintf("; it said: %s", last)
	}
	return ", and prints nothing"
}

// maxTail is how much of stderr is kept.
const maxTail = 16 << 10

// tail keeps the end of what is written to it.
type tail struct {
	mu   sync.Mutex
	kept []byte
}

// Write implements io.Writer.
func (t *tail) Write(b []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.kept = append(t.kept, b...)
	if over := len(t.kept) - maxTail; over > 0 {
		t.kept = t.kept[over:]
	}
	return len(b), nil
}

// Close implements io.Closer.
func (t *tail) Close() error { return nil }

// String returns the retained output.
func (t *tail) String() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return string(t.kept)
}
