//go:build integration

package console

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/chromedp"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
)

// startChromium starts the process in which each browser has a profile of its own.
var startChromium = sync.OnceValues(func() (context.Context, error) {
	options := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.ExecPath("chromium"), chromedp.UserDataDir(filepath.Join(workDir, "chromium")),
		chromedp.DisableGPU, chromedp.StartTimeout(patience), chromedp.Flag("disable-quic", true), chromedp.Flag("disable-component-update", true),
		chromedp.Flag("host-resolver-rules", "MAP * ~NOTFOUND, EXCLUDE 127.0.0.1")) // a request to another host is reported, and goes nowhere
	if os.Geteuid() == 0 {
		options = append(options, chromedp.NoSandbox) // it does not start as root otherwise
	}
	allocator, stop := chromedp.NewExecAllocator(context.Background(), options...)
	ctx, cancel := chromedp.NewContext(allocator)
	closers = append(closers, func() error { cancel(); stop(); return nil })
	return ctx, chromedp.Do(ctx)
})

// browser is a tab with cookies of its own. Its methods fail the test. Addresses are relative to the console's root.
type browser struct {
	t      *testing.T
	tab    context.Context
	root   string
	Status int // of the current page
}

// visit logs in to node 1, at an address that must work.
func visit(t *testing.T, user, address string) *browser {
	t.Helper()
	return visitAt(t, shared(t).Root, user, address)
}

// visitAt is like visit for another console.
func visitAt(t *testing.T, root, user, address string) *browser {
	t.Helper()
	b := newBrowser(t, root)
	b.Try(address)
	b.LogIn(user, password)
	b.WantStatus(http.StatusOK)
	return b
}

// newBrowser opens an empty tab.
func newBrowser(t *testing.T, root string) *browser {
	t.Helper()
	need(t, "chromium")
	chromium, err := startChromium()
	must.NoError(t, err)
	w := newWatcher(root)
	tab, closeTab := chromedp.NewContext(chromium, chromedp.WithNewBrowserContext(), chromedp.WithListener(w.see))
	tab, w.abort = context.WithCancel(tab)
	t.Cleanup(func() {
		closeTab()
		for _, complaint := range w.complaints() {
			t.Error(complaint)
		}
	})
	must.NoError(t, chromedp.Do(tab, chromedp.EmulateViewport(desktopWidth, windowHeight))) // the tab lives as long as this context
	b := &browser{t: t, tab: tab, root: root}
	_, err = chromedp.Call(b.step(), emulation.SetFocusEmulationEnabled, emulation.SetFocusEmulationEnabledParams{Enabled: true})
	must.NoError(t, err)
	b.Scheme("light")
	return b
}

// In returns the same tab for a subtest.
func (b *browser) In(t *testing.T) *browser { return &browser{t: t, tab: b.tab, root: b.root} }

func (b *browser) step() context.Context {
	ctx, cancel := context.WithTimeout(b.tab, patience)
	b.t.Cleanup(cancel)
	return ctx
}

// call returns an expression that calls a JavaScript function.
func call(function string, args ...any) string {
	list, _ := json.Marshal(append([]any{}, args...)) // the tests pass only strings and numbers
	return fmt.Sprintf("(%s)(...%s)", function, list)
}

// eval calls a JavaScript function in the page, and awaits its result.
func eval[T any](b *browser, function string, args ...any) T {
	b.t.Helper()
	result, err := chromedp.Run(b.step(), chromedp.Evaluate[T](call(function, args...), chromedp.EvalAwaitPromise))
	if err != nil {
		b.Fatalf("%v, with the arguments %q", err, args)
	}
	return result
}

// Fatalf ends the test, and shows the page.
func (b *browser) Fatalf(format string, args ...any) {
	b.t.Helper()
	page, _ := chromedp.Run(b.step(), chromedp.Evaluate[string](`location.href + "\n" + document.body.innerText.slice(0, 2500)`))
	b.t.Fatalf("%s\n--- %s", fmt.Sprintf(format, args...), page)
}

// load runs an action that leads to another page, and returns the status of that.
func (b *browser) load(what string, action chromedp.Action[chromedp.Void]) int {
	b.t.Helper()
	resp, err := chromedp.RunResponse(b.step(), action)
	if err != nil {
		b.Fatalf("%s: %v", what, err)
	}
	b.Status = int(resp.Status)
	return b.Status
}

