//go:build !unix

package supervisor

// Disown returns true: on this system, a data directory has no journals.
func Disown(_, _ string) (bool, error) { return true, nil }
