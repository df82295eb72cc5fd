package lineage

import (
	"slices"
	"strings"
)

// Place says where a data directory is. Whatever the system does not reveal is empty, and matches anything.
type Place struct {
	// Of a file in the directory. A copy of the files changes them, and an image of the disk does not.
	Inode string `json:"inode,omitzero"`
	Born  string `json:"born,omitzero"`

	Start  string `json:"start,omitzero"`  // the kernel's boot id, then "/" and the start of the container, if known
	Device string `json:"device,omitzero"` // of that file; it may change with Start

	MachineID string   `json:"machine_id,omitzero"` // of the operating system
	Board     string   `json:"board,omitzero"`      // the UUID of the hardware, or of the virtual machine
	Cards     []string `json:"cards,omitzero"`      // the built-in addresses of the network cards
}

// Boot returns the kernel's boot id, which all containers of a machine share.
func (p Place) Boot() string {
	boot, _, _ := strings.Cut(p.Start, "/")
	return boot
}

// Change says why a directory must have been copied or moved between two places, or returns "".
func Change(was, is Place) string {
	sharesCard := slices.ContainsFunc(is.Cards, func(card string) bool { return slices.Contains(was.Cards, card) })
	switch {
	case differ(was.Inode, is.Inode), differ(was.Born, is.Born):
		return "its files are copies"
	case is.Start != "" && is.Start == was.Start && differ(was.Device, is.Device):
		return "it is on another device"
	case is.Boot() != "" && is.Boot() == was.Boot():
		return "" // a new container may have another machine id
	case differ(was.MachineID, is.MachineID):
		return "the machine has another machine id"
	case differ(was.Board, is.Board):
		return "the machine has another hardware UUID"
	case len(was.Cards) > 0 && len(is.Cards) > 0 && !sharesCard:
		return "the machine has other network cards"
	}
	return ""
}
