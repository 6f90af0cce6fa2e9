package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
)

// catches remembers between runs which test caught each mutant.
type catches struct {
	path  string
	byKey map[string]catch
}

type catch struct{ Test, Checksum string }

func openCatches(path string) (*catches, error) {
	c := &catches{path: path, byKey: map[string]catch{}}
	data, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return c, os.MkdirAll(filepath.Dir(path), 0o755)
	}
	if err != nil {
		return nil, err
	}
	if err := json.Unmarshal(data, &c.byKey); err != nil {
		return nil, fmt.Errorf("read %s: %w; delete the file to start from scratch", path, err)
	}
	return c, nil
}

// killer returns the test that caught m, or "" if none did or the function has changed since.
func (c *catches) killer(m mutant) string {
	if earlier := c.byKey[m.key]; earlier.Checksum == m.checksum {
		return earlier.Test
	}
	return ""
}

// record saves a result immediately, so that an interrupted run can be resumed.
func (c *catches) record(m mutant, killer string) error {
	c.byKey[m.key] = catch{Test: killer, Checksum: m.checksum}
	return writeJSON(c.path, c.byKey)
}

func writeJSON(path string, value any) error {
	data, err := json.MarshalIndent(value, "", "\t")
	if err != nil {
		return err
	}
	if err := os.WriteFile(path+".tmp", data, 0o644); err != nil {
		return err
	}
	return os.Rename(path+".tmp", path)
}
