package server

import (
	"cmp"
	"fmt"
	"log/slog"
	"path/filepath"

	"github.com/quorate/quorate/cmd/internal/checksum"
	"github.com/quorate/quorate/consensus/consensustest/conformance/certificate"
	"github.com/quorate/quorate/consensus/host"
)

// certifiedLevel is the lowest level at which an external plugin counts as verified: the kit has
// killed, isolated and frozen one of three replicas.
const certifiedLevel = 3

// attackingKit is the first version of the kit that can tell an unsafe algorithm from a safe one.
const attackingKit = 2

// warnUncertified logs a warning if the metadata log is about to be entrusted to an external backend
// that has not been shown to honour the contract. It never blocks the start, because running
// a custom plugin is a deliberate choice.
func warnUncertified(spec host.Spec, backend string, log *slog.Logger) {
	if spec.Name != host.External {
		return
	}
	sum, err := checksum.File(spec.Path)
	if err != nil {
		log.Warn("cannot look for the consensus plugin's certificate", "path", spec.Path, "error", err)
		return
	}
	advice := fmt.Sprintf("quorate plugin verify %s --level %d --certificate %s", spec.Path, certifiedLevel, filepath.Dir(spec.Path))
	if spec.Lines {
		advice += " --lines"
	}
	path := certificate.Path(spec.Path, backend)
	var c struct {
		Level            int
		Quick            bool
		KitVersion       int `json:"kit_version"`
		Date, Durability string
	}
	switch err := certificate.Read(path, backend, sum, &c); {
	case err != nil:
		log.Warn("the consensus plugin is not certified", "plugin", backend, "certificate", path, "reason", err.Error(), "advice", advice)
	case c.Level < certifiedLevel:
		log.Warn("the consensus plugin is certified only to a low level", "plugin", backend, "certificate", path, "level", c.Level, "wanted", certifiedLevel, "advice", advice)
	case c.Durability == certificate.DurabilityOfStore:
		log.Info("the consensus plugin is certified; durability is its store's", "plugin", backend, "level", c.Level, "quick", c.Quick, "date", c.Date, "kit_version", c.KitVersion)
	case c.Durability != certificate.DurabilityJudged:
		log.Warn("the consensus plugin's certificate does not cover durability", "plugin", backend, "certificate", path, "reason", cmp.Or(c.Durability, "it predates the durability checks"), "advice", advice)
	case c.KitVersion < attackingKit:
		log.Warn("the consensus plugin's certificate predates the attacks on its algorithm", "plugin", backend, "certificate", path, "advice", advice)
	default:
		log.Info("the consensus plugin is certified", "plugin", backend, "level", c.Level, "quick", c.Quick, "date", c.Date, "kit_version", c.KitVersion)
	}
}
