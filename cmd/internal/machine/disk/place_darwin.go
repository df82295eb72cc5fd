package disk

import (
	"fmt"

	"golang.org/x/sys/unix"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/system"
	"github.com/orrery-scheduler/orrery/internal/lineage"
)

// placeOf returns where a file is.
func placeOf(path string) lineage.Place {
	p := lineage.Place{Start: system.BootID()}
	var stat unix.Stat_t
	if unix.Stat(path, &stat) == nil {
		p.Inode = fmt.Sprint(stat.Ino)
		p.Device = fmt.Sprint(stat.Dev)
	}
	return p
}
