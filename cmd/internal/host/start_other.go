//go:build !linux && !darwin && !wasip1

package host

// Start returns "": this platform cannot identify a boot.
func Start() string { return "" }
