package main

import (
	"context"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/browsertest"
)

// openTab opens a page, from a file or a loopback server, and waits until it is drawn.
func openTab(t *testing.T, in context.Context, page []byte, served bool) *browsertest.Tab {
	t.Helper()
	address := addressOf(t, page, served)
	b := browsertest.Open(t, in, address, address)
	b.Wait(`document.documentElement.dataset.ready === "yes" && window.report.times.frames > 0`)
	return b
}

func addressOf(t *testing.T, page []byte, served bool) string {
	if served {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "text/html")
			w.Write(page)
		}))
		t.Cleanup(server.Close)
		return server.URL + "/"
	}
	file := filepath.Join(t.TempDir(), "run.html")
	if err := os.WriteFile(file, page, 0o644); err != nil {
		t.Fatal(err)
	}
	return (&url.URL{Scheme: "file", Path: file}).String()
}

// click clicks a point in canvas coordinates.
func click(b *browsertest.Tab, canvas string, point [2]float64) {
	b.T.Helper()
	box := browsertest.JS[[2]float64](
		b,
		`(() => { const r = document.getElementById("`+canvas+
			`").getBoundingClientRect(); return [r.left, r.top]; })()`,
	)
	b.Do(chromedp.MouseClickXY(box[0]+point[0], box[1]+point[1]))
	b.Settle()
}
