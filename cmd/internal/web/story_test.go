//go:build linux

package web_test

import (
	"flag"
	"fmt"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/browsertest"
)

// story is what a user does in one tab.
type story struct {
	name string
	play func(*member, *browsertest.Tab)
}

// playStories plays them one after the other on a new agent, with times shown in UTC.
func playStories(t *testing.T, stories []story) {
	agent, browser := start(t), browsertest.Start(t)
	for _, story := range stories {
		t.Run(story.name, func(t *testing.T) {
			m := *agent
			m.t = t
			b := browsertest.Open(t, browser, m.page("cluster"), m.url)
			b.Wait(drawn)
			b.Look(1300, 900, false)
			browsertest.JS[bool](b, `(localStorage.setItem("orrery.zone", "UTC"), true)`)
			story.play(&m, b)
		})
	}
}

// visit opens another page in the same tab.
func visit(b *browsertest.Tab, path string) {
	browsertest.JS[bool](b, fmt.Sprintf(`(location.hash = %q, true)`, "#/"+path))
}

// matches waits until the text of an element matches a regular expression.
func matches(b *browsertest.Tab, selector, pattern string) {
	b.T.Helper()
	b.Wait(fmt.Sprintf(`/%s/s.test(document.querySelector(%q)?.textContent ?? "")`, pattern, selector))
}

var pictures = flag.String("pictures", "", "write what the pages look like into this folder")

// inspect checks the page as it is now, and draws it in every size if -pictures is set.
func inspect(b *browsertest.Tab, name string) {
	b.T.Helper()
	wantUsable(b)
	if *pictures == "" {
		return
	}
	drawEverySize(b, *pictures, name)
	b.Look(1300, 900, false)
}

// windows are those of a phone, of half a screen and of a desk.
var windows = []struct{ width, height int64 }{{390, 1100}, {900, 900}, {1300, 900}}

// drawEverySize writes NAME-WIDTH-THEME.png for each of the windows, light and dark.
func drawEverySize(b *browsertest.Tab, folder, name string) {
	b.T.Helper()
	for _, window := range windows {
		for _, theme := range []string{"light", "dark"} {
			b.Look(window.width, window.height, theme == "dark")
			b.Picture(folder, fmt.Sprintf("%s-%d-%s", name, window.width, theme))
		}
	}
}

// pick sets a field for a date or a time, which takes no typed text.
func pick(b *browsertest.Tab, label, value string) {
	b.T.Helper()
	field := fmt.Sprintf(
		`[...document.querySelectorAll("dialog[open] label")].find((l) => l.textContent === %q)?.control`,
		label,
	)
	b.Wait(field)
	browsertest.JS[bool](b, fmt.Sprintf(
		`((f) => { f.value = %q; return f.dispatchEvent(new Event("input", { bubbles: true })); })(%s)`,
		value, field,
	))
}
