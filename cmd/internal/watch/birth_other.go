//go:build unix && !linux

package watch

// birthOf returns 0: only Linux is asked when a file was created.
func birthOf(string) int64 { return 0 }