// Try opens an address, and returns the status.
func (b *browser) Try(address string) int {
	b.t.Helper()
	return b.load("open "+address, chromedp.Navigate(b.root+strings.TrimPrefix(address, "/")))
}

// Go opens an address that must work.
func (b *browser) Go(address string) {
	b.t.Helper()
	b.Try(address)
	b.WantStatus(http.StatusOK)
}

// WantStatus checks the status of the current page.
func (b *browser) WantStatus(want int) {
	b.t.Helper()
	if b.Status != want {
		b.Fatalf("got status %d, want %d", b.Status, want)
	}
}

// Address returns the address of the current page.
func (b *browser) Address() string {
	b.t.Helper()
	return strings.TrimPrefix(eval[string](b, `() => location.href`), b.root)
}

// LogIn fills in the login form, and returns the status.
func (b *browser) LogIn(user, password string) int {
	b.t.Helper()
	b.Fill("#user", user)
	b.Fill("#password", password)
	return b.Follow("form:has(#password) button[type=submit]")
}

// find is a JavaScript function that returns the visible control with a text, a name or a selector. It prefers those in
// forms, and then those in the main part of the page.
const find = `(what) => {
  const all = (selector) => { try { return [...document.querySelectorAll(selector)].filter((e) => e.checkVisibility()) } catch { return [] } };
  const controls = "a, button, summary, input, select, textarea";
  const named = (e) => e.name === what || e.matches("a, button, summary") && (e.innerText.trim() === what || e.ariaLabel === what);
  const found = ["main form ", "main ", ""].flatMap((within) => all(within + ":is(" + controls + ")")).find(named) ?? all(what)[0];
  if (!found) throw new Error("the page has no " + what);
  return found;
}`

const clickOn = `(what) => (` + find + `)(what).click()`

// Follow clicks a link or a button that leads to another page, and returns the status of that.
func (b *browser) Follow(what string) int {
	b.t.Helper()
	return b.load("follow "+what, chromedp.Evaluate[chromedp.Void](call(clickOn, what)))
}

// Click clicks a control that stays on the page.
func (b *browser) Click(what string) {
	b.t.Helper()
	eval[chromedp.Void](b, clickOn, what)
}

// Fill sets the text of a field, or chooses the option of a list that has this value or text.
func (b *browser) Fill(what, text string) {
	b.t.Helper()
	eval[chromedp.Void](b, `(what, text) => {
  const field = (`+find+`)(what);
  field.value = field.options ? [...field.options].find((o) => o.value === text || o.text === text).value : text;
  for (const type of ["input", "change"]) field.dispatchEvent(new Event(type, { bubbles: true }));
}`, what, text)
}

// Press types on the keyboard; see package kb for special keys.
func (b *browser) Press(keys string) {
	b.t.Helper()
	must.NoError(b.t, chromedp.Do(b.step(), chromedp.KeyEvent(keys)))
}

// Texts returns the text of each element that a selector matches. Runs of white space are one blank.
func (b *browser) Texts(selector string) []string {
	b.t.Helper()
	return eval[[]string](b, `(selector) => [...document.querySelectorAll(selector)].map((e) => e.innerText.replace(/\s+/g, " ").trim())`, selector)
}

// Text returns the visible text of the page. Runs of white space are one blank.
func (b *browser) Text() string {
	b.t.Helper()
	return b.Texts("body")[0]
}

// Want checks that the page shows each text.
func (b *browser) Want(texts ...string) {
	b.t.Helper()
	page := b.Text()
	for _, text := range texts {
		if !strings.Contains(page, text) {
			b.Fatalf("the page does not show %q", text)
		}
	}
}

// WantNot checks that the page shows none of the texts.
func (b *browser) WantNot(texts ...string) {
	b.t.Helper()
	page := b.Text()
	for _, text := range texts {
		if strings.Contains(page, text) {
			b.Fatalf("the page shows %q", text)
		}
	}
}

// Await waits until the page shows a text by itself.
func (b *browser) Await(text string) {
	b.t.Helper()
	b.await(text, func() {})
}

