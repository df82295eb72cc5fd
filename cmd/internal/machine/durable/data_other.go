//go:build !linux

package durable

import "os"

// SyncData is [Sync].
func SyncData(f *os.File) error { return Sync(f) }
