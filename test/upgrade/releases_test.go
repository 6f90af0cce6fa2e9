//go:build integration

package upgrade

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/test/must"
	"github.com/quorate/quorate/test/releases"
)

// A release is a folder of testdata. Its samples hold everything that those of the earlier releases do.
type release struct {
	commit  string
	level   int16 // the feature level of its samples
	samples int
}

// The first release whose samples hold each kind of data. testdata/README.md has the details.
var (
	withRecords     = release{commit: "c58f4ae", level: 1, samples: 6}
	withUsers       = release{commit: "277b7e80", level: 3, samples: 8} // also transactions, settings and clusters of three
	withLoglets     = release{commit: "1f3c9c68", level: 5, samples: 5} // also a share group and observers
	withTiering     = release{commit: "f82efde0", level: 6, samples: 5} // also mirrors and disk identities
	withBackups     = release{commit: "98cc8575", level: 7, samples: 5} // also large batches and an ACL for a subnet
	withDeadLetters = release{commit: "c7212b9e", level: 8, samples: 5}
)

// allReleases lists the releases, oldest first.
var allReleases = []release{
	withRecords, withUsers, withLoglets, withTiering, withBackups, withDeadLetters,
	{commit: "06776868", level: 9, samples: 5},
}

// since returns first and all later releases.
func since(first release) []release { return allReleases[slices.Index(allReleases, first):] }

// has reports whether the release's samples hold what those of first have introduced.
func (r release) has(first release) bool { return slices.Contains(since(first), r) }

// archive returns the file of a sample, such as solo-clean.
func (r release) archive(name string) string {
	return filepath.Join("testdata", r.commit, name+".tar.xz")
}

// names returns the names of the release's samples.
func (r release) names(t *testing.T) (names []string) {
	t.Helper()
	archives, err := filepath.Glob(r.archive("*"))
	must.NoError(t, err)
	if len(archives) != r.samples {
		t.Fatalf("%d samples in testdata/%s, want %d", len(archives), r.commit, r.samples)
	}
	for _, archive := range archives {
		names = append(names, strings.TrimSuffix(filepath.Base(archive), ".tar.xz"))
	}
	return names
}

func TestPreviousReleaseHasSamples(t *testing.T) {
	if newest := allReleases[len(allReleases)-1]; newest.commit != releases.Previous {
		t.Errorf("the newest samples are of %s, want %s", newest.commit, releases.Previous)
	}
}
