package host

import (
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// Alarm wakes the process at the time of a timer. On Linux, Go's runtime sleeps in whole
// milliseconds, so timers of an idle process are up to 1 ms late. The zero value does nothing.
type Alarm struct{ timer *os.File }

// NewAlarm returns an alarm, which must be closed. It does nothing if the kernel has no timerfd.
func NewAlarm() Alarm {
	fd, err := unix.TimerfdCreate(unix.CLOCK_MONOTONIC, unix.TFD_NONBLOCK|unix.TFD_CLOEXEC)
	if err != nil {
		return Alarm{}
	}
	a := Alarm{os.NewFile(uintptr(fd), "timerfd")}
	go func() {
		for count := make([]byte, 8); ; {
			if _, err := a.timer.Read(count); err != nil {
				return
			}
		}
	}()
	return a
}

// Set wakes the process after d, replacing the previous time.
func (a Alarm) Set(d time.Duration) {
	c, err := a.timer.SyscallConn()
	if err != nil {
		return // closed, or none
	}
	_ = c.Control(func(fd uintptr) {
		_ = unix.TimerfdSettime(int(fd), 0, &unix.ItimerSpec{Value: unix.NsecToTimespec(d.Nanoseconds())}, nil)
	})
}

// Close ends the alarm.
func (a Alarm) Close() error {
	if a.timer == nil {
		return nil
	}
	return a.timer.Close()
}
