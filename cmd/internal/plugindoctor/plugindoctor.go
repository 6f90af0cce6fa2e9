package plugindoctor

import (
	"cmp"
	"context"
	"crypto/elliptic"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"strings"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/host"
)

// Plugin is the plugin to examine.
type Plugin struct {
	Path    string // path to the executable
	SHA256  string // expected checksum in hexadecimal; empty: not checked
	Lines   bool   // it speaks lines of JSON, so its bridge is started
	Args    []string
	Env     map[string]string
	Timeout time.Duration // for the handshake line; 10 s if zero
	// Key and PathKey name the plugin's settings in remedies, as in host.Spec.
	Key, PathKey string
}

// Finding is the result of one check.
type Finding struct {
	Check string `json:"check"`
	OK    bool   `json:"ok"`
	Says  string `json:"says"`          // what was seen, in one sentence
	Fix   string `json:"fix,omitempty"` // what to do about it, if it is not OK
}

func good(check, format string, args ...any) Finding {
	return Finding{Check: check, OK: true, Says: fmt.Sprintf(format, args...)}
}

func bad(check, fix, format string, args ...any) Finding {
	return Finding{Check: check, Says: fmt.Sprintf(format, args...), Fix: fix}
}

// Healthy reports whether every check passed.
func Healthy(findings []Finding) bool {
	for _, f := range findings {
		if !f.OK {
			return false
		}
	}
	return true
}

