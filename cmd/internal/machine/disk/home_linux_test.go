package disk_test

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/internal/lineage"
)

func TestACopyHasNoLineageUntilItSettles(t *testing.T) {
	must := func(_ uint64, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	root, now := t.TempDir(), time.Unix(100, 0)
	renamed, copied := filepath.Join(root, "renamed"), filepath.Join(root, "copied")
	d := open(t, filepath.Join(root, "first"))
	must(d.Incarnation(now))
	home := d.Origin().Home
	must(0, errors.Join(d.Close(), os.Rename(filepath.Join(root, "first"), renamed)))
	must(0, os.CopyFS(copied, os.DirFS(renamed)))
	if d := open(t, renamed); d.Displaced() != "" || d.Origin().Home != home {
		t.Errorf("a renamed directory has another home: %s", d.Displaced())
	}

	d = open(t, copied)
	if d.Displaced() == "" {
		t.Fatal("the copy was not noticed")
	}
	restart := func(want ...uint64) {
		t.Helper()
		must(0, d.Close())
		d = open(t, copied)
		why := d.Displaced()
		must(d.Incarnation(now))
		if why != "" || !slices.Equal(d.Lineage(), want) {
			t.Errorf("lineage %v, want %v; displaced: %q", d.Lineage(), want, why)
		}
	}
	must(d.Rehome(now))
	restart(102)
	must(0, d.Settle())
	restart(102, 103)
	if o := d.Origin(); o.Home == home || o.Moved || !slices.Equal(o.Earlier, []uint64{100, 101, 102}) {
		t.Errorf("origin %+v", o)
	}
	if !d.IsForeign(100) || d.IsForeign(102) {
		t.Error("only incarnations before 102 should be foreign")
	}
}

func TestSpreadIncarnationsDependOnTheHomeAndTheBoot(t *testing.T) {
	d, now := open(t, t.TempDir()), time.Unix(100, 0)
	d.Spread()
	least := uint64(100)
	for _, start := range []func(time.Time) (uint64, error){d.Incarnation, d.Incarnation, d.Rehome} {
		got, err := start(now)
		o := d.Origin()
		if want := lineage.Incarnation(o.Home+o.Boot, least); err != nil || got != want {
			t.Errorf("incarnation %d, %v; want %d", got, err, want)
		}
		least = got + 1
	}
}
