package system

import (
	"bytes"
	"os"
	"strings"
)

// BootID uniquely identifies the machine's current boot, or returns "". It combines the kernel's
// boot id with the start time of process 1, which distinguishes the starts of a container.
func BootID() string {
	id, _ := os.ReadFile("/proc/sys/kernel/random/boot_id")
	stat, _ := os.ReadFile("/proc/1/stat")
	return bootIDOf(id, stat)
}

// bootIDOf parses the two files, either of which may be missing. The name of the first process may
// contain anything; it ends with the last bracket. The start time is the twentieth field after it.
func bootIDOf(id, stat []byte) string {
	fields := bytes.Fields(stat[bytes.LastIndexByte(stat, ')')+1:])
	if len(id) == 0 || len(fields) < 20 {
		return ""
	}
	return strings.TrimSpace(string(id)) + "/" + string(fields[19])
}
