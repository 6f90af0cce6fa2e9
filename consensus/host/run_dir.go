package host

import (
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/quorate/quorate/consensus"
)

const (
	// maxSocketPath is below the limit for a socket address (107 bytes, 103 on some systems).
	maxSocketPath = 100
	// socketNameLength is the length of go-plugin's socket names: "/plugin" and digits.
	socketNameLength = 18
)

// prepareRunDir creates dir, or a short stand-in for it, and removes the sockets left by killed plugins. It returns the
// directory to use.
func prepareRunDir(dir string) (string, error) {
	abs, err := filepath.Abs(dir)
	if err != nil {
		return "", fmt.Errorf("socket directory: %w", err)
	}
	if fitsSocket(abs) {
		return abs, claimDir(abs)
	}
	sum := sha256.Sum256([]byte(abs))
	standIn, err := inTemporaryDir(fmt.Sprintf("quorate-%x", sum[:6]), claimDir)
	if err != nil {
		return "", finalError(consensus.ExitConfig, "the path %s has %d bytes, but a socket's directory may have only %d, and %w",
			abs, len(abs), maxSocketPath-socketNameLength, err)
	}
	return standIn, nil
}

// SocketDir creates a temporary directory for a plugin's socket, whose name begins with prefix. The caller must remove it.
func SocketDir(prefix string) (string, error) {
	return inTemporaryDir(prefix+rand.Text()[:10], func(dir string) error { return os.Mkdir(dir, 0o700) })
}

// inTemporaryDir creates the directory name in the first temporary directory that can hold a socket. In a container
// with a read-only root, shared memory is the only writable place outside its volumes.
func inTemporaryDir(name string, create func(dir string) error) (string, error) {
	var reasons []string
	for _, parent := range slices.Compact([]string{os.TempDir(), "/tmp", "/dev/shm"}) {
		dir, err := filepath.Abs(filepath.Join(parent, name))
		if err == nil && !fitsSocket(dir) {
			err = fmt.Errorf("%s is too long", parent)
		}
		if err == nil {
			err = create(dir)
		}
		if err == nil {
			return dir, nil
		}
		reasons = append(reasons, err.Error())
	}
	return "", fmt.Errorf("no temporary directory can hold the plugin's socket (%s): set TMPDIR to a writable directory with a short path", strings.Join(reasons, "; "))
}

func fitsSocket(dir string) bool { return len(dir)+socketNameLength <= maxSocketPath }

func claimDir(dir string) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return fmt.Errorf("socket directory: %w", err)
	}
	if err := makePrivate(dir); err != nil {
		return err
	}
	if err := unix.Access(dir, unix.W_OK); err != nil { // it may date from before its file system became read-only
		return fmt.Errorf("socket directory: %s: %w", dir, err)
	}
	return removeSockets(dir)
}

// makePrivate ensures that no other user can create a socket in a directory. The stand-in under the temporary
// directory has a predictable name.
func makePrivate(dir string) error {
	info, err := os.Lstat(dir)
	if err != nil {
		return fmt.Errorf("socket directory: %w", err)
	}
	st, ok := info.Sys().(*syscall.Stat_t)
	if !info.IsDir() || (ok && int(st.Uid) != os.Getuid()) {
		return fmt.Errorf("socket directory: %s belongs to another user", dir)
	}
	if info.Mode().Perm()&0o022 == 0 {
		return nil
	}
	// Kubernetes opens a whole volume to a group. The caller removes any socket that was created meanwhile.
	if err := os.Chmod(dir, 0o700); err != nil {
		return fmt.Errorf("socket directory: %s can be written by others: run chmod 700 on it: %w", dir, err)
	}
	return nil
}

// removeSockets also removes the links of build.pin.
func removeSockets(dir string) error {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return fmt.Errorf("socket directory: %w", err)
	}
	for _, e := range entries {
		target, _ := os.Readlink(filepath.Join(dir, e.Name())) // empty unless it is a link
		if e.Type()&fs.ModeSocket == 0 && !strings.HasPrefix(target, pinPrefix) {
			continue
		}
		if err := os.Remove(filepath.Join(dir, e.Name())); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("socket directory: %w", err)
		}
	}
	return nil
}
