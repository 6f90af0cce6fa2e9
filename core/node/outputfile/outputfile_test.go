package outputfile

import (
	"context"
	"fmt"
	"io/fs"
	"net"
	"os"
	"strings"
	"syscall"
	"testing"

	"github.com/quorate/quorate/test/must"
)

func save(ctx context.Context, path string) error {
	f, err := Prepare(path, Secret, nil)
	if err != nil {
		return err
	}
	return f.Write(ctx, []byte("new"))
}

func wantError(t *testing.T, err error, part string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), part) {
		t.Errorf("got %v, want %q", err, part)
	}
}

// wantTree compares the working directory with a list of names, in which a regular file has its content.
func wantTree(t *testing.T, want string) {
	t.Helper()
	var got []string
	must.NoError(t, fs.WalkDir(os.DirFS("."), ".", func(name string, d fs.DirEntry, err error) error {
		if err == nil && d.Type().IsRegular() {
			var content []byte
			content, err = os.ReadFile(name)
			name += "=" + string(content)
		}
		got = append(got, name)
		return err
	}))
	if got := strings.Join(got[1:], " "); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestLinksAreFollowed(t *testing.T) {
	t.Chdir(t.TempDir())
	must.NoError(t, os.Mkdir("d", 0o700), os.WriteFile("old", []byte("older"), 0o644), os.Symlink("../old", "d/link"), os.Symlink("absent", "d/dangling"))
	must.NoError(t, save(t.Context(), "d/link"), save(t.Context(), "d/dangling"))
	wantTree(t, "d d/absent=new d/dangling d/link old=new")
	if info, err := os.Stat("old"); err != nil || info.Mode() != 0o600 {
		t.Errorf("got %v, %v, want a secret file", info, err)
	}
}

func TestStreams(t *testing.T) {
	t.Chdir(t.TempDir())
	must.NoError(t, syscall.Mkfifo("pipe", 0o600))
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	wantError(t, save(ended, "pipe"), "no process reads")
	read := make(chan []byte)
	go func() {
		content, _ := os.ReadFile("pipe")
		read <- content
	}()
	must.NoError(t, save(t.Context(), "pipe"))
	if got := <-read; string(got) != "new" {
		t.Errorf("the pipe delivered %q", got)
	}

	open, err := os.Create("open")
	must.NoError(t, err)
	defer open.Close()
	fmt.Fprint(open, "old,")
	must.NoError(t, save(t.Context(), fmt.Sprint("/dev/fd/", open.Fd())))

	var stdout strings.Builder
	f, err := Prepare("-", Secret, &stdout)
	must.NoError(t, err)
	must.NoError(t, f.Write(t.Context(), []byte("new")))
	if stdout.String() != "new" || !f.IsStdout() {
		t.Errorf("standard output got %q", &stdout)
	}
	wantTree(t, "open=old,new pipe")
}

func TestPrepareLeavesNoTrace(t *testing.T) {
	t.Chdir(t.TempDir())
	socket, err := net.Listen("unix", "socket")
	must.NoError(t, err, os.Symlink("loop", "loop"))
	defer socket.Close()
	for path, want := range map[string]string{"": "empty", ".": "a directory", "new/": "a directory", "a/b": "create the directory", "socket": "a socket", "loop": "symbolic links"} {
		_, err := Prepare(path, Public, nil)
		wantError(t, err, want)
	}
	_, err = Prepare("fine", Public, nil)
	must.NoError(t, err)
	wantTree(t, "loop socket")
}

func TestDirectoriesAreWrittenWhollyOrNotAtAll(t *testing.T) {
	t.Chdir(t.TempDir())
	good, bad := Entry{Name: "d/f", Content: []byte("1")}, Entry{Name: strings.Repeat("x", 300) + "/f"}
	wantError(t, NewDirectory("a/b", Secret, []Entry{good, bad}), "too long")
	wantError(t, NewDirectory("-", Secret, []Entry{good}), "name of a directory")
	wantTree(t, "")
	must.NoError(t, NewDirectory("a", Secret, []Entry{good, {Name: "e/old"}}))
	wantError(t, NewDirectory("a", Secret, nil), "not empty")

	root, err := os.OpenRoot("a")
	must.NoError(t, err)
	defer root.Close()
	good.Content = []byte("2")
	wantError(t, Update(root, Public, []Entry{good, bad}, []string{"e/old"}), "too long")
	wantTree(t, "a a/d a/d/f=1 a/e a/e/old=")
	must.NoError(t, Update(root, Public, []Entry{good}, []string{"e/old"}))
	wantTree(t, "a a/d a/d/f=2")
}

func TestOwnersAreKept(t *testing.T) {
	t.Chdir(t.TempDir())
	must.NoError(t, os.Mkdir("theirs", 0o700))
	if os.Chown("theirs", 4321, 4322) != nil {
		t.Skip("needs root")
	}
	must.NoError(t, NewDirectory("theirs", Secret, []Entry{{Name: "d/f"}}), save(t.Context(), "theirs/d/f"))
	for _, path := range []string{"theirs/d", "theirs/d/f"} {
		if info, err := os.Stat(path); err != nil || OwnerOf(info) != (Owner{4321, 4322}) {
			t.Errorf("%s has another owner: %v", path, err)
		}
	}
	must.NoError(t, os.Symlink("../ours", "theirs/link"), os.Lchown("theirs/link", 4321, 4322))
	wantError(t, save(t.Context(), "theirs/link"), "link belongs to user")
	wantTree(t, "theirs theirs/d theirs/d/f=new theirs/link")
}
