package archive

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"
)

// SnapshotsFolder has the snapshots of the state.
const SnapshotsFolder = "snapshots/"

const snapshotTime, snapshotSuffix = "20060102T150405Z", ".snapshot"

// Snapshot describes a snapshot in the archive.
type Snapshot struct {
	At time.Time // to the second

	// LastExecution is the highest id of an execution just before. It is in the name, so that ids are known to be used
	// even if the object is damaged.
	LastExecution uint64

	Bytes int64 // as listed; 0: not known
}

// Name returns the name of the object, such as snapshots/20270303T000012Z-4711.snapshot.
func (s Snapshot) Name() string {
	return fmt.Sprintf("%s%s-%d%s", SnapshotsFolder, s.At.UTC().Format(snapshotTime), s.LastExecution, snapshotSuffix)
}

// Snapshots lists the snapshots, oldest first. It ignores other objects. Its errors are those of [Bucket].
func Snapshots(ctx context.Context, b Bucket) (all []Snapshot, err error) {
	objects, err := b.List(ctx, SnapshotsFolder)
	for _, o := range objects {
		s := Snapshot{Bytes: o.Size}
		at, id, _ := strings.Cut(strings.TrimSuffix(o.Name, snapshotSuffix), "-")
		s.At, _ = time.Parse(snapshotTime, at) // the comparison below finds errors
		s.LastExecution, _ = strconv.ParseUint(id, 10, 53)
		if s.Name() == SnapshotsFolder+o.Name {
			all = append(all, s)
		}
	}
	return all, err
}

// NextSnapshotAt returns the earliest time for a snapshot that a change calls for. stored is what [Snapshots] lists.
//
// Nothing in an archive is deleted, so a cluster whose jobs change all day must not fill it. After n snapshots within a
// day, the next one waits n² seconds, but at least 10. A large snapshot counts once for each 4 MiB. So constant changes
// cause 44 small snapshots a day, or 5 of 100 MiB, while an occasional change is stored at once.
func NextSnapshotAt(stored []Snapshot, now time.Time) time.Time {
	const day, leastPause, unit = 24 * time.Hour, 10 * time.Second, 4 << 20
	var latest time.Time
	var n int64
	for _, s := range stored {
		if now.Sub(s.At).Abs() < day {
			latest = s.At
			n += max(1, s.Bytes/unit)
		}
	}
	return latest.Add(max(leastPause, time.Duration(n*n)*time.Second))
}
