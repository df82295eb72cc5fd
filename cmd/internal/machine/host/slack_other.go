//go:build !linux

package host

// RelaxTimers does nothing: only Linux has timer slack.
func RelaxTimers() {}

// ResetTimers does nothing, like [RelaxTimers].
func ResetTimers() {}
