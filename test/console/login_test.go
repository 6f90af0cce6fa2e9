//go:build integration

package console

import (
	"cmp"
	"context"
	"fmt"
	"mime"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"path"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
)

//test:gate
//test:long
func TestLoginAndLogout(t *testing.T) {
	const link = "topics?q=orders&sort=-size"
	c := shared(t)
	b := newBrowser(t, c.Root)
	b.Try(link)
	b.WantStatus(http.StatusUnauthorized)
	b.WantNot("orders", "Overview")
	b.LogIn(markup, "wrong")
	b.WantStatus(http.StatusUnauthorized)
	b.Want("The user or the password is wrong")
	b.Check("login")
	b.LogIn(admin, password)
	if b.Address() != link {
		t.Errorf("the login leads to %s", b.Address())
	}
	if cookies := eval[string](b, `() => document.cookie`); cookies != "" {
		t.Errorf("scripts can read the cookie %s", cookies)
	}
	b.Follow("Log out")
	b.Try(link)
	b.WantStatus(http.StatusUnauthorized)
}

//test:long
func TestSessionsOfNodesOnOneHost(t *testing.T) {
	c := shared(t)
	b := newBrowser(t, "http://127.0.0.1")
	users := map[string]string{c.Root: admin, c.ReadOnlyRoot: viewer}
	for root, user := range users {
		b.root = root
		b.Try("")
		b.LogIn(user, password)
	}
	for root, user := range users {
		b.root = root
		b.Go("")
		b.Want(user + " Log out")
	}
}

//test:long
func TestAnOpenPageNoticesThatItsUserIsDeleted(t *testing.T) {
	c := shared(t)
	must.NoError(t, c.CreateUser(step(t), "leaver"))
	b := newBrowser(t, c.Root)
	b.Try("")
	b.await("Log out", func() { b.LogIn("leaver", password) }) // node 1 may not know the user yet
	_, err := c.Admin.AlterUserSCRAMs(step(t), []kadm.DeleteSCRAM{{User: "leaver", Mechanism: kadm.ScramSha256}}, nil)
	must.NoError(t, err)
	b.Await("Your session has ended")
}

//test:long
func TestProxyWithAConfiguredPrefix(t *testing.T) {
	root := shared(t).ProxiedRoot
	b := newBrowser(t, root)
	b.root = strings.TrimSuffix(root, "/")
	b.Try("")
	b.root = root
	b.LogIn(admin, password)
	b.Follow("Topics")
	b.Follow("orders")
	b.Follow("Log out")
	b.WantStatus(http.StatusUnauthorized)
}

// The node knows nothing of this prefix, and sees the same request with and without the final slash.
//
//test:long
func TestProxyThatRemovesItsPrefix(t *testing.T) {
	mux := http.NewServeMux()
	console := http.StripPrefix("/any/where", httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: shared(t).Node(1).Admin}))
	mux.Handle("/any/where", console)
	mux.Handle("/any/where/", console)
	mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) { // the browser fetches ahead before it is at the right address
		w.Header().Set("Content-Type", cmp.Or(mime.TypeByExtension(path.Ext(r.URL.Path)), "text/html"))
	})
	proxy := httptest.NewServer(mux)
	t.Cleanup(proxy.Close)

	b := newBrowser(t, proxy.URL+"/")
	b.Go("another-application")
	eval[chromedp.Void](b, `() => { location.href = "any/where" }`)
	must.NoError(t, lab.Await(b.step(), "the final slash", func(ctx context.Context) (bool, string) {
		state, err := chromedp.Run(ctx, chromedp.Evaluate[string](`location.pathname + " " + document.readyState`))
		return state == "/any/where/ complete", fmt.Sprint(state, err) // it fails while the page is being replaced
	}))
	b.LogIn(admin, password)
	b.Follow("Topics")
	b.Follow("orders")
	b.Want("Partitions 6")
	if b.Address() != "any/where/topics/orders" {
		t.Errorf("the topic is at %s", b.Address())
	}
}
