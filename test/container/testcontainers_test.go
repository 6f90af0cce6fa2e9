//go:build integration && linux

package container

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/quorate/quorate/test/must"
)

const (
	containersPage = repository + "/docs/operations/containers.md"
	programs       = "testdata/testcontainers"
)

// The real modules start the image, and their languages' clients produce and consume. The machine has no way out, so no
// image can be pulled.
//
//test:dist
func TestTestcontainers(t *testing.T) {
	img := theImage(t)
	need(t, "Testcontainers", "podman", "iptables")
	installed, err := filepath.Abs(repository + "/bin/testcontainers")
	must.NoError(t, err)
	sources, err := filepath.Abs(programs)
	must.NoError(t, err)
	m := &machine{t: t, dir: t.TempDir(), host: newNamespace(t)}
	socket := m.withPodman()
	m.run("docker load -i " + img.archive + " && docker tag quorate:latest quorate:7.0.0")
	// An empty home has no settings that could name another engine.
	m.env = append(m.env, "HOME="+m.dir, "DOCKER_HOST=unix://"+socket, "TESTCONTAINERS_HOST_OVERRIDE=localhost",
		"TESTCONTAINERS_RYUK_DISABLED=true", "TESTCONTAINERS_CHECKS_DISABLE=true", "TESTCONTAINERS_CONNECTION_MODE=docker_host")
	check := func(t *testing.T, command, want string) {
		t.Helper()
		got, err := m.try(command)
		must.NoError(t, err)
		if got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	needInstalled := func(t *testing.T, name string) {
		t.Helper()
		if _, err := os.Stat(filepath.Join(installed, name)); err != nil {
			t.Skipf("SKIPPED, and so not tested: this Testcontainers module; run test/container/testcontainers.sh (%v)", err)
		}
	}
	const consumed = "consumed hello\n"

	t.Run("go", func(t *testing.T) {
		_, err := output(exec.Command("go", "-C", sources+"/go", "build", "-buildvcs=false", "-o", m.dir+"/roundtrip", "."))
		must.NoError(t, err)
		check(t, "./roundtrip", consumed+"stopped with 0\n")
	})
	t.Run("java", func(t *testing.T) {
		need(t, "Testcontainers for Java", "java")
		needInstalled(t, "pom.xml")
		check(t, "java -XX:TieredStopAtLevel=1 -Duser.home=$HOME -cp '"+installed+"/jars/*' "+sources+"/java/RoundTrip.java", consumed+consumed+"listed orders\n"+consumed)
	})
	t.Run("python", func(t *testing.T) {
		needInstalled(t, "requirements.txt")
		check(t, installed+"/python/bin/python "+sources+"/python/round_trip.py", consumed+consumed)
	})
}

// block returns the page's only block in a language.
func block(t *testing.T, language string) string {
	t.Helper()
	found := regexp.MustCompile("(?s)```"+language+"\n(.*?)```").FindAllStringSubmatch(read(t, containersPage), -1)
	if len(found) != 1 {
		t.Fatalf("the page has %d blocks of %s; make a test run all of them", len(found), language)
	}
	return found[0][1]
}

//test:dist
func TestPageQuotesTheTestcontainersPrograms(t *testing.T) {
	words := func(code string) string { return strings.Join(strings.Fields(code), " ") }
	for language, file := range map[string]string{"go": "main.go", "java": "RoundTrip.java", "python": "round_trip.py"} {
		wantIn(t, file, words(read(t, filepath.Join(programs, language, file))), words(block(t, language)))
	}
}
