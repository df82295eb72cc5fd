// Package browsertest tests pages in a real browser: Debian's chromium, in headless mode. Tests are
// skipped if it is not installed.
package browsertest

import (
	"context"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/input"
	browserlog "github.com/chromedp/cdproto/log"
	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"
)

var waitTimeout = flag.Duration("patience", 2*time.Minute, "how long a page may take to do what a test waits for")

// Tab is an open page.
type Tab struct {
	T   *testing.T
	Ctx context.Context

	mu       sync.Mutex
	troubles []string // console errors and requests to other origins
	expected []string
}

// Open opens address in a new tab. The test fails if the page has errors, or sends requests to URLs that do not start
// with own.
func Open(t *testing.T, browser context.Context, address, own string) *Tab {
	t.Helper()
	ctx, cancel := chromedp.NewContext(browser)
	t.Cleanup(cancel)
	b := &Tab{T: t, Ctx: ctx}
	if err := chromedp.Do(ctx); err != nil { // opens the tab, which lives as long as the test
		t.Fatal(err)
	}
	b.Ctx, cancel = context.WithTimeout(ctx, 5*time.Minute)
	t.Cleanup(cancel)
	if err := chromedp.Listen(b.Ctx, func(event any) { b.watch(event, own) }); err != nil {
		t.Fatal(err)
	}
	if _, err := chromedp.Call(b.Ctx, network.Enable, network.EnableParams{}); err != nil {
		t.Fatal(err)
	}
	b.Do(chromedp.Navigate(address))
	t.Cleanup(func() {
		for _, trouble := range b.Troubles() {
			t.Errorf("in the page: %s", trouble)
		}
	})
	return b
}

// Expect ignores errors that contain text, such as those that the test causes on purpose.
func (b *Tab) Expect(text string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.expected = append(b.expected, text)
}

// Troubles returns the errors in the page since the last call.
func (b *Tab) Troubles() (all []string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	defer func() { b.troubles = nil }()
next:
	for _, trouble := range b.troubles {
		for _, text := range b.expected {
			if strings.Contains(trouble, text) {
				continue next
			}
		}
		all = append(all, trouble)
	}
	return all
}

// watch records errors of the page, and its requests to other addresses.
func (b *Tab) watch(event any, own string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	switch e := event.(type) {
	case *runtime.EventExceptionThrown:
		b.troubles = append(b.troubles, fmt.Sprintf("exception: %s %v",
			e.ExceptionDetails.Text, e.ExceptionDetails.Exception))
	case *runtime.EventConsoleAPICalled:
		b.troubles = append(b.troubles, fmt.Sprintf("console: %v %v", e.Type, e.Args))
	case *browserlog.EventEntryAdded:
		b.troubles = append(b.troubles, "console: "+e.Entry.Text+" "+e.Entry.URL)
	case *network.EventRequestWillBeSent:
		if !strings.HasPrefix(e.Request.URL, own) &&
			!strings.HasPrefix(e.Request.URL, "data:") &&
			!strings.HasPrefix(e.Request.URL, "blob:") {
			b.troubles = append(b.troubles, "request: "+e.Request.URL)
		}
	}
}

// Do runs actions of chromedp.
func (b *Tab) Do(actions ...chromedp.Action[chromedp.Void]) {
	b.T.Helper()
	if err := chromedp.Do(b.Ctx, actions...); err != nil {
		b.T.Fatal(err)
	}
}

// JS evaluates an expression, and waits if it is a promise.
func JS[T any](b *Tab, expression string) T {
	b.T.Helper()
	v, err := chromedp.Run(b.Ctx, chromedp.Evaluate[T](expression, chromedp.EvalAwaitPromise))
	if err != nil {
		b.T.Fatalf("%s: %v", expression, err)
	}
	return v
}

// Wait waits until a JavaScript condition is true. One that throws is not true yet, as its element may still be missing.
func (b *Tab) Wait(condition string) {
	b.T.Helper()
	guarded := fmt.Sprintf(`(() => { try { return (%s); } catch (thrown) { window.lastThrown = thrown; } })()`, condition)
	err := chromedp.Do(b.Ctx, chromedp.Poll[chromedp.Void](guarded, chromedp.WithPollingTimeout(*waitTimeout)))
	if err != nil {
		const state = `document.body.innerText.slice(0, 3000) + "\nlast exception of a condition: " + window.lastThrown`
		text, _ := chromedp.Run(b.Ctx, chromedp.Evaluate[string](state))
		b.T.Fatalf("%s did not become true: %v\npage text:\n%s\n%s",
			condition, err, text, strings.Join(b.Troubles(), "\n"))
	}
}

