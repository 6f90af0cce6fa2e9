package host

import (
	"io"
	"os"
	"testing"

	"github.com/quorate/quorate/consensus/internal/child"
	"github.com/quorate/quorate/test/must"
)

func TestVerifiedBuildRunsAlthoughItsPathIsTaken(t *testing.T) {
	dir := t.TempDir()
	spec := Spec{Name: External, Path: dir + "/sh", SHA256: fileSum("/bin/sh")}
	must.NoError(t, os.Symlink("/bin/sh", spec.Path))
	b, err := spec.openBuild()
	must.NoError(t, err)
	defer b.close()
	install(t, spec.Path, "echo another build")

	read, write := io.Pipe()
	program := child.Program{Path: spec.Path, Args: []string{"sh", "-c", "read name </proc/$$/comm; echo $name"}}
	c := child.Command{Program: program, Stdout: write, Stderr: &stderrLog{log: discard()}}
	b.pin(&c, t.TempDir())
	p, err := child.Start(c)
	must.NoError(t, err)
	defer p.Kill()
	if out, _ := io.ReadAll(read); string(out) != "sh\n" {
		t.Errorf("got %q, want the verified program under its own name", out)
	}
}

func TestBusyFileIsRetried(t *testing.T) {
	t.Parallel()
	spec := script(t, servePlugin)
	writer, err := os.OpenFile(spec.Path, os.O_WRONLY, 0)
	must.NoError(t, err)
	defer writer.Close()
	spec.Supervision.LaunchAttempts = 100
	spec.Retrying = func(reason error) {
		wantText(t, reason, "is being written")
		writer.Close()
	}
	launch(t, spec)
}
