package replica

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/quorate/quorate/core/cluster/metadata/trie"
	"github.com/quorate/quorate/protocol/record"
)

// crash ends a broker as a power cut does: what was not synced is gone.
func (c *cluster) crash(id int32) {
	n := c.nodes[id]
	n.dead.Store(true) // drops its requests and responses
	c.restarts++
	dir := fmt.Sprintf("%s/%d-%d", c.root, id, c.restarts)
	for p := range trie.Values(n.m.partitions.current()) {
		copyCrashed(c.t, p, fmt.Sprintf("%s/%s", dir, p))
	}
	n.stop()
	if disk, ok := n.m.cfg.FS.(*faultFS); ok {
		disk.letGo() // otherwise Run would never return
	}
	if err := <-n.done; err != nil {
		c.t.Errorf("broker %d: Run: %v", id, err)
	}
	n.dir = dir
}

// copyCrashed copies a partition up to its durable end. It holds the partition's mutex to prevent
// a truncation.
func copyCrashed(t tester, p *Partition, to string) {
	p.inSync.mu.Lock()
	defer p.inSync.mu.Unlock()
	end := p.log.Durable()
	if err := p.host.files.Flush(); err != nil { // stands in for the replay, because the copy has no commit log
		t.Fatalf("flush: %v", err)
	}
	for err := os.CopyFS(to, os.DirFS(p.dir)); err != nil; err = os.CopyFS(to, os.DirFS(p.dir)) {
		if !errors.Is(err, fs.ErrNotExist) { // a temporary file that was renamed
			t.Fatalf("copy: %v", err)
		}
		if err := os.RemoveAll(to); err != nil {
			t.Fatalf("copy: %v", err)
		}
	}
	segments, err := filesOf(to, ".log")
	if err != nil {
		t.Fatalf("list segments: %v", err)
	}
	for _, file := range segments {
		if err := cutLog(file, end); err != nil {
			t.Fatalf("cut %s: %v", file, err)
		}
	}
}

func filesOf(dir, suffix string) ([]string, error) {
	entries, err := os.ReadDir(dir)
	var files []string
	for _, e := range entries {
		if bytes.HasSuffix([]byte(e.Name()), []byte(suffix)) {
			files = append(files, dir+"/"+e.Name())
		}
	}
	return files, err
}

func cutLog(file string, end int64) error {
	data, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	at := 0
	for batch, err := range record.Split(data) {
		if err != nil || batch.BaseOffset() >= end {
			break
		}
		at += len(batch)
	}
	return os.Truncate(file, int64(at))
}
