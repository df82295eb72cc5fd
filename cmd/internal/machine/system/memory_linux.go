package system

import (
	"fmt"
	"io/fs"
	"os"
	"path"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// Memory returns the bytes of memory that the machine has, or its container; 0 if that is unknown.
func Memory() int64 {
	var info unix.Sysinfo_t
	_ = unix.Sysinfo(&info) // it stays zero
	total := int64(info.Totalram) * int64(info.Unit)
	text, _ := os.ReadFile("/sys/fs/cgroup/memory.max") // only a container has it
	if limit, err := strconv.ParseInt(strings.TrimSpace(string(text)), 10, 64); err == nil {
		return min(total, limit)
	}
	return total
}

// OwnMemory returns the resident bytes of this process, and the most that it can have: the machine's memory, or the
// lowest limit of its control group and those above it. Either is 0 if it is unknown.
func OwnMemory() (used, limit int64) {
	var size, resident int64
	statm, _ := os.ReadFile("/proc/self/statm")
	_, _ = fmt.Sscan(string(statm), &size, &resident) // they stay zero
	groups, _ := os.ReadFile("/proc/self/cgroup")
	return resident * int64(os.Getpagesize()), lowestLimit(os.DirFS("/sys/fs/cgroup"), string(groups), Memory())
}

// lowestLimit lowers limit to the memory limits of a process's control groups. groups is the text of /proc/PID/cgroup,
// and root is where they are mounted. A container may have its own group at the root, whatever path groups gives.
func lowestLimit(root fs.FS, groups string, limit int64) int64 {
	for line := range strings.Lines(groups) {
		fields := strings.SplitN(strings.TrimSpace(line), ":", 3) // id, controllers, path
		if len(fields) < 3 || (fields[1] != "" && fields[1] != "memory") {
			continue
		}
		file := "memory.max"
		if fields[1] == "memory" { // version 1
			file = "memory.limit_in_bytes"
		}
		for group := path.Join("/", fields[2]); ; group = path.Dir(group) {
			text, _ := fs.ReadFile(root, path.Join(".", fields[1], group, file)) // without it, there is no limit
			if own, err := strconv.ParseInt(strings.TrimSpace(string(text)), 10, 64); err == nil {
				limit = min(limit, own)
			}
			if group == "/" {
				break
			}
		}
	}
	return limit
}
