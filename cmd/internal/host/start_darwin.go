package host

import "golang.org/x/sys/unix"

// Start uniquely identifies the machine's current boot, or returns "".
func Start() string {
	id, err := unix.Sysctl("kern.bootsessionuuid")
	if err != nil {
		return ""
	}
	return id
}
