//go:build linux

package web_test

import (
	"context"
	"io"
	"net/http"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/browsertest"
)

// The slow line of the budgets: a phone with a poor connection.
const (
	roundTrip     = 400 * time.Millisecond
	bytesASecond  = 400_000 / 8
	browserWorks  = 150 * time.Millisecond // allowed for running the scripts and drawing
	otherPagesMax = 111_000                // compressed bytes of the second script

	// The answers of the API hold times, so their size varies by about 100 bytes. A visit is charged with this bound
	// instead, so that the same files always get the same verdict.
	answersMax = 5_600
)

// visits holds the budgets of the overview, and checks what a user sees while pages load.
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
	visit := func(t *testing.T, budget time.Duration, trips ...[]string) *browsertest.Tab {
		l.only(trips...)
		b := browsertest.Open(t, browser, l.url+"ui/", l.url)
		b.Wait(drawn + ` && document.querySelector(".attention li") && document.querySelector(".density")`)
		sent := l.open()
		if sent.answers == 0 || sent.answers > answersMax {
			t.Errorf("the answers are %d bytes, and their budget is %d", sent.answers, answersMax)
		}
		bytes := sent.files + answersMax
		takes := time.Duration(len(trips))*roundTrip + time.Duration(bytes)*time.Second/bytesASecond + browserWorks
		t.Logf("%d round trips and the bytes %+v take at most %v", len(trips), sent, takes)
		if takes > budget {
			t.Errorf("the budget is %v", budget)
		}
		// Both are cached now.
		b.Wait(
			loaded + `.some((r) => r.name.includes("/ui/pages-")) && ` +
				loaded + `.some((r) => /\/ui\/(#.*)?$/.test(r.name))`,
		)
		return b
	}
	t.Run("first", func(t *testing.T) {
		b := visit(t, 2500*time.Millisecond, []string{"/ui/"}, []string{"/ui/ui.css", "/ui/main.js"}, data)
		size := browsertest.JS[int](b, loaded+`.find((r) => r.name.includes("/ui/pages-")).encodedBodySize`)
		t.Logf("the other pages are %d bytes", size)
		if size == 0 || size > otherPagesMax {
			t.Errorf("the budget is %d", otherPagesMax)
		}
	})
	t.Run("later", func(t *testing.T) {
		b := visit(t, 700*time.Millisecond, data)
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
