//go:build unix

package agent

import (
	"cmp"
	"context"
	"time"

	"golang.org/x/sys/unix"

	"github.com/orrery-scheduler/orrery/cmd/internal/disk"
)

// probeEvery is how often a member tries whether it can write: well within the time that people need to notice.
const probeEvery = 3 * time.Second

// watchDisk tries it until ctx ends.
func (m *member) watchDisk(ctx context.Context) {
	tick := time.NewTicker(probeEvery)
	defer tick.Stop()
	for {
		if m.raft != nil {
			m.raft.CheckFiles()
		}
		m.full.tried(cmp.Or(m.dir.Intact(), disk.Writable(m.cfg.DataDir), m.logUnwritable()), m.log)
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
	}
}

// roomAt returns the bytes available to users other than root, and the disk's size; ok is false
// if they cannot be read.
func roomAt(folder string) (free, size uint64, ok bool) {
	var s unix.Statfs_t
	if err := unix.Statfs(folder, &s); err != nil {
		return 0, 0, false
	}
	block := uint64(s.Bsize)
	return uint64(s.Bavail) * block, s.Blocks * block, true
}
