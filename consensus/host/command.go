package host

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"log/slog"
	"os"
	"strings"
	"sync"

	"github.com/quorate/quorate/consensus/internal/child"
	"github.com/quorate/quorate/consensus/sdk"
)

// hostFD is the child's descriptor number for the first of ExtraFiles.
const hostFD = "3"

// inheritedEnv lists the environment variables that a plugin inherits. All others are withheld
// because they may hold secrets.
var inheritedEnv = []string{"PATH", "TMPDIR", "TZ", "GOMAXPROCS", "GOMEMLIMIT", "GOTRACEBACK", "QUORATE_PLUGIN_FAULT_DIR"}

// program returns what to run. The plugin creates its socket in socketDir.
func (s Spec) program(socketDir string, log *slog.Logger) (child.Program, error) {
	env := s.environment(socketDir, log)
	if s.Name == External && !s.Lines {
		return child.Program{Path: s.Path, Args: append([]string{s.Path}, s.Args...), Env: env}, nil
	}
	self, err := child.Self()
	if err != nil {
		return child.Program{}, fmt.Errorf("find this executable: %w", err)
	}
	args := []string{"plugin", "serve", s.Name}
	if s.Name == External {
		args = BridgeArgs(s.Path, s.Args)
	}
	return child.Program{Path: self, Args: append([]string{os.Args[0]}, args...), Env: env}, nil
}

// BridgeArgs returns the arguments with which the current executable runs a program that speaks lines.
func BridgeArgs(path string, args []string) []string {
	return append([]string{"plugin", "bridge", path}, args...)
}

func inherited() []string {
	env := []string{}
	for _, key := range inheritedEnv {
		if v, ok := os.LookupEnv(key); ok {
			env = append(env, key+"="+v)
		}
	}
	return env
}

// Environment returns the variables that the plugin inherits, and those of Env.
func (s Spec) Environment() []string {
	env := inherited()
	for key, v := range s.Env {
		env = append(env, key+"="+v)
	}
	return env
}

// environment builds the plugin's environment. The last value of a variable wins, so Env cannot override those that the
// SDK relies on.
func (s Spec) environment(socketDir string, log *slog.Logger) []string {
	env := append(append(s.Environment(), "PLUGIN_MIN_PORT=10000", "PLUGIN_MAX_PORT=25000"), Greeting(socketDir)...) // go-plugin's defaults
	if log.Enabled(context.Background(), slog.LevelDebug) {
		env = append(env, sdk.LogLevelKey+"="+slog.LevelDebug.String())
	}
	return env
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
	path, err := child.Self()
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
		if sum, ok := strings.CutPrefix(known, fmt.Sprintf("%d %d ", info.Size(), info.ModTime().UnixNano())); ok { //nolint:forbidigo // a file's date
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
	sum, err := sumOf(f)
	if err != nil {
		return unreadable
	}
	return sum
}

func sumOf(r io.Reader) (string, error) {
	h := sha256.New()
	_, err := io.Copy(h, r)
	return hex.EncodeToString(h.Sum(nil)), err
}
