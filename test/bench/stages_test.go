package main

import (
	"os"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/google/pprof/profile"
)

// addSample adds a stack, innermost function first.
func addSample(p *profile.Profile, seconds int64, prefix string, stack ...string) {
	s := &profile.Sample{Value: []int64{1, seconds * 1e9}}
	for _, name := range stack {
		s.Location = append(s.Location, &profile.Location{Line: []profile.Line{{Function: &profile.Function{Name: prefix + name}}}})
	}
	p.Sample = append(p.Sample, s)
}

func TestProposalProfileChargesLibraries(t *testing.T) {
	var p profile.Profile
	addSample(&p, 5, "", "syscall.write", "crypto/tls.(*Conn).Write", module+"consensus/sdk.(*Server).Subscribe")
	addSample(&p, 3, "", module+"plugins/seglog.(*Log).Append", "github.com/hashicorp/raft.(*Raft).dispatchLogs")
	addSample(&p, 2, "", "runtime.memmove", "github.com/hashicorp/raft.sendRPC")
	got := judgeProposals(table{profileVariant + " hashicorp-raft": proposalPath.timeByStage(&p)})
	want := "gRPC and TLS 50 %, log files 30 %, raft and peers 20 % of 10.0 CPU-s"
	if len(got) != 1 || got[0].Seen != want {
		t.Errorf("got %+v, want %q", got, want)
	}
}

func TestProfileChargesTheInnermostStage(t *testing.T) {
	var p profile.Profile
	add := func(seconds int64, stack ...string) { addSample(&p, seconds, module, stack...) }
	add(4, "core/wal/disk.osFile.Sync", "core/wal/ring.(*Ring).Commit")
	add(1, "core/wal.(*Committer).add", "core/log.(*writer).write", "core/server.(*conn).read")
	add(2, "core/wal/disk.osFile.Sync", "core/wal.(*Committer).drainDevice", "core/wal.(*Committer).start.func1")
	add(1, "core/server.sendChunkOf.func1", "core/server.(*conn).sendFile")
	add(2)
	got := profiles("one node", map[string]table{burst: {profileVariant: recordPath.timeByStage(&p)}}, steady, burst)
	want := "sendfile 10 %, segments 20 %, commit log 50 %, runtime and other 20 % of 10.0 CPU-s"
	if len(got) != 1 || got[0].Seen != want {
		t.Errorf("got %+v, want %q", got, want)
	}
}

// After a rename, a stage's time would silently go to another one.
func TestStagesNameExistingCode(t *testing.T) {
	for _, s := range slices.Concat(recordPath, proposalPath) {
		for _, prefix := range s.prefixes {
			dir, function, _ := strings.Cut(prefix, ".")
			files, err := os.ReadDir(path.Join("../..", dir))
			if err != nil {
				t.Fatal(err)
			}
			if function == "" {
				continue // the whole directory
			}
			declaration := strings.NewReplacer("(", "", ").", ") ").Replace(function) + "("
			found := false
			for _, f := range files {
				if code, err := os.ReadFile(path.Join("../..", dir, f.Name())); err == nil && strings.Contains(string(code), declaration) {
					found = true
				}
			}
			if !found {
				t.Errorf("%s: %s does not exist", s.name, prefix)
			}
		}
	}
}
