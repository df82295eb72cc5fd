//go:build linux && pictures

package web_test

import (
	"fmt"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/browsertest"
)

// TestPictures draws all pages for `make pictures`, as they are on a desk and on a phone, in both themes. It checks
// nothing, so CI does not run it. With -agent it looks at an agent that runs.
func TestPictures(t *testing.T) {
	if *pictures == "" {
		t.Fatal("name a folder with -pictures")
	}
	m := startCompany(t)
	browser := browsertest.Start(t)
	for name, path := range pages {
		t.Run(name, func(t *testing.T) {
			b := browsertest.Open(t, browser, m.page(path), m.url)
			b.Wait(drawn)
			for _, width := range []int64{1200, 390} {
				for _, theme := range []string{"light", "dark"} {
					b.Look(width, 800, theme == "dark")
					b.Picture(*pictures, fmt.Sprintf("%s-%d-%s", name, width, theme))
				}
			}
		})
	}
}
