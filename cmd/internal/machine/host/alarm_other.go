//go:build !linux

package host

import "time"

// Alarm does nothing here: the runtime's timers are exact, or there is nothing better.
type Alarm struct{}

func NewAlarm() Alarm           { return Alarm{} }
func (Alarm) Set(time.Duration) {}
func (Alarm) Close() error      { return nil }
