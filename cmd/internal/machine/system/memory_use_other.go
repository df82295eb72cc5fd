//go:build !linux

package system

// OwnMemory returns zeros: what a process uses is unknown on this platform.
func OwnMemory() (used, limit int64) { return 0, 0 }
