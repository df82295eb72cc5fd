//go:build !linux && !darwin && !wasip1

package host

// BootID returns "": this platform cannot identify a boot.
func BootID() string { return "" }
