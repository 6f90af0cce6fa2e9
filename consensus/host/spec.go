package host

import (
	"cmp"
	"encoding/hex"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/internal/wire"
)

// External is the name of backends that are not built in.
const External = "external"

// Spec specifies which backend to run, and how.
type Spec struct {
	// Name is either External or a built-in backend, which is run as "plugin serve NAME" with the current executable.
	Name string
	// Path is the executable of an external backend.
	Path string
	// SHA256 is the expected checksum of Path, in hexadecimal. Empty disables the check.
	SHA256 string
	// Args are an external backend's arguments.
	Args []string
	// Lines means that Path speaks lines of JSON instead of gRPC. The current executable is then run as its bridge, with
	// [BridgeArgs], and must call Serve of package jsonlines.
	Lines bool
	// Label names an external backend in the log, where several may run. Empty means Name.
	Label string
	// Key is the setting that holds Path and SHA256, for error messages. Empty means consensus/external.
	Key string
	// PathKey is the setting that holds Path, if that is not below Key.
	PathKey string
	// Env is added to the plugin's otherwise minimal environment.
	Env map[string]string
	// RunDir holds the socket and must not be shared. It is created with mode 0700 if
	// missing. If its path is too long for a socket, a temporary directory is used
	// instead.
	RunDir string
	// AuthenticateByPID lets the host and a built-in plugin identify each other by the process ids that the kernel
	// reports for their socket, instead of by mutual TLS. That saves about a third of the CPU time of large entries.
	// The plugin must use sdk.Serve. External plugins, and systems that do not report process ids, still use TLS.
	AuthenticateByPID bool
	// Start is the backend's start configuration. A HostLease of zero means DefaultHostLease.
	Start consensus.StartConfig
	// Groups are opened at every start, with OpenRecover after the first. There may be none; see OpenGroup.
	Groups []consensus.GroupSpec
	// GroupsDir is where the host records the groups that OpenGroup has opened, so that Groups knows them after the
	// next Launch. It is created if missing. It must lie outside Start.DataDir, and be deleted together with it.
	GroupsDir string
	// Supervision controls how the process is monitored. The zero value means DefaultSupervision.
	Supervision Supervision
	// Retrying, if it is set, is called with the reason whenever the backend could not be
	// started and another attempt follows.
	Retrying func(reason error)
	// Reload, if it is set, lets restarts follow a changing configuration. Run then retries after every failure but
	// that of the disk.
	Reload *Reload
	// AwaitStore makes Launch wait while the backend's external store is unreachable, instead of failing. Restarts
	// always wait.
	AwaitStore bool
	// StandIn marks a process that runs on a copy of a replica's data, or in another replica's name. A backend on an
	// external store would act on the real log, so Launch fails with ErrLiveStore before it starts one.
	StandIn bool

	pidRefused *atomic.Bool // some sandboxes report wrong process ids, so later starts use TLS
}

// byPID reports whether the next process is authenticated by its id.
func (s Spec) byPID() bool {
	return s.AuthenticateByPID && s.Name != External && wire.HasPeerProcess && !s.pidRefused.Load()
}

// DefaultHostLease is how long a plugin runs without hearing from its host. The pipe
// signals a dead host sooner, but not a frozen one.
const DefaultHostLease = 10 * time.Second

// Supervision controls how a plugin's process is monitored and restarted.
type Supervision struct {
	StartTimeout   time.Duration // for the handshake and for Describe; other calls get 12 times as long; default 10 s
	HealthInterval time.Duration // between health checks; default 500 ms
	HealthTimeout  time.Duration // for one answer; default 1 s
	HealthMisses   int           // consecutive misses that count as a hang; default 3
	HangAfter      time.Duration // a loop stalled this long outside a sync is hung; default 3 s
	SlowSync       time.Duration // a sync this old makes the state "slow"; default 1 s
	StuckSync      time.Duration // a sync this old counts as hung; default 30 s
	DumpGrace      time.Duration // between SIGQUIT and SIGKILL of a hung process; default 1 s
	StopGrace      time.Duration // for an orderly stop, and again for the exit after it; default 5 s
	BackoffMin     time.Duration // before the first restart, doubled each time; default 100 ms
	BackoffMax     time.Duration // default 30 s
	BackoffReset   time.Duration // uptime that resets the backoff; default 60 s
	LockWait       time.Duration // how long to wait for a locked data directory; default 30 s
	CrashLimit     int           // crashes per minute above which the back-off stays at its maximum; default 5
	SlowCommit     time.Duration // has no effect: a host cannot tell whether a successor could win, so it never hands over
	SlowCommitFor  time.Duration // the window for the latency quantiles in Health; default 30 s
	LaunchAttempts int           // attempts by Launch on transient failures; default 3
}

