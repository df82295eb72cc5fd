package platform

import (
	"fmt"
	"math"
	"os"
	"strings"
	"unsafe"

	"golang.org/x/sys/unix"
)

// childInfo is the beginning of a siginfo_t about a child. [unix.Siginfo] hides the pid.
type childInfo struct {
	_   [3]int32   // signal, errno and code
	_   [0]uintptr // the union that follows is aligned like a pointer
	pid int32
}

func (linux) NextEnded() (pid, pgid int) {
	var info unix.Siginfo
	if err := unix.Waitid(unix.P_ALL, 0, &info, unix.WEXITED|unix.WNOHANG|unix.WNOWAIT, nil); err != nil {
		return anyChild, 0
	}
	pid = int((*childInfo)(unsafe.Pointer(&info)).pid)
	if pid == 0 {
		return 0, 0
	}
	pgid, err := unix.Getpgid(pid)
	if err != nil {
		return pid, 0
	}
	return pid, pgid
}

// InheritedMemory returns the peak of this process, whose memory a child shares until its exec. Getrusage would not
// do: it includes what this process has inherited from the agent.
func (linux) InheritedMemory() int64 {
	status, _ := os.ReadFile("/proc/self/status")
	_, peak, _ := strings.Cut(string(status), "\nVmHWM:")
	var kib int64
	if _, err := fmt.Sscan(peak, &kib); err != nil {
		return math.MaxInt64
	}
	return (kib + kib/8) << 10 // with a margin, as the kernel's counts of pages are approximate
}
