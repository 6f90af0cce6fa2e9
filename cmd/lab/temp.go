package lab

import (
	"os"
	"path/filepath"
)

// longestTemp is the longest parent directory that leaves room for the path of a plugin's socket.
const longestTemp = 46

// makeTemp creates the temporary directory of a cluster's nodes. A node whose data directory has a long path keeps its
// plugins' sockets there, and cannot remove them when it is killed.
func makeTemp() (string, error) {
	parent := os.TempDir()
	if len(parent) > longestTemp || !filepath.IsAbs(parent) {
		parent = "/tmp"
	}
	return os.MkdirTemp(parent, "lab-")
}

// removeTemp tries more than once, because the plugin of a killed node may still be creating its socket.
func removeTemp(dir string) (err error) {
	for range 3 {
		if err = os.RemoveAll(dir); err == nil {
			break
		}
	}
	return err
}
