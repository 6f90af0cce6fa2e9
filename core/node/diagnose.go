package node

import (
	"context"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/peertls"
	"github.com/quorate/quorate/core/cluster/chain"
	"github.com/quorate/quorate/core/node/certificates"
	"github.com/quorate/quorate/core/node/configs"
)

// Diagnose reports the files and directories named in cfg that would prevent a start. The
// paths of the diagnostics are full configuration keys.
func Diagnose(cfg configs.Config) []consensus.Diagnostic {
	return append(diagnoseCertificates(cfg), diagnoseCommitLog(cfg)...)
}

// DiagnoseOptions has the chosen backend check its options, in a temporary process that leaves nothing behind. The
// paths of the diagnostics are relative to the options.
func DiagnoseOptions(ctx context.Context, cfg configs.Config) ([]consensus.Diagnostic, error) {
	d, err := fromFile(cfg, chain.Generation{Backend: cfg.Consensus.Backend})
	if err != nil {
		return nil, err
	}
	_, diagnostics, err := resolver{cfg: cfg}.describe(ctx, &d)
	return diagnostics, err
}

// ChoosesStore reports whether cfg chooses a plugin that keeps its log in an external store. A plugin that cannot be asked
// counts as none, and its launch says why.
func ChoosesStore(ctx context.Context, cfg configs.Config) bool {
	d, err := fromFile(cfg, chain.Generation{Backend: cfg.Consensus.Backend})
	if err != nil || configs.IsBuiltIn(d.Backend) {
		return false
	}
	plugin, _, err := resolver{cfg: cfg}.describe(ctx, &d)
	return err == nil && plugin.OnStore()
}

// diagnoseCommitLog reports a wal.dir that cannot be created because a file is in the way.
func diagnoseCommitLog(cfg configs.Config) []consensus.Diagnostic {
	dir, _ := cfg.Kafka.Values().Value("wal.dir")
	for at := dir; at != ""; at = filepath.Dir(at) {
		info, err := os.Stat(at)
		if err == nil && !info.IsDir() {
			return []consensus.Diagnostic{{Path: "kafka/wal.dir", Message: at + " is not a directory"}}
		}
		if err == nil || at == filepath.Dir(at) {
			break
		}
	}
	return nil
}

// diagnoseCertificates reads every certificate as the node does at startup.
func diagnoseCertificates(cfg configs.Config) []consensus.Diagnostic {
	var problems []consensus.Diagnostic
	check := func(key string, err error) {
		if err != nil {
			problems = append(problems, consensus.Diagnostic{Path: key, Message: err.Error()})
		}
	}
	unwatched := certificates.NewWatcher(certificates.Interval, slog.New(slog.DiscardHandler))
	listener := func(key string, c configs.ListenerTLS) {
		if c.Enabled() {
			_, err := listenerTLS(key, c, unwatched)
			check(key, err)
		}
	}
	for i, l := range cfg.Listeners {
		listener("listeners/"+strconv.Itoa(i)+"/tls", l.TLS)
	}
	listener("admin/tls", cfg.Admin.TLS)
	peer := func(key string, c configs.PeerTLS) {
		identity, err := readPeerTLS(c)
		if err == nil && identity != nil {
			_, err = peertls.Server(identity)
		}
		check(key, err)
	}
	peer("cluster/tls", cfg.Cluster.TLS)
	if own := cfg.Consensus.Peer.TLS; peerFiles(own) != peerFiles(cfg.Cluster.TLS) {
		peer("consensus/peer/tls", own)
	}
	for _, name := range slices.Sorted(maps.Keys(cfg.Consensus.Backends)) {
		peer(configs.SectionKey(name)+"/peer/tls", cfg.Consensus.Backends[name].Peer.TLS)
	}
	return problems
}
