//go:build integration

package compat

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/quorate/quorate/test/must"
)

const installJava = "install Java 25, such as Debian's openjdk-25-jdk-headless"

// jvmArgs returns the arguments of a JVM tuned for startup time rather than speed.
func jvmArgs(classPath string, args ...string) []string {
	return append([]string{
		"-Xmx512m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1",
		// Kafka uses Unsafe and native codecs, and the JVM's warnings would mix with a tool's output.
		"--sun-misc-unsafe-memory-access=allow", "--enable-native-access=ALL-UNNAMED",
		"-cp", classPath,
	}, args...)
}

// compile compiles a file from the java directory into dir, and returns a class path with it and
// Kafka's jars. A Java runtime has the compiler's module, but no javac.
func compile(t *testing.T, dir, source string) string {
	t.Helper()
	need(t, "java", installJava)
	jars := javaClient(t)
	_, err := java(within(t, time.Minute), jars, "com.sun.tools.javac.Main", "-proc:none", "-d", dir, filepath.Join("java", source))
	must.NoError(t, err)
	return dir + string(os.PathListSeparator) + jars
}

// startJVM runs a class until kill is called or the test ends. If it exits early, exited is
// called. A failed test shows the end of its output.
func startJVM(t *testing.T, exited context.CancelCauseFunc, classPath, class string, args ...string) (kill func()) {
	t.Helper()
	dir := t.TempDir() // also for native libraries, which a killed JVM leaves behind
	log, err := os.Create(filepath.Join(dir, "jvm.log"))
	must.NoError(t, err)
	defer log.Close()
	ctx, cancel := context.WithCancel(t.Context())
	cmd := exec.CommandContext(ctx, "java", append(jvmArgs(classPath, "-Djava.io.tmpdir="+dir, class), args...)...)
	cmd.Stdout, cmd.Stderr = log, log
	t.Cleanup(cancel)
	must.NoError(t, cmd.Start())
	done := make(chan struct{})
	go func() {
		defer close(done)
		_ = cmd.Wait() // any exit but ours is a failure
		if ctx.Err() == nil {
			exited(fmt.Errorf("%s has exited: %v", class, cmd.ProcessState))
		}
	}()
	kill = func() {
		cancel()
		<-done
	}
	t.Cleanup(func() {
		kill()
		if out, err := os.ReadFile(log.Name()); err == nil && t.Failed() {
			t.Logf("%s:\n%s", class, out[max(0, len(out)-20_000):])
		}
	})
	return kill
}
