//go:build !unix

package source

// Lock does nothing: concurrent builds may do the same work twice.
func Lock(string) (unlock func(), err error) { return func() {}, nil }
