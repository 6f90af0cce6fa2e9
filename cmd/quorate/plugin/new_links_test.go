package plugin

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/quorate/quorate/test/must"
)

func TestOnlyDeadLinksBecomeText(t *testing.T) {
	const kept = "[a](a.md#top) [sdk](../sdk) [web](https://example.org/x) [up](#top) `New[T](x)`\n```go\nNew[T](x)\n```\n"
	f := files{"docs/a.md": kept + "[two\nlines](../gone.md#part) [`code`](gone)", "sdk/a.go": "New[T](x)"}
	f.unlinkMissing()
	if want := kept + "two\nlines `code`"; f["docs/a.md"] != want || f["sdk/a.go"] != "New[T](x)" {
		t.Errorf("got %q, want the page %q and the source unchanged", f, want)
	}
}

func TestTheManualOfAProjectHasNoDeadLinks(t *testing.T) {
	link := regexp.MustCompile(`\]\(([^)#:]+)[)#]`)
	for args, folder := range map[string]string{"mine --replicated": goFolder, "mine --language rust": "sdk", "mine --language python": pythonFolder} {
		dir, err := runPluginNew(t, args)
		must.NoError(t, err)
		manual := filepath.Join(dir, folder, "docs/plugins")
		guide, err := os.ReadFile(filepath.Join(manual, "README.md"))
		must.NoError(t, err)
		links := link.FindAllStringSubmatch(string(guide), -1)
		if len(links) == 0 {
			t.Errorf("%s: the guide has lost all its links", args)
		}
		for _, l := range links {
			if _, err := os.Stat(filepath.Join(manual, l[1])); err != nil {
				t.Errorf("%s: %v", args, err)
			}
		}
	}
}
