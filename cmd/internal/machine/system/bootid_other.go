//go:build !linux && !darwin && !wasip1

package system

// BootID returns "": this platform cannot identify a boot.
func BootID() string { return "" }
