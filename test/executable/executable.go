// Package executable provides the quorate executable to the tests of real processes.
package executable

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
)

// Main is the body of a TestMain. It stores the executable's path in binary, calls run, and exits with its result.
// The executable is built unless QUORATE_BINARY names one.
func Main(binary *string, run func() int) {
	MainWithDir(binary, new(string), run)
}

// MainWithDir is like Main, and also provides a temporary directory that the tests share.
func MainWithDir(binary, dir *string, run func() int) {
	code, err := provide(binary, dir, run)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
	}
	os.Exit(code)
}

func provide(binary, dir *string, run func() int) (code int, err error) {
	if *dir, err = os.MkdirTemp("", "quorate-tests-"); err != nil {
		return 1, err
	}
	defer os.RemoveAll(*dir)
	*binary = os.Getenv("QUORATE_BINARY")
	if tags := buildTags(); *binary == "" || tags != "integration" { // a given executable lacks any further tag
		*binary = filepath.Join(*dir, "built", "quorate")
		build := exec.Command("go", "build", "-tags", tags, "-o", *binary, "github.com/quorate/quorate/cmd/quorate")
		build.Env = append(build.Environ(), "CGO_ENABLED=0") // as in make build
		if out, err := build.CombinedOutput(); err != nil {
			return 1, fmt.Errorf("build quorate: %w; if modules are missing, run make build first\n%s", err, out)
		}
	}
	return run(), nil
}

func buildTags() string {
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, s := range info.Settings {
			if s.Key == "-tags" {
				return s.Value
			}
		}
	}
	return ""
}
