package arch

import (
	"regexp"
	"strings"
	"testing"
)

// Each branch on a feature level is another mode of the cluster, and the simulation runs only the latest. So code asks only
// whether an image is served, whether it has reached the latest level, and whether its level has changed.
func TestOnlyReplayAndMigrationKnowLowerLevels(t *testing.T) {
	replayAndMigration := paths{"core/cluster/metadata", "core/cluster/controller/migration.go"}
	// These files raise the level, or pass it on. They compare it with other levels, but never with a number.
	handlers := paths{
		"cmd/quorate/cluster/upgrade.go", "core/cluster/controller/feature_level.go", "core/cluster/controller/level_consent.go",
		"core/cluster/controller/register_broker.go", "core/cluster/controller/term.go", "core/kafka/api/18_api_versions.go",
		"core/node/snapshotfile/export.go", "core/node/metadatarecovery/restoreplan/plan.go",
	}
	const level = `[\w.()]*\.FeatureLevel\b(\(\))?`
	allowed := regexp.MustCompile(level + ` ((<|>=) metadata\.LatestFeatureLevel|[!=]= ` + level + `)`)
	anyUse := regexp.MustCompile(`\.(FeatureLevel|FirstFeatureLevel|LowestServedLevel)\b`)
	withNumber := regexp.MustCompile(`(?i)level(\(\))? ([<>]=?|[!=]=|-) [1-9]`)
	for name, source := range filesBelow(t, ".go", "cmd", "core") {
		forbidden := anyUse
		switch {
		case replayAndMigration.has(name):
			continue
		case handlers.has(name):
			forbidden = withNumber
		}
		for i, line := range strings.Split(source, "\n") {
			code, _, _ := strings.Cut(line, "//")
			if use := forbidden.FindString(allowed.ReplaceAllString(code, "")); use != "" {
				t.Errorf("%s:%d has %q; ask Image.IsServed, or compare the level with metadata.LatestFeatureLevel", name, i+1, use)
			}
		}
	}
}
