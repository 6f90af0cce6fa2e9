//go:build integration

package compat

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/test/must"
)

// kafkaTools runs Kafka's command line tools, one after the other, in one JVM.
type kafkaTools struct {
	t      *testing.T
	server string // --bootstrap-server
	in     io.Writer
	out    *bufio.Reader
}

// startTools starts the JVM. It ends with the test.
func startTools(t *testing.T, jars, server string) *kafkaTools {
	t.Helper()
	cmd := exec.CommandContext(within(t, toolsTime), "java", "-Xmx256m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1",
		"-Dorg.slf4j.simpleLogger.defaultLogLevel=error", "-cp", jars, filepath.Join("java", "Tools.java"))
	cmd.Stderr = os.Stderr
	in, err := cmd.StdinPipe()
	must.NoError(t, err)
	out, err := cmd.StdoutPipe()
	must.NoError(t, err)
	must.NoError(t, cmd.Start())
	t.Cleanup(func() {
		in.Close()
		_ = cmd.Wait() // its exit status does not matter
	})
	return &kafkaTools{t: t, server: server, in: in, out: bufio.NewReader(out)}
}

// run runs a tool of package org.apache.kafka.tools, which must succeed, and returns what
// it printed.
func (k *kafkaTools) run(tool string, args ...string) string {
	k.t.Helper()
	out, code := k.try(tool, args...)
	if code != "0" {
		k.t.Fatalf("%s %s exited with code %s:\n%s", tool, strings.Join(args, " "), code, out)
	}
	return out
}

// try runs a tool that may fail.
func (k *kafkaTools) try(tool string, args ...string) (printed, code string) {
	k.t.Helper()
	words := append([]string{"org.apache.kafka.tools." + tool, "--bootstrap-server", k.server}, args...)
	_, err := fmt.Fprintln(k.in, strings.Join(words, "\t"))
	must.NoError(k.t, err)
	var out strings.Builder
	for {
		line, err := k.out.ReadString('\n')
		if err != nil {
			k.t.Fatalf("%s: the JVM has exited: %v\n%s", tool, err, out.String())
		}
		if code, ok := strings.CutPrefix(line, "exit code "); ok {
			printed = strings.TrimSpace(out.String())
			k.t.Logf("%s %s\n%s", tool, strings.Join(args, " "), printed)
			return printed, strings.TrimSpace(code)
		}
		out.WriteString(line)
	}
}

// want runs a tool and looks for words in what it prints.
func (k *kafkaTools) want(words []string, tool string, args ...string) string {
	k.t.Helper()
	out := k.run(tool, args...)
	for _, w := range words {
		if !strings.Contains(out, w) {
			k.t.Errorf("%s %s does not print %q:\n%s", tool, strings.Join(args, " "), w, out)
		}
	}
	return out
}
