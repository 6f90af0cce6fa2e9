package corruptioncheck

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"github.com/quorate/quorate/core/cluster/logchecksum"
	"github.com/quorate/quorate/core/storage/disk"
)

const (
	// FileName is the file in a data directory that holds the findings, while there are any.
	FileName    = "stopped-logs"
	fileVersion = 1
)

// File stores a broker's findings. docs/formats/data-directory.md describes it.
type File struct {
	FS      disk.FS
	DataDir string
}

type content struct {
	Version int `json:"version"`
	logchecksum.Findings
}

func (f File) path() string { return filepath.Join(f.DataDir, FileName) }

// Load returns a registry with the stored findings.
func (f File) Load() (*logchecksum.Registry, error) {
	var c content
	data, err := disk.ReadFile(f.FS, f.path())
	if errors.Is(err, fs.ErrNotExist) {
		return logchecksum.NewRegistry(c.Findings), nil
	}
	if err != nil {
		return nil, fmt.Errorf("read the list of stopped logs: %w", err)
	}
	if err = json.Unmarshal(data, &c); err == nil && c.Version != fileVersion {
		err = fmt.Errorf("it has version %d, want %d", c.Version, fileVersion)
	}
	if err != nil {
		return nil, fmt.Errorf("read %s: %w; move it aside, and the node learns from its peers which logs are stopped", f.path(), err)
	}
	return logchecksum.NewRegistry(c.Findings), nil
}

func (f File) save(findings *logchecksum.Findings) error {
	if len(findings.Stops)+len(findings.Suspects) == 0 {
		return disk.RemoveIfThere(f.FS, f.path()) // if a crash brings it back, it is pruned again
	}
	data, err := json.Marshal(content{fileVersion, *findings})
	if err != nil {
		return err
	}
	return disk.ReplaceFile(f.FS, f.path(), append(data, '\n'))
}
