package configs

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

const externalPathKey = "consensus/external/path"

// IsPluginPath reports whether a backend is given by the path of its executable. No name has a slash.
func IsPluginPath(backend string) bool { return strings.Contains(backend, "/") }

// SectionWith returns the backend whose executable is at path. Of several, it prefers the chosen one.
func (c *Config) SectionWith(path string) (name string, ok bool) {
	for _, name := range append([]string{c.Consensus.Backend, ExternalBackend}, slices.Sorted(maps.Keys(c.Consensus.Backends))...) {
		if b, _ := c.Definition(name); b.External.Path != "" && absolute(b.External.Path) == absolute(path) {
			return name, true
		}
	}
	return "", false
}

// PathKey returns the key that holds the path of a plugin.
func (c *Config) PathKey(name string) string {
	if SectionOf(name) == ExternalBackend && c.Consensus.TypedPath != "" {
		return choiceKey
	}
	return ExternalKey(name) + "/path"
}

// absolute leaves a path relative if the working directory is gone. Using the path then reports that.
func absolute(path string) string {
	if abs, err := filepath.Abs(path); err == nil {
		return abs
	}
	return path
}

// resolvePluginPath turns a path in consensus/backend into a name, because nodes agree on names and may have different
// paths. It is that of the section with this path, or else external.
func (l *loader) resolvePluginPath(c *Config) {
	x := &c.Consensus
	if !IsPluginPath(x.Backend) {
		return
	}
	typed := x.Backend
	path := l.readPath(choiceKey, typed)
	if name, ok := c.SectionWith(path); ok {
		x.Backend = name
		return
	}
	x.Backend = ExternalBackend
	if x.External.Path != "" {
		l.complain(choiceKey, l.place(choiceKey), fmt.Sprintf("is %s, but %s is %s: remove that key", typed, externalPathKey, x.External.Path))
		return
	}
	x.External.Path, x.TypedPath, l.origins[externalPathKey] = absolute(path), typed, l.origins[choiceKey]
	if x.External.SHA256 == "" && l.src.Dev {
		x.External.SHA256, _ = checksumOf(path) // demandChecksum explains a failure
	}
}

// demandChecksum reports that a plugin has no checksum, with the lines that add it.
func (l *loader) demandChecksum(c *Config, name, path string) {
	key := ExternalKey(name) + "/sha256"
	short := c.PathKey(name) == choiceKey
	sum, err := checksumOf(path)
	const required = "is required, so that the node runs no other file than the one you mean; if you trust %s, "
	switch {
	case err != nil && short:
		l.wrong(choiceKey, "cannot read the plugin %s: %s; %s", path, reason(err), l.pathAdvice(c.Consensus.TypedPath))
	case err != nil:
		l.wrong(key, "is required for an external backend; \"quorate plugin info %s\" prints it", path)
	case l.src.Path == "":
		l.wrong(key, required+"set %s=%s", path, envName(key), sum)
	case short:
		l.wrong(key, required+"write:\n\nconsensus:\n  backend: %s\n  external:\n    sha256: %s\n", path, text(c.Consensus.TypedPath), sum)
	default:
		var lines strings.Builder
		levels := strings.Split(ExternalKey(name), "/")
		for depth, level := range levels {
			fmt.Fprintf(&lines, "%s%s:\n", strings.Repeat("  ", depth), level)
		}
		indent := strings.Repeat("  ", len(levels))
		l.wrong(key, required+"write:\n\n%s%spath: %s\n%ssha256: %s\n", path, &lines, indent, text(path), indent, sum)
	}
}

// pathAdvice says how to correct the path of a plugin that cannot be read.
func (l *loader) pathAdvice(typed string) string {
	beside := absolute(filepath.Join(filepath.Dir(l.src.Path), typed))
	if isFile(beside) && !isFile(typed) {
		return "a relative path begins at the working directory, so write " + text(beside)
	}
	return "install its executable there, or correct the path"
}

// pathHint completes the complaint about an unknown backend, if a file was probably meant.
func (l *loader) pathHint(name string) string {
	for _, path := range []string{"./" + name, absolute(filepath.Join(filepath.Dir(l.src.Path), name))} {
		if isFile(path) {
			return "; for the plugin in the file of that name, write " + text(path)
		}
	}
	return ""
}

func isFile(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Mode().IsRegular()
}

func checksumOf(path string) (string, error) {
	if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() { // a pipe could block permanently
		return "", errors.New("not a regular file")
	}
	f, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer f.Close()
	h := sha256.New()
	if _, err := io.Copy(h, f); err != nil {
		return "", err
	}
	return fmt.Sprintf("%x", h.Sum(nil)), nil
}
