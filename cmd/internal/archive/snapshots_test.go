package archive_test

import (
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/archive"
)

func TestConstantChangesCauseFewSnapshots(t *testing.T) {
	for bytes, want := range map[int64]int{50 << 10: 44, 100 << 20: 5, 2 << 30: 1} {
		var stored []archive.Snapshot
		start, late := marchAt(1, 0), 0
		for now := start; now.Before(start.AddDate(0, 0, 20)); now = archive.NextSnapshotAt(stored, now) {
			stored = append(stored, archive.Snapshot{At: now, Bytes: bytes})
			if !now.Before(start.AddDate(0, 0, 10)) {
				late++
			}
		}
		if perDay := (late + 5) / 10; perDay > want {
			t.Errorf("%d snapshots of %d bytes a day, want at most %d", perDay, bytes, want)
		}
	}
}

func TestAnOccasionalChangeIsStoredWithinSeconds(t *testing.T) {
	noon := marchAt(2, 12)
	stored := []archive.Snapshot{{At: marchAt(1, 0), Bytes: 1 << 30}, {At: marchAt(2, 0)}, {At: noon}}
	if pause := archive.NextSnapshotAt(stored, noon).Sub(noon); pause != 10*time.Second {
		t.Errorf("the next snapshot waits %s", pause)
	}
}