// DefaultSupervision returns the production settings.
func DefaultSupervision() Supervision {
	return Supervision{
		StartTimeout:   10 * time.Second,
		HealthInterval: 500 * time.Millisecond,
		HealthTimeout:  time.Second,
		HealthMisses:   3,
		HangAfter:      3 * time.Second,
		SlowSync:       time.Second,
		StuckSync:      30 * time.Second,
		DumpGrace:      time.Second,
		StopGrace:      5 * time.Second,
		BackoffMin:     100 * time.Millisecond,
		BackoffMax:     30 * time.Second,
		BackoffReset:   time.Minute,
		LockWait:       30 * time.Second,
		CrashLimit:     5,
		SlowCommitFor:  30 * time.Second,
		LaunchAttempts: 3,
	}
}

// Validate reports every invalid setting.
func (s Supervision) Validate() error {
	var errs []error
	for _, d := range []struct {
		name  string
		value time.Duration
	}{
		{"start timeout", s.StartTimeout},
		{"health interval", s.HealthInterval},
		{"health timeout", s.HealthTimeout},
		{"hang after", s.HangAfter},
		{"slow sync", s.SlowSync},
		{"stuck sync", s.StuckSync},
		{"stop grace", s.StopGrace},
		{"minimum back-off", s.BackoffMin},
		{"lock wait", s.LockWait},
		{"slow commit window", s.SlowCommitFor},
	} {
		if d.value <= 0 {
			errs = append(errs, fmt.Errorf("%s must be positive", d.name))
		}
	}
	if s.BackoffMax < s.BackoffMin {
		errs = append(errs, errors.New("the maximum back-off is below the minimum"))
	}
	if s.HealthMisses < 1 || s.CrashLimit < 1 || s.LaunchAttempts < 1 {
		errs = append(errs, errors.New("health misses, crash limit and launch attempts must be at least 1"))
	}
	return errors.Join(errs...)
}

// complete fills in defaults and reports invalid settings.
func (s Spec) complete() (Spec, error) {
	if s.Supervision == (Supervision{}) {
		s.Supervision = DefaultSupervision()
	}
	s.pidRefused = new(atomic.Bool)
	s.Label, s.Key = cmp.Or(s.Label, s.Name), cmp.Or(s.Key, "consensus/external")
	if s.Start.HostLease == 0 {
		s.Start.HostLease = DefaultHostLease
	}
	// Allow a few election timeouts before treating a loop as hung.
	s.Supervision.HangAfter = max(s.Supervision.HangAfter, 3*s.Start.Timing.ElectionTimeout)
	if err := s.Supervision.Validate(); err != nil {
		return s, fmt.Errorf("supervision: %w", err)
	}
	switch {
	case s.Name == "":
		return s, errors.New("no backend is named")
	case s.Name == External && s.Path == "":
		return s, errors.New("an external backend needs the path of its executable")
	case s.Name != External && s.Path != "":
		return s, fmt.Errorf("backend %s is built in and takes no path", s.Name)
	case s.RunDir == "":
		return s, errors.New("no directory for the plugin's socket is set")
	}
	if b, err := hex.DecodeString(s.SHA256); err != nil || (s.SHA256 != "" && len(b) != 32) {
		return s, fmt.Errorf("sha256 %q is not 64 hexadecimal digits", s.SHA256)
	}
	return s, nil
}
