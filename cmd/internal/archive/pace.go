package archive

import (
	"context"
	"time"
)

// Encoding a full file takes a processor some tenths of a second, in which the leader's starts would wait for it. So
// the encoder pauses between blocks, but only for as long as the archive has time to spare.

// maxBlockPause is a few times the work of a block. It delays a full file by a second or two.
const maxBlockPause = 10 * time.Millisecond

// pace is the time that the pauses of one file may take in all. The zero value never pauses.
type pace time.Duration

// paceAfter returns the pace of a file before which the writer was idle for some time. Files that have waited follow
// one another at once, so a backlog is written at full speed.
func paceAfter(idle time.Duration) pace { return pace(idle / 2) }

// pause waits after a block that has some of a file's rows, or until ctx ends.
func (p pace) pause(ctx context.Context, rows, of int) {
	share := time.Duration(p) / time.Duration(of) * time.Duration(rows)
	if share < time.Millisecond { // a shorter sleep may take that long
		return
	}
	select {
	case <-time.After(min(share, maxBlockPause)):
	case <-ctx.Done():
	}
}
