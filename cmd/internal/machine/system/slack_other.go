//go:build !linux

package system

// RelaxTimers does nothing: only Linux has timer slack.
func RelaxTimers() {}

// ResetTimers does nothing, like [RelaxTimers].
func ResetTimers() {}
