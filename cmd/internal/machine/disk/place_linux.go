package disk

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/system"
	"github.com/orrery-scheduler/orrery/internal/lineage"
)

// placeOf returns where a file is.
func placeOf(path string) lineage.Place {
	p := lineage.Place{
		Start:     system.BootID(),
		MachineID: readLine("/etc/machine-id"),
		Board:     readLine("/sys/class/dmi/id/product_uuid"), // only root may
		Cards:     networkCards(),
	}
	var stat unix.Stat_t
	if unix.Stat(path, &stat) == nil {
		p.Inode = fmt.Sprint(stat.Ino)
		p.Device = fmt.Sprint(stat.Dev)
	}
	var more unix.Statx_t // new volumes all give out the same inodes
	if unix.Statx(unix.AT_FDCWD, path, 0, unix.STATX_BTIME, &more) == nil && more.Mask&unix.STATX_BTIME != 0 {
		p.Born = fmt.Sprintf("%d.%09d", more.Btime.Sec, more.Btime.Nsec)
	}
	return p
}

// networkCards returns the addresses that last: not those of bridges, tunnels and containers, nor random ones.
func networkCards() (addresses []string) {
	const permanent = "0"                                  // NET_ADDR_PERM
	devices, _ := filepath.Glob("/sys/class/net/*/device") // the pattern is valid
	for _, device := range devices {
		card := filepath.Dir(device)
		address := readLine(filepath.Join(card, "address"))
		if address != "" && readLine(filepath.Join(card, "addr_assign_type")) == permanent {
			addresses = append(addresses, address)
		}
	}
	return addresses
}

// readLine returns the content of a file of the system, or "" if it cannot be read.
func readLine(path string) string {
	data, _ := os.ReadFile(path)
	return strings.TrimSpace(string(data))
}
