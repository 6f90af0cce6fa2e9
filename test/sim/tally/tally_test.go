package tally

import (
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/quorate/quorate/test/must"
)

func TestReport(t *testing.T) {
	file := filepath.Join(t.TempDir(), "tally")
	for _, b := range []Batch{
		{Series: "TestSeeds", Seeds: 50, CPU: 15 * time.Second, Logged: []string{"fenced"}},
		{Series: "TestLies", Seeds: 3, Failed: []int{9}, CPU: time.Second},
		{Series: "TestLies", Seeds: 4, Failed: []int{2}, CPU: time.Second, Logged: []string{`log "stopped"`}},
	} {
		must.NoError(t, Append(file, b))
	}
	module := fstest.MapFS{
		"core/cluster/a.go": {Data: []byte(`package a
func f() {
	log.Warn("fenced", "broker", 1)
	log.Error("log \"stopped\"")
	c.log.Warn("disk is slow", "error", err.Error())
	log.Error("disk has failed")
	log.Info("started")
}`)},
		"core/cluster/a_test.go":      {Data: []byte(`package a; func g() { t.Error("of a test") }`)},
		"core/storage/disktest/fs.go": {Data: []byte(`package a; func g() { t.Error("of a helper") }`)},
	}
	for _, root := range simulated {
		module[root+"/DESIGN.md"] = &fstest.MapFile{}
	}

	all, err := Read(file)
	must.NoError(t, err)
	var got strings.Builder
	must.NoError(t, all.PrintRates(&got))
	must.NoError(t, all.PrintUnreached(&got, module))
	want := `
series     seeds  CPU seconds  failures
TestLies   7      2            2, with the seeds [2 9]
TestSeeds  50     15           0

no seed has reached 2 of the broker's 4 warnings and errors:
  core/cluster/a.go:5: disk is slow
  core/cluster/a.go:6: disk has failed
`
	if diff := cmp.Diff(want, got.String()); diff != "" {
		t.Errorf("the report differs (-want +got):\n%s", diff)
	}
}
