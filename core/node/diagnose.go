package node

import (
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/peertls"
	"github.com/quorate/quorate/core/node/certreload"
	"github.com/quorate/quorate/core/node/configs"
)

// Diagnose reports the files and directories named in cfg that would prevent a start. The
// paths of the diagnostics are full configuration keys.
func Diagnose(cfg configs.Config) []consensus.Diagnostic {
	return append(diagnoseCertificates(cfg), diagnoseCommitLog(cfg)...)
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
	unwatched := certreload.NewWatcher(certreload.Interval, slog.New(slog.DiscardHandler))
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
		identity, err := certreload.ReadPeer(c)
		if err == nil && identity != nil {
			_, err = peertls.Server(identity)
		}
		check(key, err)
	}
	peer("cluster/tls", cfg.Cluster.TLS)
	if own := cfg.Consensus.Peer.TLS; certreload.PeerFiles(own) != certreload.PeerFiles(cfg.Cluster.TLS) {
		peer("consensus/peer/tls", own)
	}
	for _, name := range slices.Sorted(maps.Keys(cfg.Consensus.Backends)) {
		peer(configs.SectionKey(name)+"/peer/tls", cfg.Consensus.Backends[name].Peer.TLS)
	}
	return problems
}
