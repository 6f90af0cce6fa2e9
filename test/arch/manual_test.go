package arch

import (
	"io/fs"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/test/must"
)

var (
	excerpt      = regexp.MustCompile("(?s)<!-- from (\\S+) -->\n```\\w+\n(?:// \\w+\\.go[^\n]*\n)?(.*?)```")
	firstCell    = regexp.MustCompile("(?m)^\\| (`.*?`) \\|")
	quotedInCell = regexp.MustCompile("`([^`]+)`")
)

// filesBelow returns the contents of the files with a suffix, by their path in the repository.
func filesBelow(t *testing.T, suffix string, tops ...string) map[string]string {
	root, files := os.DirFS("../.."), map[string]string{}
	for _, top := range tops {
		must.NoError(t, fs.WalkDir(root, top, func(name string, _ fs.DirEntry, err error) error {
			if err != nil || !strings.HasSuffix(name, suffix) || strings.HasSuffix(name, "_test.go") {
				return err
			}
			text, err := fs.ReadFile(root, name)
			files[name] = string(text)
			return err
		}))
	}
	return files
}

// A code block below <!-- from FILE --> has lines of that file, in their order. A line with … stands for what is left out,
// and the first line may name the file.
func TestExcerptsMatchTheCode(t *testing.T) {
	found := 0
	for name, page := range filesBelow(t, ".md", "README.md", "docs") {
		for _, m := range excerpt.FindAllStringSubmatch(page, -1) {
			found++
			source, err := os.ReadFile("../../" + m[1])
			must.NoError(t, err)
			rest := trimmedLines(string(source))
			for _, line := range trimmedLines(m[2]) {
				at := slices.Index(rest, line)
				if at < 0 && !strings.Contains(line, "…") {
					t.Errorf("%s: %s does not continue with: %s", name, m[1], line)
					break
				}
				rest = rest[at+1:]
			}
		}
	}
	if found == 0 {
		t.Error("found no excerpt")
	}
}

func trimmedLines(text string) (lines []string) {
	for line := range strings.Lines(text) {
		if words := strings.Fields(line); len(words) > 0 {
			lines = append(lines, strings.Join(words, " "))
		}
	}
	return lines
}

// Readers search these pages for the message that they got, so each must still be in the code.
func TestTroubleshootingQuotesRealMessages(t *testing.T) {
	var code strings.Builder
	for _, text := range filesBelow(t, ".go", "cmd", "consensus", "core") {
		code.WriteString(text)
	}
	joined := regexp.MustCompile(`"\s*\+\s*"`).ReplaceAllString(code.String(), "")
	for name, page := range filesBelow(t, ".md", "docs/troubleshooting.md", "docs/operations/repair.md") {
		cells := firstCell.FindAllStringSubmatch(page, -1)
		if len(cells) == 0 {
			t.Fatalf("found no message in %s", name)
		}
		for _, cell := range cells {
			for _, message := range quotedInCell.FindAllStringSubmatch(cell[1], -1) {
				for part := range strings.SplitSeq(message[1], "…") {
					if !strings.Contains(joined, strings.TrimSpace(part)) {
						t.Errorf("%s quotes %q, which no message has", name, part)
					}
				}
			}
		}
	}
}
