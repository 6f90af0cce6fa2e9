package main

import (
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

//go:embed delay.txt
var delaySource string

// hooks are the places in runtime/proc.go where a goroutine can be delayed: before it runs, and after it
// has woken or started another one.
var hooks = []struct{ function, before, call string }{
	{"func schedule(", "\texecute(gp, inheritTime)\n", "delay(gp)\n"},
	{"func ready(", "\n}\n", "\ndelay(getg().m.curg)"},
	{"func newproc(", "\n}\n", "\ndelay(gp)"},
}

// writeOverlay returns a file for go build -overlay that adds the delays to the runtime.
func writeOverlay(ctx context.Context, work string) (string, error) {
	root, err := outputLines(ctx, "", "go", "env", "GOROOT")
	if err != nil {
		return "", err
	}
	original := filepath.Join(strings.Join(root, ""), "src", "runtime", "proc.go")
	source, err := os.ReadFile(original)
	if err != nil {
		return "", err
	}
	changed, err := addDelays(string(source))
	if err != nil {
		return "", fmt.Errorf("%s: %w", original, err)
	}
	replacement, overlay := filepath.Join(work, "proc.go"), filepath.Join(work, "overlay.json")
	encoded, err := json.Marshal(map[string]map[string]string{"Replace": {original: replacement}})
	return overlay, errors.Join(err, os.WriteFile(replacement, []byte(changed), 0o600), os.WriteFile(overlay, encoded, 0o600))
}

func addDelays(source string) (string, error) {
	for _, h := range hooks {
		_, body, _ := strings.Cut(source, h.function)
		at := strings.Index(body, h.before)
		if at < 0 || at > strings.Index(body, "\n}\n") {
			return "", fmt.Errorf("%s) has changed in this version of Go; update the hooks in tools/flakes/overlay.go", h.function)
		}
		at += len(source) - len(body)
		source = source[:at] + h.call + source[at:]
	}
	return source + delaySource, nil
}
