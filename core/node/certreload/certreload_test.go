package certreload

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/consensus/consensustest/testcert"
	"github.com/quorate/quorate/test/must"
)

// issuer is a test CA.
type issuer struct{ *testcert.Authority }

func newIssuer() issuer {
	return issuer{testcert.NewAuthority(testcert.Subject{CommonName: "ca", NotAfter: time.Now().Add(1000 * time.Hour)})}
}

func (i issuer) issue(from, until time.Duration) Material {
	c := i.Issue(testcert.Subject{CommonName: "node", Names: []string{"node"}, NotBefore: time.Now().Add(from), NotAfter: time.Now().Add(until)})
	return Material{CA: c.CA, Cert: c.Cert, Key: c.Key}
}

func TestCheckPeer(t *testing.T) {
	ca, other := newIssuer(), newIssuer()
	good := ca.issue(-time.Hour, time.Hour)
	tests := []struct {
		name string
		m    Material
		want string // substring of the error, or "" for none
	}{
		{"good", good, ""},
		{"mismatched key", Material{good.CA, good.Cert, ca.issue(0, time.Hour).Key}, "private key does not match"},
		{"no PEM", Material{good.CA, []byte("x"), good.Key}, "failed to find any PEM data"},
		{"expired", ca.issue(-2*time.Hour, -time.Hour), "expired on"},
		{"not valid yet", ca.issue(time.Hour, 2*time.Hour), "not valid before"},
		{"untrusted CA", Material{other.Cert, good.Cert, good.Key}, "other nodes would refuse"},
		{"no authority in the file", Material{[]byte("x"), good.Cert, good.Key}, "holds no PEM certificate"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			err := tt.m.CheckPeer()
			if tt.want == "" && err != nil || tt.want != "" && (err == nil || !strings.Contains(err.Error(), tt.want)) {
				t.Errorf("got %v, want %q", err, tt.want)
			}
		})
	}
}

// buffer is a log buffer that is safe for concurrent use.
type buffer struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (b *buffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.b.Write(p)
}

func (b *buffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.b.String()
}

func (b *buffer) Reset() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.b.Reset()
}

// watching is a watcher on three files, and the last value it delivered.
type watching struct {
	dir   string
	files Files
	log   buffer
	used  atomic.Pointer[Material]
	w     *Watcher
}

func watch(ctx context.Context, t *testing.T, dir string, files Files) *watching {
	t.Helper()
	now, err := files.Read()
	must.NoError(t, err)
	h := &watching{dir: dir, files: files}
	h.used.Store(&now)
	h.w = NewWatcher(Interval, slog.New(slog.NewTextHandler(&h.log, nil)))
	h.w.Add("test", files, now, func(_ context.Context, m Material) error {
		if err := m.CheckPeer(); err != nil {
			return err
		}
		h.used.Store(&m)
		return nil
	})
	go h.w.Run(ctx)
	return h
}

func (h *watching) write(t *testing.T, m Material) {
	t.Helper()
	must.NoError(t, errors.Join(os.WriteFile(h.files.CA, m.CA, 0o600), os.WriteFile(h.files.Cert, m.Cert, 0o600), os.WriteFile(h.files.Key, m.Key, 0o600)))
}

func TestWatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		ca := newIssuer()
		dir := t.TempDir()
		files := Files{filepath.Join(dir, "ca.pem"), filepath.Join(dir, "tls.crt"), filepath.Join(dir, "tls.key")}
		h := &watching{files: files}
		first := ca.issue(-time.Hour, 100*time.Hour)
		h.write(t, first)
		h = watch(ctx, t, dir, files)
		poll := func(n int) { // runs n polls
			time.Sleep(time.Duration(n) * Interval)
			synctest.Wait()
		}
		uses := func(what string, m Material) {
			t.Helper()
			if !h.used.Load().equal(m) {
				t.Errorf("%s: the wrong certificates are in use\n%s", what, h.log.String())
			}
		}
		time.Sleep(Interval / 2) // between two polls
		second := ca.issue(-time.Hour, 200*time.Hour)
		h.write(t, second)
		poll(1)
		uses("new files", second)

		// The certificate comes before its key, and that must not be reported.
		third := ca.issue(-time.Hour, 300*time.Hour)
		must.NoError(t, os.WriteFile(files.Cert, third.Cert, 0o600))
		poll(1)
		uses("new certificate, old key", second)
		must.NoError(t, os.WriteFile(files.Key, third.Key, 0o600))
		poll(1)
		uses("new certificate and key", third)
		if strings.Contains(h.log.String(), "level=ERROR") {
			t.Errorf("a change in progress was reported as a problem:\n%s", h.log.String())
		}

		for _, bad := range []struct {
			name string
			m    Material
			want string
		}{
			{"rubbish", Material{third.CA, []byte("rubbish"), third.Key}, "failed to find any PEM data"},
			{"expired", ca.issue(-2*time.Hour, -time.Hour), "expired on"},
			{"unknown CA, no key", Material{third.CA, newIssuer().issue(0, time.Hour).Cert, nil}, "failed to find any PEM data in key"},
		} {
			h.log.Reset()
			h.write(t, bad.m)
			poll(5)
			uses(bad.name, third)
			if got := h.log.String(); strings.Count(got, "level=ERROR") != 1 || !strings.Contains(got, bad.want) || !strings.Contains(got, "the old ones are kept") {
				t.Errorf("%s: want one error that names the cause, got log:\n%s", bad.name, got)
			}
		}
		h.log.Reset()
		must.NoError(t, os.Remove(files.Cert))
		poll(5)
		uses("no file", third)
		if got := h.log.String(); strings.Count(got, "level=ERROR") != 1 || !strings.Contains(got, "tls.crt: no such file") {
			t.Errorf("no file: want one error that names the cause, got log:\n%s", got)
		}
		h.write(t, second)
		poll(1)
		uses("valid files again", second)

		h.write(t, third)
		h.w.LookNow()
		synctest.Wait() // no time passes
		uses("after LookNow", third)
	})
}

