//go:build unix

package agent

import (
	"context"
	"time"

	"golang.org/x/sys/unix"
)

// probeInterval is how often a member tests whether it can write.
const probeInterval = 3 * time.Second

// watchDisk probes the disk until ctx ends.
func (m *member) watchDisk(ctx context.Context) {
	tick := time.NewTicker(probeInterval)
	defer tick.Stop()
	for {
		m.disk.record(m.kind.probeDisk(), m.log)
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
	}
}

// diskSpace returns the bytes available to users other than root, and the disk's size; ok is false
// if they cannot be read.
func diskSpace(folder string) (free, size uint64, ok bool) {
	var s unix.Statfs_t
	if err := unix.Statfs(folder, &s); err != nil {
		return 0, 0, false
	}
	block := uint64(s.Bsize)
	return uint64(s.Bavail) * block, s.Blocks * block, true
}
