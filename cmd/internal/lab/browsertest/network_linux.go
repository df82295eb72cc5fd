package browsertest

import (
	"fmt"
	"os"
	"os/exec"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// launcher is the name under which the test's own executable only starts the program in its arguments.
const launcher = "browsertest-launcher"

// hideNetworkChanges makes cmd start chromium without access to netlink.
//
// When the machine gains or loses an address, as with each container, chromium fails the requests that are connecting
// with ERR_NETWORK_CHANGED, even those to localhost. No flag turns that off. Without netlink, it sees no change.
func hideNetworkChanges(cmd *exec.Cmd) {
	cmd.Args = append([]string{launcher, cmd.Path}, cmd.Args[1:]...)
	cmd.Path = "/proc/self/exe"
	// Chromedp's default, which this function replaces.
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
}

// init is the launcher. It runs on the main thread, so the thread that has the filter becomes the program.
func init() {
	if os.Args[0] != launcher {
		return
	}
	err := forbidNetlink()
	if err == nil {
		err = syscall.Exec(os.Args[1], os.Args[1:], os.Environ())
	}
	fmt.Fprintf(os.Stderr, "%s: %v\n", launcher, err)
	os.Exit(1)
}

// forbidNetlink refuses netlink sockets to the calling thread, and to the programs that it starts.
func forbidNetlink() error {
	const (
		load    = unix.BPF_LD | unix.BPF_W | unix.BPF_ABS
		ifEqual = unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K // otherwise it skips Jf instructions
		verdict = unix.BPF_RET | unix.BPF_K

		call, firstArgument = 0, 16 // offsets in struct seccomp_data, on a little-endian machine
	)
	filter := []unix.SockFilter{
		{Code: load, K: call},
		{Code: ifEqual, K: unix.SYS_SOCKET, Jf: 3},
		{Code: load, K: firstArgument},
		{Code: ifEqual, K: unix.AF_NETLINK, Jf: 1},
		{Code: verdict, K: unix.SECCOMP_RET_ERRNO | uint32(unix.EAFNOSUPPORT)},
		{Code: verdict, K: unix.SECCOMP_RET_ALLOW},
	}
	if err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); err != nil { // without it, only root may set a filter
		return fmt.Errorf("set no_new_privs: %w", err)
	}
	program := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	_, _, errno := unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, 0, uintptr(unsafe.Pointer(&program)))
	if errno != 0 {
		return fmt.Errorf("set a seccomp filter: %w", errno)
	}
	return nil
}
