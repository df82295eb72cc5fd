package system

import (
	"os"
	"strconv"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// A thread's timer slack is how much later than asked Linux may wake it. While a Go program works, its runtime
// wakes a monitor thread every 20 µs plus that slack, and these wake-ups can take a tenth of a member's CPU time.
const (
	usualSlack   = 50 * time.Microsecond
	relaxedSlack = time.Millisecond // what Go rounds its timers to anyway
)

// RelaxTimers lets the timers of this process and its future children be up to 1 ms late; an [Alarm] stays exact.
// It does nothing in a program that was built with cgo and does not run as root.
func RelaxTimers() {
	_, _, errno := syscall.AllThreadsSyscall(unix.SYS_PRCTL, unix.PR_SET_TIMERSLACK, uintptr(relaxedSlack), 0)
	if errno == 0 {
		return
	}
	threads, _ := os.ReadDir("/proc/self/task")
	slack := strconv.AppendInt(nil, relaxedSlack.Nanoseconds(), 10)
	for _, thread := range threads {
		_ = os.WriteFile("/proc/"+thread.Name()+"/timerslack_ns", slack, 0)
	}
}

// ResetTimers undoes [RelaxTimers] for the calling thread and the processes that it starts. The caller must be locked
// to its thread.
func ResetTimers() { _ = unix.Prctl(unix.PR_SET_TIMERSLACK, uintptr(usualSlack), 0, 0, 0) }
