//go:build !unix

package disk

// lockDir does nothing: on this platform each data directory has a single user.
func lockDir(string) (unlock func() error, err error) { return func() error { return nil }, nil }
