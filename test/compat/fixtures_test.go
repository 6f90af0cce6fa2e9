//go:build integration

package compat

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/test/must"
)

const fixturesPage = "../../docs/testing-applications.md"

// printedFiles writes the page's code blocks of a language to a new directory, under the names in their first lines.
// Each must equal its file in testdata/fixtures, which the linters read.
func printedFiles(t *testing.T, language string) (dir string, paths []string) {
	t.Helper()
	page, err := os.ReadFile(fixturesPage)
	must.NoError(t, err)
	dir = t.TempDir()
	for _, block := range regexp.MustCompile("(?s)```"+language+"\n((?:#|//) (\\S+)\n.*?)```").FindAllStringSubmatch(string(page), -1) {
		code, name := block[1], block[2]
		linted, err := os.ReadFile(filepath.Join("testdata", "fixtures", name))
		must.NoError(t, err)
		if code != string(linted) {
			t.Errorf("%s in %s differs from testdata/fixtures/%s", name, fixturesPage, name)
		}
		paths = append(paths, filepath.Join(dir, name))
		must.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(code), 0o600))
	}
	if blocks := strings.Count(string(page), "```"+language); blocks == 0 || len(paths) != blocks {
		t.Fatalf("%s has %d blocks of %s, of which %d start with a file name", fixturesPage, blocks, language, len(paths))
	}
	return dir, paths
}

// runFixture runs a test runner with quorate on its path. It must print passed, and leave no broker's files behind.
func runFixture(t *testing.T, passed string, runner ...string) {
	t.Helper()
	bin, temp := t.TempDir(), t.TempDir()
	target, err := filepath.Abs(binary)
	must.NoError(t, err)
	must.NoError(t, os.Symlink(target, filepath.Join(bin, "quorate")))
	path := "PATH=" + bin + string(os.PathListSeparator) + os.Getenv("PATH")
	out, err := combined(within(t, time.Minute), "env", append([]string{path, "TMPDIR=" + temp}, runner...)...)
	must.NoError(t, err)
	if !slices.ContainsFunc(out, func(line string) bool { return strings.Contains(line, passed) }) {
		t.Errorf("want %q in:\n%s", passed, strings.Join(out, "\n"))
	}
	if left := glob(t, temp, "quorate*"); len(left) > 0 {
		t.Errorf("the fixture left %q", left)
	}
}

//test:long
func TestPytestFixture(t *testing.T) {
	need(t, "python3", "apt-get install python3 python3-venv")
	dir, _ := printedFiles(t, "python")
	venv := t.TempDir()
	python := filepath.Join(venv, "bin", "python")
	install(t, "python3", "-m", "venv", venv)
	install(t, python, "-m", "pip", "install", "-q", "--no-compile", "confluent-kafka==2.16.2", "pytest==9.2.0")
	runFixture(t, "1 passed", python, "-m", "pytest", "-W", "error", dir)
}

//test:long
func TestJUnitFixture(t *testing.T) {
	need(t, "java", installJava)
	dir, sources := printedFiles(t, "java")
	jars := javaClient(t) + string(os.PathListSeparator) + mavenJars(t, "junit")
	_, err := java(within(t, time.Minute), jars, append([]string{"com.sun.tools.javac.Main", "-proc:none", "-d", dir}, sources...)...)
	must.NoError(t, err)
	launcher := jvmArgs(dir+string(os.PathListSeparator)+jars, "org.junit.platform.console.ConsoleLauncher", "execute", "--select-class=OrdersTest")
	runFixture(t, " 1 tests successful", append([]string{"java"}, launcher...)...)
}
