package main

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"
)

// entry is a file, a symbolic link or, if its name ends with a slash, a directory.
type entry struct {
	name    string
	mode    int64
	user    int // its group is always 0
	content []byte
	link    string // the target
}

func (e entry) isDir() bool { return strings.HasSuffix(e.name, "/") }

// collect returns a file or a directory tree under another name. It follows symbolic links, and takes nothing from the
// machine but the contents and whether a file is executable.
func collect(from, name string) ([]entry, error) {
	info, err := os.Stat(from)
	if err != nil {
		return nil, err
	}
	if !info.IsDir() {
		e := entry{name: name, mode: 0o644}
		if info.Mode()&0o100 != 0 {
			e.mode = 0o755
		}
		e.content, err = os.ReadFile(from)
		return []entry{e}, err
	}
	children, err := os.ReadDir(from)
	if err != nil {
		return nil, err
	}
	all := []entry{{name: name + "/", mode: 0o755}}
	for _, child := range children {
		below, err := collect(filepath.Join(from, child.Name()), path.Join(name, child.Name()))
		if err != nil {
			return nil, err
		}
		all = append(all, below...)
	}
	return all, nil
}

func (r release) writeTar(w io.Writer, entries []entry) error {
	out := tar.NewWriter(w)
	for _, e := range entries {
		header := &tar.Header{Name: e.name, Mode: e.mode, Uid: e.user, Size: int64(len(e.content)), ModTime: r.time}
		if e.link != "" {
			header.Typeflag, header.Linkname = tar.TypeSymlink, e.link
		}
		if err := out.WriteHeader(header); err != nil {
			return err
		}
		if _, err := out.Write(e.content); err != nil {
			return err
		}
	}
	return out.Close()
}

func (r release) tarGzip(entries []entry) ([]byte, error) {
	var b bytes.Buffer
	zipped := gzip.NewWriter(&b)
	err := errors.Join(r.writeTar(zipped, entries), zipped.Close())
	return b.Bytes(), err
}

func (r release) writeTarGzip(out string, entries []entry) error {
	content, err := r.tarGzip(entries)
	if err != nil {
		return err
	}
	return os.WriteFile(out, content, 0o644)
}

func (r release) archive(out string, paths []string) error {
	top := strings.TrimSuffix(filepath.Base(out), ".tar.gz")
	all := []entry{{name: top + "/", mode: 0o755}}
	for _, p := range paths {
		entries, err := collect(p, path.Join(top, filepath.Base(p)))
		if err != nil {
			return err
		}
		all = append(all, entries...)
	}
	return r.writeTarGzip(out, all)
}

var chartVersions = regexp.MustCompile(`(?m)^version: .*\nappVersion: .*$`)

// chart writes what helm package would, with the release's version. That is also the default tag of the image.
func (r release) chart(out, dir string) error {
	if err := checkVersion(r.version); err != nil {
		return err
	}
	top := filepath.Base(dir)
	entries, err := collect(dir, top)
	if err != nil {
		return err
	}
	var files []entry
	for _, e := range entries {
		if e.name == top+"/Chart.yaml" {
			if !chartVersions.Match(e.content) {
				return fmt.Errorf("%s/Chart.yaml needs version and appVersion on consecutive lines", dir)
			}
			e.content = chartVersions.ReplaceAllLiteral(e.content, fmt.Appendf(nil, "version: %s\nappVersion: %s", r.version[1:], r.version))
		}
		if !e.isDir() {
			files = append(files, e)
		}
	}
	return r.writeTarGzip(out, files)
}

// checksums writes a file for sha256sum --check.
func checksums(out string) error {
	dir, own := filepath.Split(out)
	files, err := collect(dir, ".")
	if err != nil {
		return err
	}
	var lines []byte
	for _, f := range files {
		if !f.isDir() && f.name != own {
			lines = fmt.Appendf(lines, "%x  %s\n", sha256.Sum256(f.content), f.name)
		}
	}
	return os.WriteFile(out, lines, 0o644)
}
