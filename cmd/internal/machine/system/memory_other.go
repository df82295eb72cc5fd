//go:build !linux && !darwin

package system

// Memory returns 0: the size of the memory is unknown on this platform.
func Memory() int64 { return 0 }
