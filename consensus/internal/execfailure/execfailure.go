// Package execfailure finds out why the system cannot run a file. The errors of exec mislead: "no such file or directory"
// may be about a loader or an interpreter, and "permission denied" about a mount.
package execfailure

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"strings"

	"golang.org/x/sys/unix"
)

const (
	// headBytes is how much of a file Linux reads to decide how to run it.
	headBytes = 256
	// maxInterpreters is how deeply Linux nests scripts.
	maxInterpreters = 4

	platform     = runtime.GOOS + "/" + runtime.GOARCH
	rightBuild   = "install a build for " + platform
	installAgain = "install the whole file again"
)

// Fault is what keeps a file from running.
type Fault struct {
	Problem string // continues a sentence that begins with the file's name
	Remedy  string
}

func fault(remedy, format string, args ...any) *Fault {
	return &Fault{Problem: fmt.Sprintf(format, args...), Remedy: remedy}
}

// Refused explains why exec has refused a file. It returns nil if it finds nothing.
func Refused(path string) *Fault { return refused(path, maxInterpreters) }

func refused(path string, interpreters int) *Fault {
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() {
		return fault("name an executable file", "is not a file that this user can reach")
	}
	if onNoexecMount(path) {
		return fault("install it on another file system, or mount this one without noexec", "is on a file system that is mounted with noexec")
	}
	if unix.Access(path, unix.X_OK) != nil {
		return fault("run chmod a+rx on it", "may not be run by this user (id %d)", os.Getuid())
	}
	head, readable := headOf(path)
	if !readable {
		return nil
	}
	if f := Damaged(path); f != nil {
		return f
	}
	begins := func(magic string) bool { return strings.HasPrefix(head, magic) }
	switch {
	case head == "":
		return fault(installAgain, "is empty")
	case begins("#!"):
		return refusedScript(head, interpreters)
	case begins(elfMagic):
		return refusedELF(path)
	case begins("\xcf\xfa\xed\xfe"), begins("\xca\xfe\xba\xbe"):
		if runtime.GOOS == "darwin" {
			return fault(rightBuild, "is built for another Mac than this one, which is %s", platform)
		}
		return fault(rightBuild, "is built for macOS, but this machine is %s", platform)
	case begins("MZ"):
		return fault(rightBuild, "is built for Windows, but this machine is %s", platform)
	case begins("\xef\xbb\xbf"), begins("\xff\xfe"), begins("\xfe\xff"):
		return fault("save it as UTF-8 without that mark", "begins with a byte order mark, which hides its #! line")
	case begins("\x1f\x8b"), begins("PK\x03\x04"), begins("\xfd7zXZ"), begins("\x28\xb5\x2f\xfd"), begins("!<arch>"):
		return fault("install the executable itself, or a script that starts it", "is an archive")
	}
	line, _, _ := strings.Cut(head, "\n")
	return fault("install the executable itself, or begin the script with a line such as #!/bin/sh", "is neither a program nor a script with a #! line (it begins with %.40q)", line)
}

// Damaged finds the faults with which a file may pass exec and then fail at once. It returns nil if there are none.
func Damaged(path string) *Fault {
	head, _ := headOf(path) // nothing is known about a file that cannot be read
	line, _, _ := strings.Cut(head, "\n")
	switch {
	case strings.HasPrefix(line, "#!") && strings.Contains(line, "\r"):
		return fault("convert them to LF, for example with dos2unix", "is a script with Windows line ends (CRLF)")
	case strings.HasPrefix(head, elfMagic) && isTruncated(path):
		return fault(installAgain, "is truncated")
	case strings.HasPrefix(head, elfMagic) && isLibrary(path):
		return fault("build an executable (in Go, without -buildmode)", "is a shared library, but a plugin is a program")
	}
	return nil
}

// IsELF reports whether f is a compiled program for Linux, which the kernel loads without opening its path again.
func IsELF(f io.ReaderAt) bool {
	magic := make([]byte, len(elfMagic))
	_, err := f.ReadAt(magic, 0)
	return err == nil && bytes.Equal(magic, []byte(elfMagic))
}

func refusedScript(head string, interpreters int) *Fault {
	const correct = "correct the script's #! line"
	line, _, whole := strings.Cut(head[len("#!"):], "\n")
	words := strings.Fields(line)
	switch {
	case len(words) == 0:
		return fault(correct, "names no interpreter")
	case !whole && len(head) == headBytes && len(words) == 1:
		return fault("name the interpreter by a shorter path", "has a #! line of more than %d bytes", headBytes-1)
	case interpreters == 0:
		return fault(correct, "is a script too")
	}
	if _, err := os.Stat(words[0]); errors.Is(err, os.ErrNotExist) {
		if !filepath.IsAbs(words[0]) {
			return fault(correct, "names the interpreter %s without its full path", words[0])
		}
		return fault("install it, or "+correct, "needs the interpreter %s, which does not exist", words[0])
	}
	if f := refused(words[0], interpreters-1); f != nil {
		return fault(f.Remedy, "needs the interpreter %s, which %s", words[0], f.Problem)
	}
	return nil
}

func headOf(path string) (_ string, readable bool) {
	f, err := os.Open(path)
	if err != nil {
		return "", false
	}
	defer f.Close()
	head, err := io.ReadAll(io.LimitReader(f, headBytes))
	return string(head), err == nil
}
