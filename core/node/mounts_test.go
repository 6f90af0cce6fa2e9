package node

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/quorate/quorate/core/storage/missingmount"
	"github.com/quorate/quorate/test/must"
)

func TestNoDirectoryBeginsWithoutItsDisk(t *testing.T) {
	const owner = "data/meta.properties"
	for name, tt := range map[string]struct {
		missing, walDir string
		files           []string
		want            string
	}{
		"the data directory":            {missing: "data", want: "data directory"},
		"a stray file is no data":       {missing: "data", files: []string{"data/NOT_MOUNTED"}, want: "data directory"},
		"a parent":                      {missing: ".", want: "data directory"},
		"another disk":                  {missing: "database", want: "<nil>"},
		"a data directory in use":       {missing: "data", files: []string{owner}, want: "<nil>"},
		"the commit log":                {missing: "fast", walDir: "fast/wal", files: []string{owner}, want: "kafka/wal.dir"},
		"a commit log in use":           {missing: "fast", walDir: "fast/wal", files: []string{owner, "fast/wal/id"}, want: "<nil>"},
		"the default commit log":        {missing: "data/wal", files: []string{owner}, want: "data/wal is in /etc/fstab"},
		"a metadata log":                {missing: "data/consensus/solo", files: []string{owner}, want: "solo is in /etc/fstab"},
		"a metadata log that is in use": {missing: "data/consensus", files: []string{owner, "data/consensus/log"}, want: "<nil>"},
	} {
		root := t.TempDir()
		for _, file := range tt.files {
			path := filepath.Join(root, file)
			must.NoError(t, os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte("node.id=1\n"), 0o600))
		}
		walDir := ""
		if tt.walDir != "" {
			walDir = filepath.Join(root, tt.walDir)
		}
		disks := missingmount.Read(fstest.MapFS{
			"proc/self/mounts": {Data: []byte("/dev/a / ext4 rw\n")},
			"etc/fstab":        {Data: []byte("/dev/b " + filepath.Join(root, tt.missing) + " ext4\n")},
		})
		if got := fmt.Sprint(checkMounts(filepath.Join(root, "data"), walDir, disks)); !strings.Contains(got, tt.want) {
			t.Errorf("%s: got %s, want %s", name, got, tt.want)
		}
	}
}
