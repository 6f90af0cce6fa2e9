package arch

import (
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"testing"

	"github.com/quorate/quorate/test/must"
)

// GitHub has retired Node 20, which actionlint does not report.
func TestActionsRunOnNode24(t *testing.T) {
	first := map[string]int{
		"actions/cache": 5, "actions/checkout": 5, "actions/deploy-pages": 5, "actions/setup-go": 6, "actions/upload-artifact": 6,
		"actions/upload-pages-artifact": 5, "actions/setup-java": 5, "actions/setup-node": 5, "actions/setup-python": 6,
	}
	uses := regexp.MustCompile(`uses: (\S+)@v(\d+)`)
	files, err := filepath.Glob("../../.github/workflows/*.yml")
	if err != nil || len(files) == 0 {
		t.Fatalf("found no workflows: %v", err)
	}
	for _, file := range files {
		text, err := os.ReadFile(file)
		must.NoError(t, err)
		for _, use := range uses.FindAllStringSubmatch(string(text), -1) {
			version, err := strconv.Atoi(use[2])
			must.NoError(t, err)
			if least, known := first[use[1]]; !known || version < least {
				t.Errorf("%s %s: use a version that runs on Node 24, and list the first such version here", file, use[0])
			}
		}
	}
}
