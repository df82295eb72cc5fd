package sim

import (
	"testing"
	"time"

	"pgregory.net/rapid"

	_ "github.com/orrery-scheduler/orrery/internal/fixedseed"
)

// TestMachineClocks checks that a timer fires as soon as it is due by the machine's own clock, at any drift.
func TestMachineClocks(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		c := machineClock{
			quartz: rapid.Int64Range(-maxQuartz, maxQuartz).Draw(t, "quartz"),
			drift:  rapid.Int64Range(-100_000, 100_000).Draw(t, "drift"),
		}
		d := time.Duration(rapid.Int64Range(0, int64(400*24*time.Hour)).Draw(t, "d"))
		takes := c.toWorld(d)
		if c.toLocal(takes) < d {
			t.Fatalf("a timer of %v fires after %v on the machine's clock", d, c.toLocal(takes))
		}
		if takes > 0 && c.toLocal(takes-1) >= d {
			t.Fatalf("a timer of %v fires late, at %v", d, takes)
		}
		later := d + time.Duration(rapid.Int64Range(0, int64(time.Hour)).Draw(t, "later"))
		if c.toLocal(later) < c.toLocal(d) {
			t.Fatalf("the clock goes back between %v and %v", d, later)
		}
	})
}

// TestMachinesDisagree checks that all machines have different clocks, within the documented offset.
func TestMachinesDisagree(t *testing.T) {
	w, err := newWorld(load(t, "members 5 servers\nlasts 1m"), 1, Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer w.close()
	seen := map[machineClock]bool{}
	for _, m := range w.members {
		seen[m.clock] = true
		if off := m.wall().Sub(w.wall()).Abs(); off > maxOffset {
			t.Errorf("%s is off by %v", m.name, off)
		}
	}
	if len(seen) != len(w.members) {
		t.Errorf("%d clocks of %d machines", len(seen), len(w.members))
	}
}
