package zones

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
	"github.com/orrery-scheduler/orrery/internal/schedule"
)

// TestNewerZonesOfTheHostAreUsed uses a directory laid out as distributions do. As in the program, it must run before
// anything else loads a zone.
func TestNewerZonesOfTheHostAreUsed(t *testing.T) {
	berlin, err := os.ReadFile(filepath.Join("testdata", "Berlin")) // really Etc/GMT-7, to be distinguishable
	if err != nil {
		t.Fatal(err)
	}
	host := func(files map[string]string) string {
		dir := t.TempDir()
		for name, text := range files {
			path := filepath.Join(dir, name)
			if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		return dir
	}
	own := schedule.ZoneRelease()
	for name, c := range map[string]struct {
		dir           string
		taken, failed bool
	}{
		"no folder":            {dir: filepath.Join(t.TempDir(), "none")},
		"no word of a release": {dir: host(map[string]string{"Europe/Berlin": string(berlin)})},
		"a build without one": {
			dir: host(map[string]string{"tzdata.zi": "# version unknown\n", "Europe/Berlin": string(berlin)}),
		},
		"older ones": {
			dir: host(map[string]string{"tzdata.zi": "# version 2024a\n", "Europe/Berlin": string(berlin)}),
		},
		"damaged ones": {
			dir:    host(map[string]string{"tzdata.zi": "# version 2999a\n", "Europe/Berlin": "TZif2"}),
			failed: true,
		},
	} {
		if taken, err := UseNewer(
			c.dir,
		); taken != c.taken || (err != nil) != c.failed ||
			schedule.ZoneRelease() != own {
			t.Errorf("%s: taken %v, error %v, release %s", name, taken, err, schedule.ZoneRelease())
		}
	}
	newer := host(map[string]string{
		"+VERSION":            "2999b\n",
		"Europe/Berlin":       string(berlin),
		"right/Europe/Berlin": string(berlin),
		"zone.tab":            "no zone",
	})
	if taken, err := UseNewer(newer); !taken || err != nil || schedule.ZoneRelease() != "2999b" {
		t.Fatalf("taken %v, error %v, release %s", taken, err, schedule.ZoneRelease())
	}
	// Zones that the host lacks come from the embedded data.
	for name, want := range map[string]int{"Europe/Berlin": 7, "Asia/Tokyo": 9} {
		zone, err := schedule.LoadZone(name)
		if err != nil {
			t.Fatal(err)
		}
		if _, offset := time.Unix(0, 0).In(zone).Zone(); offset != want*3600 {
			t.Errorf("%s is %d s ahead, want %d hours", name, offset, want)
		}
	}
	if _, err := schedule.LoadZone("right/Europe/Berlin"); err == nil {
		t.Error("a zone with leap seconds is taken for one")
	}
}