// Check fails the test unless a JavaScript condition is true after the next redraw.
func (b *Tab) Check(what, condition string) {
	b.T.Helper()
	b.Settle()
	if !JS[bool](b, condition) {
		b.T.Errorf("%s: %s is false", what, condition)
	}
}

// Settle waits until the page has redrawn.
func (b *Tab) Settle() {
	b.T.Helper()
	JS[bool](b, `new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(() => done(true))))`)
}

// Keys types text into the focused element.
func (b *Tab) Keys(text string) {
	b.T.Helper()
	b.Do(chromedp.KeyEvent(text))
	b.Settle()
}

// Look sets the size of the window, and whether the user prefers dark colors.
func (b *Tab) Look(width, height int64, dark bool) {
	b.T.Helper()
	b.Do(chromedp.EmulateViewport(width, height))
	scheme := "light"
	if dark {
		scheme = "dark"
	}
	features := []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: scheme}}
	_, err := chromedp.Call(b.Ctx, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{Features: features})
	if err != nil {
		b.T.Fatal(err)
	}
	b.Settle()
}

// Picture saves a screenshot in dir, unless dir is "".
func (b *Tab) Picture(dir, name string) {
	b.T.Helper()
	b.save(chromedp.CaptureScreenshot(), dir, name)
}

// PictureOf is [Tab.Picture] for the element that a CSS selector finds, at twice the resolution.
func (b *Tab) PictureOf(selector, dir, name string) {
	b.T.Helper()
	b.save(chromedp.ScreenshotScale(selector, 2), dir, name)
}

func (b *Tab) save(screenshot chromedp.Action[[]byte], dir, name string) {
	b.T.Helper()
	if dir == "" {
		return
	}
	b.Settle()
	png, err := chromedp.Run(b.Ctx, screenshot)
	if err != nil {
		b.T.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, name+".png"), png, 0o644); err != nil {
		b.T.Fatal(err)
	}
}

// named finds controls by their visible text, as users do: in the open dialog, or else on the page. Hidden and
// disabled controls do not count.
const named = `((kinds, name) => {
	const dialogs = document.querySelectorAll("dialog[open]");
	const within = dialogs[dialogs.length - 1] ?? document;
	const says = (node) => (node.getAttribute("aria-label") || [...(node.labels ?? [])].map((l) => l.textContent).join(" ") || node.placeholder || node.textContent).replace(/\s+/g, " ").trim();
	return [...within.querySelectorAll(kinds)].find((node) => says(node) === name && node.checkVisibility({ visibilityProperty: true }) && node.getAttribute("aria-disabled") !== "true");
})`

// Press clicks the button, link or tab with a name, once it is there.
func (b *Tab) Press(name string) {
	b.T.Helper()
	found := fmt.Sprintf(`%s("button, a, summary, [role=tab], [role=option], input[type=checkbox]", %q)`, named, name)
	b.Wait(found + ` !== undefined`)
	JS[bool](b, `(`+found+`.click(), true)`)
	b.Settle()
}

// Fill replaces the text in the field with a name.
func (b *Tab) Fill(name, text string) {
	b.T.Helper()
	found := fmt.Sprintf(`%s("input, textarea", %q)`, named, name)
	b.Wait(found + ` !== undefined`)
	JS[bool](b, `((field) => { field.focus(); field.select(); return true; })(`+found+`)`)
	if _, err := chromedp.Call(b.Ctx, input.InsertText, input.InsertTextParams{Text: text}); err != nil {
		b.T.Fatal(err)
	}
	b.Settle()
}

// Says waits until the page contains a text, ignoring differences in white space.
func (b *Tab) Says(text string) {
	b.T.Helper()
	b.Wait(fmt.Sprintf(`document.body.innerText.replace(/\s+/g, " ").includes(%q)`, text))
}
