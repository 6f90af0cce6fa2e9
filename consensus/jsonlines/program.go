package jsonlines

import (
	"cmp"
	"context"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"os"
	"os/signal"
	"regexp"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk"
	"github.com/quorate/quorate/consensus/sdk/stored"
)

// Format is the version of the format. It changes when a program for the previous one would no longer work.
const Format = 1

// The kinds of programs.
const (
	KindAlgorithm = "algorithm"
	KindStore     = "store"
)

const (
	// helloPatience is long, because a host has its own limit for a start, which operators can raise.
	helloPatience = 2 * time.Minute
	// algorithmPatience is shorter than the host's limit for a stalled loop, so that the log says what has stalled.
	algorithmPatience = 2 * time.Second
	// storePatience is far beyond the timeout of any call, because a driver may handle one call at a time.
	storePatience = time.Minute

	minValueBytes, maxValueBytes = 16 << 10, 8 << 20
)

// Config says how to run a program.
type Config struct {
	Path string
	Args []string
	// Env is its whole environment; nil means that of this process.
	Env []string
	// Stderr receives what it prints there.
	Stderr io.Writer
	// Patience, if set, replaces the limits for its answers.
	Patience time.Duration
	// Redact, if set, removes secrets from its stderr, and from its lines before a message quotes and shortens them.
	Redact func(string) string
	// OwnGroup runs it in a process group of its own, which is killed with it. A terminal's signals then no longer reach
	// it, so set Abort too. A bridge needs neither, because its host ends all that it has started.
	OwnGroup bool
	// Abort, when closed, kills it at once. It may be nil.
	Abort <-chan struct{}
}

// Program is a running program that has introduced itself. Its methods may be called concurrently.
type Program struct {
	cfg   Config
	hello hello
	first *child
	logs  logs // of an algorithm

	mu       sync.Mutex
	children []*child // a store has one for each connection
	spare    *child   // a store's child that is not connected; may be nil
}

type helloRequest struct {
	header
	Formats []int `json:"formats"`
}

// hello is a program's first answer.
type hello struct {
	N             uint64   `json:"n"`
	Format        uint64   `json:"format"`
	Kind          string   `json:"kind"`
	Name          string   `json:"name"`
	Version       string   `json:"version"`
	Options       []option `json:"options"`
	PeerProtocol  *uint16  `json:"peer_protocol"`
	Capabilities  []string `json:"capabilities"`
	MaxValueBytes *uint64  `json:"max_value_bytes"`
}

var capabilities = map[string]consensus.Capability{
	"pre_vote": consensus.CapPreVote, "check_quorum": consensus.CapCheckQuorum,
	"learners": consensus.CapLearners, "leader_transfer": consensus.CapLeaderTransfer,
}

// Start starts a program and asks what it is. The caller must close the result.
func Start(ctx context.Context, cfg Config) (*Program, error) {
	c, h, err := greet(ctx, cfg)
	if err != nil {
		return nil, err
	}
	return &Program{cfg: cfg, hello: h, first: c, children: []*child{c}, spare: c}, nil
}

func greet(ctx context.Context, cfg Config) (*child, hello, error) {
	var h hello
	c, err := startChild(cfg)
	if err != nil {
		return nil, h, err
	}
	line, err := c.call(ctx, &helloRequest{header{Request: "hello"}, []int{Format}}, cmp.Or(cfg.Patience, helloPatience))
	if err == nil {
		err = h.accept(c, line)
	}
	if err != nil {
		c.close()
		return nil, h, err
	}
	return c, h, nil
}

// accept reads the answer of c, which may be an error of the program's own.
func (h *hello) accept(c *child, line []byte) error {
	var failed struct {
		Error string `json:"error"`
	}
	if json.Unmarshal(line, &failed) == nil && failed.Error != "" {
		return fmt.Errorf("%s reports an error at hello:\n%s", c.name, c.endOfError(failed.Error))
	}
	if err := h.read(line); err != nil {
		return c.mistake("hello", line, err)
	}
	return nil
}

func (h *hello) read(line []byte) error {
	// Another format may have other fields, so its number is checked first.
	var head struct {
		Format uint64 `json:"format"`
	}
	if json.Unmarshal(line, &head) == nil && head.Format != Format {
		return fmt.Errorf(`"format" must be %d, the only one that this release of quorate speaks`, Format)
	}
	if err := decode(line, h); err != nil {
		return err
	}
	if !regexp.MustCompile(`^[A-Za-z0-9][\w.-]{0,63}$`).MatchString(h.Name) {
		return errors.New(`"name" must have 1 to 64 letters, digits, dots, dashes and underscores, and begin with a letter or a digit`)
	}
	if h.Version == "" {
		return errors.New(`it needs the field "version"`)
	}
	return cmp.Or(h.checkKind(), checkOptions(h.Options))
}

func (h *hello) checkKind() error {
	fields := []field{{"peer_protocol", h.PeerProtocol != nil}, {"capabilities", h.Capabilities != nil}, {"max_value_bytes", h.MaxValueBytes != nil}}
	switch h.Kind {
	case KindAlgorithm:
		if err := checkFields(fields, []string{"peer_protocol"}, []string{"capabilities"}); err != nil {
			return fmt.Errorf("an algorithm %w", err)
		}
		for _, name := range h.Capabilities {
			if _, known := capabilities[name]; !known {
				return fmt.Errorf("there is no capability %q; choose from %v", name, slices.Sorted(maps.Keys(capabilities)))
			}
		}
	case KindStore:
		if err := checkFields(fields, []string{"max_value_bytes"}, nil); err != nil {
			return fmt.Errorf("a store %w", err)
		}
		if n := *h.MaxValueBytes; n < minValueBytes || n > maxValueBytes {
			return fmt.Errorf(`"max_value_bytes" must be from %d to %d`, minValueBytes, maxValueBytes)
		}
	default:
		return fmt.Errorf(`"kind" must be %q or %q`, KindAlgorithm, KindStore)
	}
	return nil
}

// Kind returns KindAlgorithm or KindStore.
func (p *Program) Kind() string { return p.hello.Kind }

// Name returns the name that the program has given itself.
func (p *Program) Name() string { return p.hello.Name }

// Backend returns a new backend that runs on the program.
func (p *Program) Backend() consensus.Backend {
	if p.Kind() == KindStore {
		return stored.New(p.Driver())
	}
	return p.algorithmBackend()
}

// Close stops the program's processes. Calls that wait for them fail.
func (p *Program) Close() {
	p.mu.Lock()
	children := slices.Clone(p.children)
	p.mu.Unlock()
	for _, c := range children {
		c.close()
	}
}

// Serve is the bridge's main function: it runs a program as a plugin, and never returns.
func Serve(path string, args []string) {
	if os.Getenv(sdk.CookieKey) != sdk.CookieValue {
		fmt.Fprintf(os.Stderr, "This is the bridge for %s. A quorate broker starts it; it cannot be run by hand.\n", path)
		os.Exit(consensus.ExitConfig)
	}
	// These are meant for the host, but a service manager sends them to all processes. The child inherits this.
	signal.Ignore(syscall.SIGTERM, syscall.SIGINT, syscall.SIGHUP)
	p, err := Start(context.Background(), Config{Path: path, Args: args, Stderr: os.Stderr})
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(consensus.ExitConfig)
	}
	go func() { // a store, or an algorithm without logs, has no loop that would notice
		<-p.first.failed
		slog.Error("the backend cannot continue", "error", p.first.failure, "exit_code", consensus.ExitBug)
		os.Exit(consensus.ExitBug)
	}()
	sdk.Serve(p.Backend())
}
