package agent

import (
	"io"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/network"
)

// awaitSandboxDisk blocks while the disk hangs, as a write does on a real machine. The sandbox cannot hold up a write,
// because that would stop all goroutines.
func awaitSandboxDisk() {
	conn, err := network.Device("disk")
	if err != nil { // the sandbox of an older release has no hanging disks
		return
	}
	defer conn.Close()
	_, _ = io.Copy(io.Discard, conn)
}
