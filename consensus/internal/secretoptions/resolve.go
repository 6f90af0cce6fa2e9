package secretoptions

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/user"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"github.com/quorate/quorate/consensus"
)

// FileSuffix turns the name of a secret into that of the option that names its file.
const FileSuffix = "_file"

const maxFileBytes = 64 << 10

// Resolved holds options as the plugin gets them.
type Resolved struct {
	Options  json.RawMessage
	Secrets  []string // the values of all secrets in Options
	Problems []consensus.Diagnostic

	changed bool
}

// Resolve replaces each NAME_file in options by NAME, with the content of that file. Options that name no file stay byte
// for byte, even if they are not JSON.
func (s Schema) Resolve(options json.RawMessage) Resolved {
	r, all := Resolved{Options: options}, decode(options)
	r.walk(s, "", all, false)
	if r.changed {
		r.Options = encode(all)
	}
	return r
}

// walk resolves the value at path in place. Everything within a secret value is secret.
func (r *Resolved) walk(s Schema, path string, value any, secret bool) {
	secret = secret || s.Secret()
	switch value := value.(type) {
	case map[string]any:
		r.readFiles(s, path, value)
		for _, name := range slices.Sorted(maps.Keys(value)) {
			r.walk(s.Property(name), path+"/"+name, value[name], secret)
		}
	case []any:
		for i, item := range value {
			r.walk(s.items(), path+"/"+strconv.Itoa(i), item, secret)
		}
	case string, json.Number:
		if secret && value == Hidden {
			r.refuse(path, fmt.Errorf("%s only stands for the secret: give the secret itself, or name its file in %s%s", Hidden, strings.TrimPrefix(path, "/"), FileSuffix))
		} else if secret {
			r.Secrets = append(r.Secrets, fmt.Sprint(value))
		}
	}
}

func (r *Resolved) readFiles(s Schema, path string, options map[string]any) {
	for _, option := range slices.Sorted(maps.Keys(options)) {
		name, ok := s.fileOf(option)
		if !ok {
			continue
		}
		file := options[option]
		delete(options, option)
		r.changed = true
		if file == nil || file == "" {
			continue
		}
		if inline := options[name]; inline != nil && inline != "" {
			r.refuse(path+"/"+option, fmt.Errorf("%s is set too: remove one of them", name))
		} else if content, err := readFile(fmt.Sprint(file)); err != nil {
			r.refuse(path+"/"+option, err)
		} else {
			options[name] = content
		}
	}
}

func (r *Resolved) refuse(path string, why error) {
	r.Problems = append(r.Problems, consensus.Diagnostic{Path: strings.TrimPrefix(path, "/"), Message: why.Error()})
}

// expandHome replaces a leading ~ or ~user, as a shell would. A file that exists under the literal name comes first.
func expandHome(path string) string {
	first, _, _ := strings.Cut(path, "/")
	name, ok := strings.CutPrefix(first, "~")
	if _, err := os.Lstat(path); !ok || err == nil {
		return path
	}
	if name == "" {
		if home, err := os.UserHomeDir(); err == nil {
			return home + path[len(first):]
		}
	} else if u, err := user.Lookup(name); err == nil {
		return u.HomeDir + path[len(first):]
	}
	return path
}

// readFile returns the text in a file, without a byte order mark and final line ends. Unlike a password it may have
// several lines, as a private key does.
func readFile(path string) (string, error) {
	path = expandHome(path)
	info, err := os.Stat(path)
	switch {
	case errors.Is(err, os.ErrNotExist):
		return "", fmt.Errorf("%s does not exist: write the secret to it, or give the full path of its file", path)
	case err != nil:
		return "", fmt.Errorf("read the secret: %w", err)
	case !info.Mode().IsRegular():
		return "", fmt.Errorf("%s must be a regular file, because it is read at every start of the plugin", path)
	case info.Size() > maxFileBytes:
		return "", fmt.Errorf("%s is larger than %d KiB: name a file that holds only the secret", path, maxFileBytes>>10)
	}
	content, err := os.ReadFile(path)
	if err != nil {
		return "", fmt.Errorf("read the secret: %w", err)
	}
	// Decode as core/parse.TextReader does, which this package may not import.
	content, _, err = transform.Bytes(unicode.BOMOverride(transform.Nop), content)
	text := strings.TrimRight(string(content), "\r\n")
	switch {
	case err != nil, strings.Contains(text, "\x00"), !utf8.ValidString(text): // JSON would change invalid bytes
		return "", fmt.Errorf("%s is not text: save it as UTF-8", path)
	case text == "":
		return "", fmt.Errorf("%s is empty: write the secret to it", path)
	}
	return text, nil
}