// Kubernetes, and therefore cert-manager, swaps a symlink to a directory of files.
func TestWatchSwitchedLink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		ca := newIssuer()
		dir := t.TempDir()
		put := func(version string, m Material) {
			in := filepath.Join(dir, version)
			must.NoError(t, os.Mkdir(in, 0o700))
			for name, b := range map[string][]byte{"ca.crt": m.CA, "tls.crt": m.Cert, "tls.key": m.Key} {
				must.NoError(t, os.WriteFile(filepath.Join(in, name), b, 0o600))
			}
			must.NoError(t, os.Symlink(version, filepath.Join(dir, "..data_tmp")))
			must.NoError(t, os.Rename(filepath.Join(dir, "..data_tmp"), filepath.Join(dir, "..data")))
		}
		first, second := ca.issue(-time.Hour, time.Hour), ca.issue(-time.Hour, time.Hour)
		put("..1", first)
		for _, name := range []string{"ca.crt", "tls.crt", "tls.key"} {
			must.NoError(t, os.Symlink(filepath.Join("..data", name), filepath.Join(dir, name)))
		}
		h := watch(ctx, t, dir, Files{filepath.Join(dir, "ca.crt"), filepath.Join(dir, "tls.crt"), filepath.Join(dir, "tls.key")})
		put("..2", second)
		must.NoError(t, os.RemoveAll(filepath.Join(dir, "..1")))
		time.Sleep(Interval + Interval/2)
		synctest.Wait()
		if !h.used.Load().equal(second) {
			t.Errorf("the wrong certificates are in use\n%s", h.log.String())
		}
	})
}

// Certificates can be read in the text encodings that Windows uses.
func TestReadAsSavedByWindows(t *testing.T) {
	want := newIssuer().issue(-time.Hour, time.Hour)
	utf16 := func(b []byte) []byte {
		out := []byte{0xFF, 0xFE}
		for _, c := range b {
			out = append(out, c, 0)
		}
		return out
	}
	for name, save := range map[string]func([]byte) []byte{
		"unchanged":         func(b []byte) []byte { return b },
		"CRLF":              func(b []byte) []byte { return bytes.ReplaceAll(b, []byte("\n"), []byte("\r\n")) },
		"a byte order mark": func(b []byte) []byte { return append([]byte("\ufeff"), b...) },
		"UTF-16":            utf16,
	} {
		dir := t.TempDir()
		files := Files{CA: filepath.Join(dir, "ca"), Cert: filepath.Join(dir, "cert"), Key: filepath.Join(dir, "key")}
		must.NoError(t, os.WriteFile(files.CA, save(want.CA), 0o600))
		must.NoError(t, os.WriteFile(files.Cert, save(want.Cert), 0o600))
		must.NoError(t, os.WriteFile(files.Key, save(want.Key), 0o600))
		got, err := files.Read()
		must.NoError(t, err)
		if err := got.CheckPeer(); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestReadNamesTheUnusableFile(t *testing.T) {
	good := newIssuer().issue(-time.Hour, time.Hour)
	t.Chdir(t.TempDir())
	for name, content := range map[string][]byte{"ca": good.CA, "cert": good.Cert, "key": good.Key, "blank": nil} {
		must.NoError(t, os.WriteFile(name, content, 0o600))
	}
	for files, want := range map[Files]string{
		{CA: "blank", Cert: "cert", Key: "key"}: "at least one in blank", // or any public certificate would log in
		{CA: "ca", Cert: "key", Key: "cert"}:    "may have been switched",
	} {
		if _, err := files.Read(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: got %v, want %q", files, err, want)
		}
	}
}
