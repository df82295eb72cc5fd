//go:build !wasip1

package durable

import "os"

// Sync makes the content of a file or the entries of a folder durable. Its errors are those of
// [os.File.Sync].
func Sync(f *os.File) error { return f.Sync() }
