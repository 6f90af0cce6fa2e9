package node

import (
	"errors"
	"os"
	"syscall"
)

// SocketDir creates a temporary directory for a plugin's socket, which the caller must remove. In a container with a
// read-only root, shared memory is the only writable place outside its volumes.
func SocketDir(pattern string) (string, error) {
	dir, err := os.MkdirTemp("", pattern)
	if errors.Is(err, syscall.EROFS) {
		if dir, err := os.MkdirTemp("/dev/shm", pattern); err == nil {
			return dir, nil
		}
	}
	return dir, err
}
