//go:build integration

package cli

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"regexp"
	"slices"

	"github.com/rogpeppe/go-internal/testscript"
)

const maxCrawled = 500

// localLink matches a link to a page of the same node, without its query. The console's links are relative to its root.
var localLink = regexp.MustCompile(`<a [^>]*href="/?(\w[^"?#:]*)["?#]`)

// crawl ADDRESS FILE PATH... saves pages of a node's admin listener, and all that they lead to, as a browser and as a
// program gets them. Each begins with a line of its path and status.
func crawl(ts *testscript.TestScript, _ bool, args []string) {
	var all []byte
	paths := slices.Clone(args[2:])
	for i := 0; i < len(paths); i++ {
		if i == maxCrawled {
			ts.Fatalf("more than %d pages: %v", maxCrawled, paths)
		}
		for _, kind := range []string{"text/html", "*/*"} {
			status, content := fetchAs(ts, "http://"+args[0]+paths[i], kind)
			all = fmt.Appendf(all, "%s %d\n%s\n", paths[i], status, content)
			for _, link := range localLink.FindAllStringSubmatch(content, -1) {
				if path := "/" + link[1]; !slices.Contains(paths, path) {
					paths = append(paths, path)
				}
			}
		}
	}
	ts.Check(os.WriteFile(ts.MkAbs(args[1]), all, 0o600))
}

func fetchAs(ts *testscript.TestScript, url, kind string) (status int, content string) {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, http.NoBody)
	ts.Check(err)
	req.Header.Set("Accept", kind)
	resp, err := http.DefaultClient.Do(req)
	ts.Check(err)
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	ts.Check(err)
	return resp.StatusCode, string(body)
}
