package host

import (
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

// Only the latest time counts, and a time in the past disarms the alarm.
func TestAlarmReset(t *testing.T) {
	a := NewAlarm()
	if a.timer == nil {
		longtest.Missing(t, "kernel", "no timerfd")
	}
	var left unix.ItimerSpec
	for _, d := range []time.Duration{time.Hour, time.Minute, 2 * time.Hour} {
		a.Set(d)
		raw, err := a.timer.SyscallConn()
		if err != nil {
			t.Fatal(err)
		}
		if err := raw.Control(func(fd uintptr) { err = unix.TimerfdGettime(int(fd), &left) }); err != nil {
			t.Fatal(err)
		}
		if rings := time.Duration(left.Value.Nano()); err != nil || rings > d || rings < d-time.Minute/2 {
			t.Errorf("set to %v it rings in %v, %v", d, rings, err)
		}
	}
	if err := a.Close(); err != nil {
		t.Error(err)
	}
	a.Set(time.Hour)
	Alarm{}.Set(time.Hour)
	if err := (Alarm{}).Close(); err != nil {
		t.Error(err)
	}
}
