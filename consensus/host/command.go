package host

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"sync"
	"syscall"

	"github.com/hashicorp/go-plugin"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk"
)

// hostFD is the child's descriptor number for the first of ExtraFiles.
const hostFD = "3"

// inheritedEnv lists the environment variables that a plugin inherits. All others are withheld
// because they may hold secrets.
var inheritedEnv = []string{"PATH", "TMPDIR", "TZ", "GOMAXPROCS", "GOMEMLIMIT", "GOTRACEBACK", "QUORATE_PLUGIN_FAULT_DIR"}

// command returns the plugin's unstarted command. The plugin creates its socket in socketDir, and is killed
// when ctx ends.
func (s Spec) command(ctx context.Context, socketDir string, log *slog.Logger) (*exec.Cmd, error) {
	cmd := exec.CommandContext(ctx, "")                   // Path is set below, without a search of PATH
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // Ctrl-C should reach only the host
	if s.Name == External {
		if err := checkExecutable(s.Path, s.Key); err != nil {
			return nil, err
		}
		cmd.Path, cmd.Args = s.Path, append([]string{s.Path}, s.Args...)
	} else {
		self, err := selfPath()
		if err != nil {
			return nil, fmt.Errorf("find this executable: %w", err)
		}
		cmd.Path, cmd.Args = self, []string{os.Args[0], "plugin", "serve", s.Name}
	}
	cmd.Env = s.environment(socketDir, log)
	return cmd, nil
}

// selfPath returns a path to the running executable that works even if its file has been replaced.
func selfPath() (string, error) {
	if runtime.GOOS == "linux" {
		return "/proc/self/exe", nil
	}
	return os.Executable()
}

// environment builds the plugin's environment. The last value of a variable wins, so Env cannot override those that the
// SDK relies on.
func (s Spec) environment(socketDir string, log *slog.Logger) []string {
	env := []string{}
	for _, key := range inheritedEnv {
		if v, ok := os.LookupEnv(key); ok {
			env = append(env, key+"="+v)
		}
	}
	for key, v := range s.Env {
		env = append(env, key+"="+v)
	}
	level := slog.LevelInfo
	if log.Enabled(context.Background(), slog.LevelDebug) {
		level = slog.LevelDebug
	}
	return append(env,
		plugin.EnvUnixSocketDir+"="+socketDir,
		sdk.HostFDKey+"="+hostFD,
		sdk.LogLevelKey+"="+level.String(),
	)
}

func checkExecutable(path, key string) error {
	info, err := os.Stat(path)
	switch {
	case errors.Is(err, os.ErrNotExist):
		return finalError(consensus.ExitConfig, "the consensus plugin %s does not exist: install it there, or correct %s/path", path, key)
	case err != nil:
		return finalError(consensus.ExitConfig, "the consensus plugin %s cannot be used: %w", path, err)
	case !info.Mode().IsRegular() || info.Mode().Perm()&0o111 == 0:
		return finalError(consensus.ExitConfig, "the consensus plugin %s is not an executable file: run chmod +x on it, or correct %s/path", path, key)
	default:
		return nil
	}
}

// secureConfig returns a new checksum verifier, because a go-plugin verifier works for only one launch. It returns
// nil if no checksum is configured.
func (s Spec) secureConfig() *plugin.SecureConfig {
	if s.Name != External || s.SHA256 == "" {
		return nil
	}
	sum, _ := hex.DecodeString(s.SHA256) // Spec.complete has checked it
	return &plugin.SecureConfig{Checksum: sum, Hash: sha256.New()}
}

// wrongChecksum describes the actual and the expected checksum.
func (s Spec) wrongChecksum() error {
	return finalError(consensus.ExitConfig,
		"the consensus plugin %s has the SHA-256 %s, but %s/sha256 says %s: install the right file, or correct the setting",
		s.Path, fileSum(s.Path), s.Key, s.SHA256)
}

// Checksum returns the SHA-256 of the plugin's executable; empty if it cannot be read.
func (s Spec) Checksum() string {
	switch {
	case s.Name != External:
		return selfSum()
	case s.SHA256 != "":
		return strings.ToLower(s.SHA256) // it would not start with a different checksum
	}
	if sum := fileSum(s.Path); sum != unreadable {
		return sum
	}
	return ""
}

// knownSumVariable spares the thousands of nodes of a test run from hashing the same executable. Its value is the file's
// size, modification time in nanoseconds, and checksum. That checksum is only displayed, and admits no plugin.
const knownSumVariable = "TEST_QUORATE_SHA256"

// selfSum is the checksum of the running executable.
var selfSum = sync.OnceValue(func() string {
	path, err := selfPath()
	if err != nil {
		return ""
	}
	if sum := sumUnlessKnown(path, os.Getenv(knownSumVariable)); sum != unreadable {
		return sum
	}
	return ""
})

func sumUnlessKnown(path, known string) string {
	if info, err := os.Stat(path); err == nil {
		if sum, ok := strings.CutPrefix(known, fmt.Sprintf("%d %d ", info.Size(), info.ModTime().UnixNano())); ok {
			return sum
		}
	}
	return fileSum(path)
}

// unreadable is shown in place of a checksum that could not be computed.
const unreadable = "(unreadable)"

func fileSum(path string) string {
	f, err := os.Open(path)
	if err != nil {
		return unreadable
	}
	defer func() { _ = f.Close() }() // read-only, so no data can be lost
	h := sha256.New()
	if _, err := io.Copy(h, f); err != nil {
		return unreadable
	}
	return hex.EncodeToString(h.Sum(nil))
}
