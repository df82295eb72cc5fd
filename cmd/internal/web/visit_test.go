//go:build linux

package web_test

import (
	"context"
	"io"
	"net/http"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/browsertest"
)

// visits checks how many round trips the overview needs, and what a user sees while pages load.
func visits(t *testing.T, browser context.Context, m *member) {
	l := newLine(t, m)
	data := []string{
		"/v1/session",
		"/v1/overview",
		"/v1/upcoming",
		"/v1/executions?limit=50&state=running",
		"/v1/executions?limit=50&state=queued",
	}
	const loaded = `performance.getEntriesByType("resource")`
	visit := func(t *testing.T, trips ...[]string) *browsertest.Tab {
		l.only(trips...)
		b := browsertest.Open(t, browser, l.url+"ui/", l.url)
		b.Wait(drawn + ` && document.querySelector(".attention li") && document.querySelector(".density")`)
		l.open()
		// Both are cached now.
		b.Wait(
			loaded + `.some((r) => r.name.includes("/ui/pages-")) && ` +
				loaded + `.some((r) => /\/ui\/(#.*)?$/.test(r.name))`,
		)
		return b
	}
	t.Run("first", func(t *testing.T) {
		visit(t, []string{"/ui/"}, []string{"/ui/ui.css", "/ui/main.js"}, data)
	})
	t.Run("later", func(t *testing.T) {
		b := visit(t, data)
		const progress = `document.querySelector(".progress").checkVisibility({ visibilityProperty: true })`
		b.Wait("!" + progress)
		l.only()
		b.Press("Jobs")
		b.Wait(progress + ` && document.querySelector(".jobs")`) // from the cache
		l.open()
		b.Wait("!" + progress + ` && document.querySelector(".jobs-rows li")`)
	})
	t.Run("after an upgrade", func(t *testing.T) {
		reloaded := make(chan struct{}, 1)
		l.serveMainPage(func(w http.ResponseWriter, r *http.Request) {
			_, _ = io.WriteString(w, `<!doctype html><link rel="icon" href="icon.svg"><p>The next release`)
			if r.Header.Get("Sec-Fetch-Mode") == "navigate" {
				select {
				case reloaded <- struct{}{}:
				default:
				}
			}
		})
		l.only(data)
		b := browsertest.Open(t, browser, l.url+"ui/", l.url)
		b.Wait(drawn) // the cached page
		l.open()
		select {
		case <-reloaded:
		case <-b.Ctx.Done():
			t.Fatal("the page did not reload")
		}
	})
}
