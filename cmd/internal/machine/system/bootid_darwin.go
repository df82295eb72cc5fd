package system

import "golang.org/x/sys/unix"

// BootID uniquely identifies the machine's current boot, or returns "".
func BootID() string {
	id, err := unix.Sysctl("kern.bootsessionuuid")
	if err != nil {
		return ""
	}
	return id
}