// Examine runs the checks in the order of a broker's startup, and stops at the first failure that makes the rest
// meaningless. It leaves no process running. ask, which may be nil, describes the plugin as a broker would. An error
// concerns the doctor, not the plugin.
func Examine(ctx context.Context, p Plugin, ask func(context.Context) (string, error)) ([]Finding, error) {
	if p.Timeout == 0 {
		p.Timeout = 10 * time.Second
	}
	dir, err := host.SocketDir("quorate-doctor-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	e := &examination{plugin: p, dir: dir, describe: ask}
	defer e.end()
	for _, check := range []func(context.Context) (Finding, error){
		e.executable, e.checksum, e.cookie, e.handshake, e.tls, e.stdout, e.describes, e.signals, e.hostDeath,
	} {
		f, err := check(ctx)
		if err != nil {
			return e.findings, err
		}
		if f.Check != "" {
			f.Says = host.RedactEnvironment(f.Says, p.Env) // it may quote the plugin
			e.findings = append(e.findings, f)
		}
		if !f.OK && !f.canContinue() {
			break
		}
	}
	return e.findings, nil
}

// canContinue reports whether the checks after a failure are still meaningful.
func (f Finding) canContinue() bool {
	return f.Check == "" || f.Check == checkChecksum || f.Check == checkCookie || f.Check == checkStdout || f.Check == checkSignals
}

const (
	checkExecutable = "executable"
	checkChecksum   = "checksum"
	checkCookie     = "cookie"
	checkHandshake  = "handshake"
	checkSocket     = "socket"
	checkTLS        = "mutual TLS"
	checkStdout     = "stdout"
	checkDescribe   = "describe"
	checkSignals    = "signals"
	checkHostDeath  = "host's death"
)

// examination is one run of the checks.
type examination struct {
	plugin   Plugin
	dir      string // directory for sockets
	describe func(context.Context) (string, error)
	findings []Finding

	identity host.Identity // the host's P-521 identity
	running  *process      // the process that was started last
	line     line          // the plugin's handshake line
	refused  string        // how the plugin exited without the cookie
}

func (e *examination) end() {
	if e.running != nil {
		e.running.kill()
	}
}

// executable also starts the file once, because only the system knows whether it can run.
func (e *examination) executable(ctx context.Context) (Finding, error) {
	info, err := os.Stat(e.plugin.Path)
	if err == nil && info.Mode().IsRegular() && info.Mode().Perm()&0o111 == 0 {
		return bad(checkExecutable, "chmod +x "+e.plugin.Path, "%s is not executable (mode %v)", e.plugin.Path, info.Mode().Perm()), nil
	}
	var p *process
	if err == nil {
		p, err = startProcess(e.plugin, e.dir, nil)
	}
	if err != nil {
		return e.asBroker(ctx, notStarted(checkExecutable, err)), nil
	}
	e.running = p
	if info.Mode().Perm()&0o022 != 0 {
		return bad(checkExecutable, "chmod go-w "+e.plugin.Path, "%s can be changed by other users (mode %v), which defeats the checksum", e.plugin.Path, info.Mode().Perm()), nil
	}
	return good(checkExecutable, "%s, %d bytes", e.plugin.Path, info.Size()), nil
}

func notStarted(check string, err error) Finding {
	return bad(check, "try again once nothing changes the file", "it cannot be started: %v", err)
}

// asBroker repeats a failed start with a broker's own code, so that both give the same cause and remedy. It returns
// seen if the broker has no explanation.
func (e *examination) asBroker(ctx context.Context, seen Finding) Finding {
	e.end()
	p := e.plugin
	spec := host.Spec{Name: host.External, Path: p.Path, Lines: p.Lines, Args: p.Args, Env: p.Env, RunDir: e.dir, Supervision: host.DefaultSupervision()}
	spec.Key, spec.PathKey, spec.Supervision.StartTimeout = p.Key, p.PathKey, p.Timeout
	_, _, err := host.Describe(ctx, spec, slog.New(slog.DiscardHandler))
	why, ok := errors.AsType[*host.StartError](err)
	if !ok {
		return seen
	}
	traceback := strings.TrimPrefix(host.WithTraceback(err).Error(), err.Error())
	return bad(seen.Check, why.Remedy, "%s %s%s", p.Path, why.Problem, traceback)
}

func (e *examination) checksum(context.Context) (Finding, error) {
	f, err := os.Open(e.plugin.Path)
	if err != nil {
		return bad(checkChecksum, "make it readable by this user", "%v", err), nil
	}
	defer f.Close()
	h := sha256.New()
	if _, err := io.Copy(h, f); err != nil {
		return Finding{}, err
	}
	sum := hex.EncodeToString(h.Sum(nil))
	if want := e.plugin.SHA256; want != "" && !strings.EqualFold(want, sum) {
		key := cmp.Or(e.plugin.Key, "consensus/external")
		return bad(checkChecksum, "install the right file, or set "+key+"/sha256 to "+sum, "the SHA-256 is %s, but should be %s", sum, want), nil
	}
	return good(checkChecksum, "%s", sum), nil
}

// cookie examines the plugin that executable has started as a user would by hand. It must refuse to run.
func (e *examination) cookie(context.Context) (Finding, error) {
	p := e.running
	const fix = "without " + cookieKey + " in the environment, say on stderr that a broker starts it, and exit with 78"
	text, inTime := p.firstLine(e.plugin.Timeout)
	ended := p.hasEnded(time.Second)
	p.kill()
	switch {
	case text != "" && ended && p.raw.Wait(0).ExitCode() == consensus.ExitConfig:
		return bad(checkCookie, onlyHandshake, "when started by hand, it refuses to run, but prints %q on stdout", shorten(text)), nil
	case text != "":
		return bad(checkCookie, fix, "when started by hand, it prints %q instead of refusing to run", shorten(text)), nil
	case !inTime || !ended:
		return bad(checkCookie, fix, "when started by hand, it does not refuse to run"), nil
	}
	e.refused = p.ending()
	return good(checkCookie, "it refuses to run when started by hand (%s)", p.state()), nil
}

// handshake starts the plugin as a broker does, and reads its line.
func (e *examination) handshake(ctx context.Context) (Finding, error) {
	var err error
	if e.identity, err = host.NewIdentity(elliptic.P521()); err != nil {
		return Finding{}, err
	}
	if e.running, err = startProcess(e.plugin, e.dir, &e.identity); err != nil {
		return notStarted(checkHandshake, err), nil
	}
	text, inTime := e.running.firstLine(e.plugin.Timeout)
	if text == "" {
		return e.noLine(ctx, inTime), nil
	}
	e.running.raw.Greeted()
	var f Finding
	e.line, f = parseLine(text)
	if f.OK && len(e.line.address) > maxSocketPath {
		f = bad(checkHandshake, "make the socket in $PLUGIN_UNIX_SOCKET_DIR, with a short name", "the socket's path is longer than %d bytes", maxSocketPath)
	}
	return f, nil
}

// noLine explains why there is no handshake line.
func (e *examination) noLine(ctx context.Context, inTime bool) Finding {
	if e.plugin.Lines { // the bridge prints the line once the program has answered hello
		return e.asBroker(ctx, bad(checkHandshake, "correct its answer to hello", "its bridge does not start%s", e.running.lastStderrLine()))
	}
	if !inTime {
		return bad(checkHandshake, "print the line with a newline, and flush it, as soon as the socket listens; slow work, such as recovery, belongs in Start",
			"it prints nothing on stdout within %v; the broker gives up after consensus/supervision/start_timeout", e.plugin.Timeout)
	}
	e.running.hasEnded(time.Second)
	if e.running.ending() == e.refused && e.running.raw.Wait(0).ExitCode() == consensus.ExitConfig {
		return bad(checkHandshake, "correct what it reports, or compare "+cookieKey+" with "+cookieValue+", exactly; a launcher must pass its environment on",
			"it exits as if it were started by hand (%s), so perhaps it does not recognize the cookie%s", e.running.state(), e.running.lastStderrLine())
	}
	return e.asBroker(ctx, bad(checkHandshake, "read its output; run \"quorate plugin doctor\" with the --args that it needs",
		"it exits immediately with %s%s", e.running.state(), e.running.lastStderrLine()))
}

// stdout requires silence after the line (rule L7): a broker of an earlier release drops anything that
// follows.
func (e *examination) stdout(context.Context) (Finding, error) {
	if output := e.running.chatter.String(); output != "" {
		return bad(checkStdout, "write log messages to stderr, as lines of JSON",
			"after the handshake line there is more on stdout: %q", shorten(output)), nil
	}
	return good(checkStdout, "nothing but the handshake line"), nil
}

func (e *examination) describes(ctx context.Context) (Finding, error) {
	if e.describe == nil {
		return Finding{}, nil
	}
	output, err := e.describe(ctx)
	if err != nil {
		return bad(checkDescribe, "serve the services consensus.v1.Consensus and grpc.health.v1.Health (\"plugin\") on the socket", "%v", host.WithTraceback(err)), nil
	}
	return good(checkDescribe, "%s", output), nil
}

func shorten(s string) string {
	const most = 80
	if len(s) > most {
		return s[:most] + "…"
	}
	return s
}
