//go:build linux

package live

import (
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"
)

// owner returns which of the given processes has a TCP connection, or 0. local and remote are as
// that process sees them.
func owner(local, remote netip.AddrPort, pids []int) int {
	inode := inodeOf(local, remote)
	if inode == "" {
		return 0
	}
	link := "socket:[" + inode + "]"
	for _, pid := range pids {
		dir := fmt.Sprintf("/proc/%d/fd", pid)
		entries, err := os.ReadDir(dir)
		if err != nil {
			continue
		}
		for _, e := range entries {
			if to, err := os.Readlink(filepath.Join(dir, e.Name())); err == nil && to == link {
				return pid
			}
		}
	}
	return 0
}

// connections is the kernel's table of TCP connections, as it was last read. Reading it is slow, and callers that time
// out dial again. With one read for each connection, a busy machine would fall further and further behind.
var connections struct {
	sync.Mutex
	readAt time.Time
	inodes map[[2]string]string // by local and remote address
}

// inodeOf returns the inode of a connection, or "" if the kernel does not know it. Calls that wait for each other
// share one read of the table.
func inodeOf(local, remote netip.AddrPort) string {
	asked := time.Now()
	connections.Lock()
	defer connections.Unlock()
	if !connections.readAt.After(asked) {
		connections.readAt = time.Now()
		connections.inodes = readInodes()
	}
	return connections.inodes[[2]string{tableAddr(local), tableAddr(remote)}]
}

func readInodes() map[[2]string]string {
	table, _ := os.ReadFile("/proc/net/tcp") // without it, no connection is known
	inodes := map[[2]string]string{}
	for line := range strings.Lines(string(table)) {
		if fields := strings.Fields(line); len(fields) > 9 && fields[9] != "0" { // 0: closed by its process
			inodes[[2]string{fields[1], fields[2]}] = fields[9]
		}
	}
	return inodes
}

// tableAddr formats an address as in /proc/net/tcp, with the bytes of the IP reversed.
func tableAddr(a netip.AddrPort) string {
	ip := a.Addr().Unmap().As4()
	return fmt.Sprintf("%02X%02X%02X%02X:%04X", ip[3], ip[2], ip[1], ip[0], a.Port())
}

func addrPort(a net.Addr) netip.AddrPort {
	if t, ok := a.(*net.TCPAddr); ok {
		return t.AddrPort()
	}
	return netip.AddrPort{}
}
