//go:build integration

package backup

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/core/storage/objectstore"
	"github.com/quorate/quorate/test/must"
	"github.com/quorate/quorate/test/seaweed"
	"github.com/quorate/quorate/test/volume"
)

// mockS3 is a bucket on loopback, with the features that SeaweedFS lacks.
type mockS3 struct {
	objects                     objectstore.Memory
	noDelete, noReplace, thawed atomic.Bool
	archivedBefore              atomic.Int64 // chunks, in nanoseconds
}

// useMockS3 makes a new mock the site's location.
func (s *site) useMockS3() *mockS3 {
	m, keys := &mockS3{}, filepath.Join(s.t.TempDir(), "keys")
	server := httptest.NewServer(m)
	s.t.Cleanup(server.Close)
	must.NoError(s.t, seaweed.WriteCredentials(keys, "key", "secret"))
	s.safe, s.flags = "s3://safe", []string{"--s3-endpoint", server.URL, "--s3-region", "here", "--s3-credentials-file", keys}
	return m
}

func (m *mockS3) isArchived(o objectstore.Object) bool {
	return strings.HasPrefix(o.Name, "chunks/") && o.Modified.UnixNano() < m.archivedBefore.Load()
}

func (m *mockS3) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	refuse := func(status int, code string) {
		w.WriteHeader(status)
		fmt.Fprintf(w, "<Error><Code>%s</Code></Error>", code)
	}
	name := strings.TrimPrefix(r.URL.Path, "/safe/")
	found := m.objects.Objects(name)
	switch query := r.URL.Query(); {
	case query.Has("lifecycle") && m.archivedBefore.Load() == 0:
		refuse(http.StatusNotFound, "NoSuchLifecycleConfiguration")
	case query.Has("lifecycle"):
		io.WriteString(w, "<LifecycleConfiguration><Rule><ID>cold</ID><Status>Enabled</Status><Filter><Prefix>chunks/</Prefix></Filter>"+
			"<Transition><Days>1</Days><StorageClass>GLACIER</StorageClass></Transition></Rule></LifecycleConfiguration>")
	case query.Has("uploads"):
		io.WriteString(w, "<ListMultipartUploadsResult/>")
	case query.Has("list-type"):
		m.list(w, query.Get("prefix"))
	case r.Method == http.MethodDelete && m.noDelete.Load(), r.Method == http.MethodPut && len(found) > 0 && m.noReplace.Load():
		refuse(http.StatusForbidden, "AccessDenied")
	case r.Method == http.MethodDelete:
		m.objects.Delete(r.Context(), name)
		w.WriteHeader(http.StatusNoContent)
	case r.Method == http.MethodPut:
		m.objects.Put(r.Context(), name, r.Body)
	case len(found) == 0:
		refuse(http.StatusNotFound, "NoSuchKey")
	case m.isArchived(found[0]) && !m.thawed.Load():
		refuse(http.StatusForbidden, "InvalidObjectState")
	default:
		content := make([]byte, found[0].Size)
		m.objects.ReadAt(r.Context(), name, content, 0)
		http.ServeContent(w, r, "", found[0].Modified, bytes.NewReader(content))
	}
}

func (m *mockS3) list(w io.Writer, prefix string) {
	io.WriteString(w, "<ListBucketResult>")
	for _, o := range m.objects.Objects(prefix) {
		class := map[bool]string{false: "STANDARD", true: "GLACIER"}[m.isArchived(o)]
		fmt.Fprintf(w, "<Contents><Key>%s</Key><Size>%d</Size><LastModified>%s</LastModified><StorageClass>%s</StorageClass></Contents>",
			o.Name, o.Size, o.Modified.UTC().Format(time.RFC3339), class)
	}
	io.WriteString(w, "</ListBucketResult>")
}

func archivingBucket(s *site) {
	m := s.useMockS3()
	s.produce("a", "k=0")
	first := s.backUp()
	s.run("backup list SAFE --max-age 1h")
	m.archivedBefore.Store(time.Now().UnixNano())
	s.exits(1, "backup list SAFE --max-age 1h", first+` +\S+ +archived`, `lifecycle rule "cold"`)
	s.exits(1, "backup restore SAFE a --as b", "nothing was changed.* is archived")
	m.thawed.Store(true)
	s.wantCopy("", "0:k=0")
	m.thawed.Store(false)

	s.exits(1, "backup create SAFE", "created point", "is archived", `lifecycle rule "cold".* prefix of LOCATION`)
	s.wantCopy("", "0:k=0")
	s.exits(1, "backup list SAFE --max-age 1h", "has archived objects")
	s.run("backup drop SAFE --damaged", "dropped point "+first)
	s.run("backup prune SAFE --keep 1d", "and 1 chunk")
	s.run("backup list SAFE --max-age 1h")
}

func bucketWithoutDeletions(s *site) {
	m := s.useMockS3()
	m.noDelete.Store(true)
	for n, immutable := range []bool{false, false, true, true} {
		m.noReplace.Store(immutable)
		s.produce("a", fmt.Sprint("k=", n))
		s.backUp()
	}
	s.run("backup list SAFE --max-age 1h")
	s.exits(1, "backup prune SAFE --keep 0s", "grant s3:DeleteObject")
	m.noDelete.Store(false)
	s.run("backup prune SAFE --keep 0s", "deleted 3 points")
	must.NoError(s.t, unless(len(m.objects.Objects("locks/")) == 0, m.objects.Objects("locks/")))
	s.wantCopy("", "0:k=0 1:k=1 2:k=2 3:k=3")
}

func fullLocation(s *site) {
	volume.Mount(s.t, s.safe, 2)
	s.fill("a", 1, 600)
	s.backUp()
	s.run("topic trim a --before-offset end")
	s.backUp()
	must.NoError(s.t, unless(os.WriteFile(filepath.Join(s.safe, "other"), make([]byte, 2<<20), 0o600) != nil))
	s.produce("a", "k=v")
	s.exits(1, "backup create SAFE", "no space left")
	s.run("backup prune SAFE --keep 0s", "deleted 1 point and 1 chunk", "other does not belong")
	s.backUp()
	s.wantCopy("", "600:k=v")
}

// copyWithRsync follows the page, while a point is added after each of its steps.
func copyWithRsync(s *site) {
	if _, err := exec.LookPath("rsync"); err != nil {
		s.t.Skipf("SKIPPED, and so not tested: %v", err)
	}
	page, err := os.ReadFile("../../docs/operations/backup.md")
	must.NoError(s.t, err)
	s.produce("a", "k=0")
	s.backUp()
	second := filepath.Join(s.t.TempDir(), "second")
	recipe := strings.NewReplacer("/mnt/safe/prod", s.safe, "/mnt/second/prod", second).Replace(string(regexp.MustCompile(`(?m)^for .*rsync.*`).Find(page)))
	bash := exec.CommandContext(step(s.t), "bash", "-ec", `rsync() { command rsync "$@"; "$0" produce a more; "$0" backup create `+s.safe+"; }\n"+recipe, binary)
	bash.Env = slices.Concat(s.command("").Env, []string{"PATH=" + os.Getenv("PATH")})
	out, err := bash.CombinedOutput()
	must.NoError(s.t, unless(err == nil, err, string(out)))
	s.safe = second
	s.run("backup verify SAFE")
	s.run("backup prune SAFE --keep 0s", "deleted 2 points and 1 chunk")
	s.wantCopy("", "0:k=0 1:=more 2:=more")
}
