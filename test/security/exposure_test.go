//go:build integration

package security

import (
	"io"
	"net/http"
	"os/exec"
	"strings"
	"testing"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
)

// An open console is reported by config validate, the log and the console itself, and each setting that closes it works.
func TestOpenConsoleIsReported(t *testing.T) {
	const remedy = "to close it, set admin/forwarded_is_local: false"
	for name, admin := range map[string]section{
		"open":        {"forwarded_is_local": true},
		"default":     {},
		"no visitors": {"forwarded_is_local": true, "console": section{"anonymous": "none"}},
	} {
		t.Run(name, func(t *testing.T) {
			c, err := lab.New(lab.Options{Binary: binary, Dir: t.TempDir(), Backend: "solo", Nodes: 1})
			must.NoError(t, err)
			t.Cleanup(func() { must.NoError(t, c.Close()) })
			n, open := c.Node(1), name == "open"
			must.NoError(t, n.Edit(func(file map[string]any) { admin["bind"], file["admin"] = n.Admin, admin }))
			validated, err := exec.CommandContext(step(t), binary, "config", "validate", n.ConfigFile()).CombinedOutput()
			must.NoError(t, err)
			must.NoError(t, c.Start(step(t)))
			must.NoError(t, c.CreateTopic(step(t), n, "orders", 1, 1, nil))

			req, err := http.NewRequestWithContext(step(t), http.MethodGet, "http://"+n.Admin+"/topics", http.NoBody)
			must.NoError(t, err)
			req.Header.Set("X-Forwarded-For", "192.0.2.7")
			resp, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(req)
			must.NoError(t, err)
			defer resp.Body.Close()
			page, err := io.ReadAll(resp.Body)
			must.NoError(t, err)
			if strings.Contains(string(page), "orders") != open {
				t.Errorf("got %s:\n%s", resp.Status, page)
			}
			must.NoError(t, n.Stop(step(t)))
			log, err := n.Log()
			must.NoError(t, err)
			_, logged, _ := strings.Cut(log, "the console is open without a login")
			for where, text := range map[string]string{"config validate": string(validated), "the log": logged, "the page": string(page)} {
				if strings.Contains(text, remedy) != open {
					t.Errorf("%s should warn: %v, and has:\n%s", where, open, text)
				}
			}
		})
	}
}
