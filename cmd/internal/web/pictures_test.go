//go:build linux

package web_test

import (
	"cmp"
	"flag"
	"fmt"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/browsertest"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

var pictures = flag.String("pictures", "", "write what the pages look like into this folder")

// TestPictures_long draws all pages as they are on a desk and on a phone, in both themes. With -agent
// it looks at an agent that runs.
func TestPictures_long(t *testing.T) {
	longtest.Only(t)
	folder := cmp.Or(*pictures, t.TempDir())
	m := startCompany(t)
	browser := browsertest.Start(t)
	for name, path := range pages {
		t.Run(name, func(t *testing.T) {
			b := browsertest.Open(t, browser, m.page(path), m.url)
			b.Wait(drawn)
			for width, height := range map[int64]int64{1200: 800, 390: 800} {
				for _, theme := range []string{"light", "dark"} {
					b.Look(width, height, theme == "dark")
					b.Picture(folder, fmt.Sprintf("%s-%d-%s", name, width, theme))
				}
			}
		})
	}
}
