// Package faults injects storage faults into a plugin for the conformance kit. A backend
// calls [BeforeWrite], [BeforeSync] or [BeforeRead] before each log operation and treats
// an error as a failure of that operation. Unless QUORATE_PLUGIN_FAULT_DIR is set, which brokers
// never do, each call costs one comparison.
//
// The variable names a directory. A file in it called "write", "sync" or "read" controls
// those operations:
//
//	error ENOSPC     they fail; also EIO
//	delay 200ms      they take that much longer
//	hold             they wait until the file is gone
//
// The first operation creates the file "armed", which tells the kit that the plugin
// supports injection. The directory is the whole interface, so plugins in other languages
// can implement it too.
package faults

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"time"
)

// DirKey is the variable that names the directory.
const DirKey = "QUORATE_PLUGIN_FAULT_DIR"

// Armed is the file that the plugin creates there.
const Armed = "armed"

// File names of the operations.
const (
	Write = "write"
	Sync  = "sync"
	Read  = "read"
)

// process is this process's injector.
var process = sync.OnceValue(func() *Injector { return In(os.Getenv(DirKey)) })

// BeforeWrite is called before a write to the log or the vote.
func BeforeWrite() error { return process().Before(Write) }

// BeforeSync is called before a sync.
func BeforeSync() error { return process().Before(Sync) }

// BeforeRead is called before the log is read, at recovery or later.
func BeforeRead() error { return process().Before(Read) }

// Injector looks for faults in one directory. Its methods may be called concurrently, and on a nil receiver.
type Injector struct {
	dir   string
	armed sync.Once
}

// In returns an injector for dir. If dir is empty it returns nil, which injects nothing.
func In(dir string) *Injector {
	if dir == "" {
		return nil
	}
	return &Injector{dir: dir}
}

var errnos = map[string]syscall.Errno{"ENOSPC": syscall.ENOSPC, "EIO": syscall.EIO}

// Before applies the operation's fault by waiting or returning an error. An unreadable or
// malformed file is also an error, because silently skipping a fault would let a test
// pass.
func (i *Injector) Before(operation string) error {
	if i == nil {
		return nil
	}
	var err error
	i.armed.Do(func() { err = os.WriteFile(filepath.Join(i.dir, Armed), nil, 0o600) })
	if err != nil {
		return fmt.Errorf("fault injection: %w", err)
	}
	for {
		data, err := os.ReadFile(filepath.Join(i.dir, operation))
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		if err != nil {
			return fmt.Errorf("fault injection: %w", err)
		}
		if strings.TrimSpace(string(data)) != "hold" {
			return i.apply(operation, data)
		}
		<-time.After(time.Millisecond)
	}
}

// Holds reports whether an operation would wait now, without waiting.
func (i *Injector) Holds(operation string) bool {
	if i == nil {
		return false
	}
	data, err := os.ReadFile(filepath.Join(i.dir, operation))
	return err == nil && strings.TrimSpace(string(data)) == "hold"
}

// apply applies the fault that data describes.
func (i *Injector) apply(operation string, data []byte) error {
	what, value, _ := strings.Cut(strings.TrimSpace(string(data)), " ")
	switch what {
	case "error":
		if errno, ok := errnos[value]; ok {
			return fmt.Errorf("%s (injected): %w", operation, errno)
		}
	case "delay":
		if d, err := time.ParseDuration(value); err == nil {
			<-time.After(d)
			return nil
		}
	}
	return fmt.Errorf("fault injection: %s in %s is not understood: %q", operation, i.dir, data)
}