// Reload opens the current address again and again, until the page shows a text.
func (b *browser) Reload(until string) {
	b.t.Helper()
	b.await(until, func() { b.Try(b.Address()) })
}

func (b *browser) await(text string, again func()) {
	b.t.Helper()
	if err := lab.Await(b.step(), fmt.Sprintf("%q", text), func(context.Context) (bool, string) {
		found := strings.Contains(b.Text(), text)
		if !found {
			again()
		}
		return found, "another page"
	}); err != nil {
		b.Fatalf("%v", err)
	}
}

// Download returns the file that a link, or the button of a form, leads to.
func (b *browser) Download(what string) []byte {
	b.t.Helper()
	content, err := base64.StdEncoding.DecodeString(eval[string](b, `async (what) => {
  const e = (`+find+`)(what);
  const response = await fetch(e.href ?? e.form.action + "?" + new URLSearchParams(new FormData(e.form, e)));
  if (!response.ok || !response.headers.get("Content-Disposition")?.startsWith("attachment")) throw new Error("not a download: " + response.status);
  return btoa(Array.from(new Uint8Array(await response.arrayBuffer()), (c) => String.fromCharCode(c)).join(""));
}`, what))
	must.NoError(b.t, err)
	return content
}

// Post submits a form that the page does not offer, and returns the status. fields are names and values.
func (b *browser) Post(address string, fields ...string) int {
	b.t.Helper()
	return b.load("post to "+address, chromedp.Evaluate[chromedp.Void](call(`(action, fields) => {
  const form = Object.assign(document.createElement("form"), { method: "post", action });
  for (let i = 0; i < fields.length; i += 2) form.append(Object.assign(document.createElement("input"), { name: fields[i], value: fields[i + 1] }));
  HTMLFormElement.prototype.submit.call(document.body.appendChild(form));
}`, b.root+strings.TrimPrefix(address, "/"), append([]string{}, fields...))))
}

// Zone sets the browser's time zone.
func (b *browser) Zone(name string) {
	b.t.Helper()
	_, err := chromedp.Call(b.step(), emulation.SetTimezoneOverride, emulation.SetTimezoneOverrideParams{TimezoneID: name})
	must.NoError(b.t, err)
}

// DoubleClick clicks a button that submits a form, and again 140 ms later. The response to the first click is held
// back, as on a slow network, so the browser sends the form twice and shows the second response.
func (b *browser) DoubleClick(button string) int {
	b.t.Helper()
	slow := network.EmulateNetworkConditionsByRuleParams{MatchedNetworkConditions: []*network.Conditions{{Latency: 500, DownloadThroughput: -1, UploadThroughput: -1}}}
	_, err := chromedp.Call(b.step(), network.EmulateNetworkConditionsByRule, slow)
	must.NoError(b.t, err)
	eval[chromedp.Void](b, `(what) => { window.left = true; const e = (`+find+`)(what); setTimeout(() => { e.click(); setTimeout(() => e.click(), 140) }) }`, button)
	b.awaitPage("the page after the double click", `!window.left`)
	_, err = chromedp.Call(b.step(), network.EmulateNetworkConditionsByRule, network.EmulateNetworkConditionsByRuleParams{MatchedNetworkConditions: []*network.Conditions{}})
	must.NoError(b.t, err)
	b.Status = eval[int](b, `() => performance.getEntriesByType("navigation")[0].responseStatus`)
	return b.Status
}

// Back goes to the previous page of the tab's history.
func (b *browser) Back() {
	b.t.Helper()
	from := eval[string](b, `() => { setTimeout(() => history.back()); return location.href }`)
	b.awaitPage("the previous page", fmt.Sprintf("location.href !== %q", from))
}

// awaitPage waits until a page has loaded in which a JavaScript expression holds.
func (b *browser) awaitPage(what, condition string) {
	b.t.Helper()
	if err := lab.Await(b.step(), what, func(ctx context.Context) (bool, string) {
		ok, err := chromedp.Run(ctx, chromedp.Evaluate[bool](`document.readyState === "complete" && (`+condition+`)`))
		return ok, fmt.Sprint(err) // it fails while the page is being replaced
	}); err != nil {
		b.Fatalf("%v", err)
	}
}
