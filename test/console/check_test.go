//go:build integration

package console

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"

	"github.com/quorate/quorate/test/must"
)

const (
	axeVersion                             = "4.14.1"
	desktopWidth, phoneWidth, windowHeight = 1280, 360, 800
)

// axeSource installs axe-core once for each checkout.
var axeSource = sync.OnceValues(func() (string, error) {
	dir := filepath.Join("..", "..", "bin", "axe-core-"+axeVersion)
	file := filepath.Join(dir, "node_modules", "axe-core", "axe.min.js")
	if _, err := os.Stat(file); err != nil {
		if out, err := exec.Command("npm", "install", "--silent", "--ignore-scripts", "--prefix", dir, "axe-core@"+axeVersion).CombinedOutput(); err != nil {
			return "", fmt.Errorf("install axe-core: %w\n%s", err, out)
		}
	}
	source, err := os.ReadFile(file)
	return string(source), err
})

// audit returns the serious and critical findings of all rules, or of the one that is named.
const audit = `async (rule) => {
  const { violations } = await axe.run(document, { preload: false, resultTypes: ["violations"], ...(rule && { runOnly: [rule] }) });
  return violations.filter((v) => ["serious", "critical"].includes(v.impact))
    .map((v) => v.id + ": " + v.nodes.length + " like " + v.nodes[0].html.slice(0, 200) + ": " + v.nodes[0].failureSummary);
}`

// overflow names the elements that make the page wider than its window. A table may scroll by itself.
const overflow = `() => {
  const width = document.documentElement.clientWidth;
  if (document.documentElement.scrollWidth <= width) return [];
  const wide = [...document.querySelectorAll("body *")].filter((e) => e.getBoundingClientRect().right > width && !e.parentElement.closest(".scroll"));
  return [document.documentElement.scrollWidth + " pixels", ...wide.slice(-3).map((e) => e.outerHTML.slice(0, 120))];
}`

// cutOff names the tables that have to be scrolled sideways.
const cutOff = `() => [...document.querySelectorAll(".scroll")].filter((e) => e.scrollWidth > e.clientWidth).map((e) => e.ariaLabel)`

// Check checks that the current page is accessible in both colour schemes, and fits a desktop and a phone. name is for
// its screenshots. It takes about a second, so call it once for each look of a page.
func (b *browser) Check(name string) {
	b.t.Helper()
	need(b.t, "npm")
	axe, err := axeSource()
	must.NoError(b.t, err)
	must.NoError(b.t, chromedp.Do(b.step(), chromedp.Evaluate[chromedp.Void](axe)))
	report := func(what string, findings []string) {
		b.t.Helper()
		if len(findings) > 0 {
			b.t.Errorf("%s is %s:\n%s", name, what, strings.Join(findings, "\n"))
		}
	}
	report("not accessible", eval[[]string](b, audit, ""))
	report("wider than a desktop", eval[[]string](b, overflow))
	b.Screenshot(name)

	b.Scheme("dark")
	report("not accessible in the dark", eval[[]string](b, audit, "color-contrast"))
	b.Screenshot(name + "-dark")
	b.Scheme("light")

	b.Resize(phoneWidth)
	report("wider than a phone", eval[[]string](b, overflow))
	b.Screenshot(name + "-phone")
	b.Resize(desktopWidth)
}

// Scheme sets the colour scheme that the user prefers: light or dark.
func (b *browser) Scheme(scheme string) {
	b.t.Helper()
	_, err := chromedp.Call(b.step(), emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{
		Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: scheme}, {Name: "prefers-reduced-motion", Value: "reduce"}},
	})
	must.NoError(b.t, err)
	b.settle()
}

// Resize sets the width of the window.
func (b *browser) Resize(width int64) {
	b.t.Helper()
	must.NoError(b.t, chromedp.Do(b.step(), chromedp.EmulateViewport(width, windowHeight)))
	b.settle()
}

// settle waits until observers have run and their changes are drawn.
func (b *browser) settle() {
	b.t.Helper()
	eval[chromedp.Void](b, `async () => { for (let i = 0; i < 3; i++) await new Promise(requestAnimationFrame) }`)
}

// Screenshot saves a picture of the top of the page as NAME.png, if -screenshots is given.
func (b *browser) Screenshot(name string) {
	b.t.Helper()
	if *screenshots == "" {
		return
	}
	size := eval[[]int64](b, `() => [innerWidth, Math.min(document.documentElement.scrollHeight, 1400)]`)
	must.NoError(b.t, chromedp.Do(b.step(), chromedp.EmulateViewport(size[0], size[1])))
	b.settle()
	picture, err := chromedp.Run(b.step(), chromedp.CaptureScreenshot())
	must.NoError(b.t, err)
	b.Resize(size[0])
	must.NoError(b.t, os.MkdirAll(*screenshots, 0o755))
	must.NoError(b.t, os.WriteFile(filepath.Join(*screenshots, name+".png"), picture, 0o644))
}
