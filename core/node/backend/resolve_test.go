package backend

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/core/cluster/backendswitch"
	"github.com/quorate/quorate/core/node/datadir"
	"github.com/quorate/quorate/core/node/startupcheck"
)

// A node has data of the plugin "multi", which it ran from the file "old" with the depth 2. The table says what each user
// of that data runs after the config file has changed.
func TestWhichBuildRuns(t *testing.T) {
	section := func(external string, depth int) string {
		return fmt.Sprintf("consensus: {backend: mine, backends: {mine: {external: %s, options: {depth: %d}}}}", external, depth)
	}
	elsewhere := func(plugin string) func(*site) string {
		return func(s *site) string { return section(s.Plugin("new", plugin), 3) }
	}
	inPlace := func(plugin string) func(*site) string {
		return func(s *site) string {
			from, to := filepath.Join(s.Dir, "new"), filepath.Join(s.Dir, "old")
			external := s.Plugin("new", plugin)
			s.Must(os.Rename(from, to))
			return section(strings.Replace(external, from, to, 1), 3)
		}
	}
	for name, tt := range map[string]struct {
		change func(*site) string
		// The build and its depth, for the metadata log, for topics, and for reading the logs of topics alone.
		metadata, topics, alone string
		wish                    string
	}{
		"unchanged": {
			change:   func(s *site) string { return section(s.Plugin("old", "multi"), 2) },
			metadata: "old 2", topics: "old 2", alone: "old 2", wish: "mine",
		},
		"rebuilt": {
			change:   elsewhere("multi"),
			metadata: "new 3", topics: "new 3", alone: "new 2", wish: "mine",
		},
		"rebuilt in place": {
			change:   inPlace("multi"),
			metadata: "new 3", topics: "new 3", alone: "new 2", wish: "mine",
		},
		"replaced": {
			change:   elsewhere("multi-2"),
			metadata: "old 2", topics: "old 2, not offered", alone: "old 2", wish: "mine+multi-2",
		},
		"replaced in place": {
			change:   inPlace("multi-2"),
			metadata: "none", topics: "none, not offered", alone: "none", wish: "mine+multi-2, refused",
		},
		"missing": {
			change: func(s *site) string {
				external := s.Plugin("new", "multi")
				s.Must(os.Remove(filepath.Join(s.Dir, "new")))
				return section(external, 3)
			},
			metadata: "old 2", topics: "old 2, not offered", alone: "old 2", wish: "mine+new, refused",
		},
		// The metadata log's launch reports the option. Topics need their backend to return to in-sync replicas.
		"options refused": {
			change:   func(s *site) string { return section(s.Plugin("old", "multi"), 0) },
			metadata: "old 0", topics: "old 2, not offered", alone: "old 2", wish: "mine",
		},
		"removed from the file": {
			change:   func(*site) string { return "consensus: {backend: solo}" },
			metadata: "old 2", topics: "old 2, not offered", alone: "old 2", wish: "solo",
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t)
			g := backendswitch.Generation{Backend: "mine"}
			known := s.storeData(g, section(s.Plugin("old", "multi"), 2))
			s.WriteConfig(tt.change(s))
			cfg, err := s.Load()
			s.Must(err)
			want := func(user, got, want string) {
				t.Helper()
				if got != want {
					t.Errorf("%s: got %q, want %q", user, got, want)
				}
			}
			build := func(checksum string, depth any, err error) string {
				switch {
				case err != nil:
					return "none"
				case checksum == known.External.SHA256:
					return fmt.Sprint("old ", depth)
				}
				return fmt.Sprint("new ", depth)
			}

			r := resolver{cfg: cfg, remembered: definitions{known}}
			r.logs.First, r.logs.Current = g.Backend, g
			d, err := r.define(t.Context(), g)
			want("the metadata log", build(d.External.SHA256, d.Options["depth"], err), tt.metadata)

			wish, err := r.wished(t.Context())
			if err != nil {
				wish += ", refused"
			}
			want("the wish", wish, tt.wish)

			all, err := survey{cfg: cfg, only: g.Backend}.run(t.Context())
			s.Must(err)
			c := all[g.Backend]
			got := build(c.External.SHA256, c.Options["depth"], c.unlaunchable)
			if c.removed || c.offer.Unable != "" {
				got += ", not offered"
			}
			want("topics", got, tt.topics)

			spec, err := storedSpec(t.Context(), cfg, s.Data(), g.Backend)
			want("reading alone", build(spec.SHA256, strings.Trim(string(spec.Start.Options), `{"depth:}`), err), tt.alone)
		})
	}
}

// storeData makes a data directory in which the backend of a config file has topics, and returns its definition.
func (s *site) storeData(g backendswitch.Generation, file string) definition {
	s.WriteConfig(file)
	cfg, err := s.Load()
	s.Must(err)
	known, err := fromFile(cfg, g)
	s.Must(err)
	known.Plugin = "multi"
	dir, err := datadir.Open(s.Data(), startupcheck.Identity(cfg))
	s.Must(err)
	s.Must(dir.Close())
	topics, err := datadir.TopicsDirOf(s.Data(), g.Backend)
	s.Must(err)
	s.Must(topics.Create())
	s.Must(definitions{known}.writeTo(topics.Definition()))
	return known
}
