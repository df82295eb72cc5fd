// Package durable makes files survive a power loss. On operating systems it calls os.File's Sync, which
// only blocks the calling thread. In the sandbox, where programs have a single thread, it lets other
// goroutines continue.
package durable

import (
	"errors"
	"os"
)

// SyncFolder makes the entries of a directory durable.
func SyncFolder(path string) error {
	folder, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(Sync(folder), folder.Close())
}
