package broker

import (
	"log/slog"
	"strings"
	"testing"
)

// Partition files and connections together leave an eighth of the descriptor limit free, or 1024.
func TestOpenFiles(t *testing.T) {
	for _, tt := range []struct {
		name                   string
		limit                  int
		files, connections     int // settings
		wantFiles, wantClients int
		wantLog                string // settings that the log mentions
	}{
		{"enough for the defaults", 1 << 20, 0, 10_000, 1 << 19, 10_000, ""},
		{"too few for the defaults", 4096, 0, 10_000, 2048, 1536, "max.connections"},
		{"no limit was set", 20_000, 0, 0, 10_000, 8976, ""},
		{"few files leave more connections", 20_000, 5000, 13_000, 5000, 13_000, ""},
		{"connections beyond the remainder", 20_000, 5000, 14_000, 5000, 13_976, "max.connections"},
		{"files leave some connections", 4096, 1 << 20, 100, 2688, 100, "log.max.open.files"},
		{"both", 1024, 1 << 20, 10_000, 672, 224, "log.max.open.files max.connections"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			cfg := DefaultConfig()
			cfg.Replica.MaxOpenFiles, cfg.Server.MaxConnections = tt.files, tt.connections
			var log strings.Builder
			got := cfg.within(tt.limit, slog.New(slog.NewTextHandler(&log, nil)))
			if got.Replica.MaxOpenFiles != tt.wantFiles || got.Server.MaxConnections != tt.wantClients {
				t.Errorf("got %d files and %d connections, want %d and %d", got.Replica.MaxOpenFiles, got.Server.MaxConnections, tt.wantFiles, tt.wantClients)
			}
			want := strings.Fields(tt.wantLog)
			if n := strings.Count(log.String(), "raise ulimit -n"); n != len(want) {
				t.Errorf("%d lines in the log, want %d: %s", n, len(want), &log)
			}
			for _, setting := range want {
				if !strings.Contains(log.String(), setting) {
					t.Errorf("no mention of %s in the log: %s", setting, &log)
				}
			}
		})
	}
}

func TestClusterConnectionsFollowTheFileLimit(t *testing.T) {
	for limit, want := range map[int]int{1 << 20: 384, 8192: 384, 4096: 192, 1024: 96} {
		if got := DefaultConfig().within(limit, slog.New(slog.DiscardHandler)).Server.MaxClusterConnections; got != want {
			t.Errorf("ulimit -n %d: got %d connections, want %d", limit, got, want)
		}
	}
}
