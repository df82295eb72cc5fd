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
}

// Name returns the name of the object, such as snapshots/20270303T000012Z-4711.snapshot.
func (s Snapshot) Name() string {
	return fmt.Sprintf("%s%s-%d%s", SnapshotsFolder, s.At.UTC().Format(snapshotTime), s.LastExecution, snapshotSuffix)
}

// Snapshots lists the snapshots, oldest first. It ignores other objects. Its errors are those of [Bucket].
func Snapshots(ctx context.Context, b Bucket) (all []Snapshot, err error) {
	objects, err := b.List(ctx, SnapshotsFolder)
	for _, o := range objects {
		var s Snapshot
		at, id, _ := strings.Cut(strings.TrimSuffix(o.Name, snapshotSuffix), "-")
		s.At, _ = time.Parse(snapshotTime, at) // the comparison below finds errors
		s.LastExecution, _ = strconv.ParseUint(id, 10, 53)
		if s.Name() == SnapshotsFolder+o.Name {
			all = append(all, s)
		}
	}
	return all, err
}
