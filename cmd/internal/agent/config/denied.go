//go:build unix

package config

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"strconv"
	"syscall"
)

// ExplainDenied adds the file's owner to a "permission denied", and how to give this process access.
// It returns other errors unchanged.
func ExplainDenied(err error) error { return explainDenied(err, uint32(os.Geteuid())) }

func explainDenied(err error, self uint32) error {
	var denied *fs.PathError
	if !errors.As(err, &denied) || !errors.Is(denied, syscall.EACCES) {
		return err
	}
	path := denied.Path
	info, failed := os.Stat(path)
	// A parent directory is inaccessible, or does not allow creating it.
	for failed != nil && path != filepath.Dir(path) {
		path = filepath.Dir(path)
		info, failed = os.Stat(path)
	}
	if failed != nil {
		return err
	}
	owner, me := info.Sys().(*syscall.Stat_t).Uid, userName(self)
	remedy := fmt.Sprintf("run chown %s %s", me, path)
	switch {
	case owner == self:
		remedy = "give its owner access with chmod"
	case path != denied.Path: // perhaps /var/lib or a home
		remedy = "give that user access, or choose another path"
	}
	return fmt.Errorf("%w: %s belongs to %s with mode %04o, and this process runs as %s: %s",
		err, path, userName(owner), info.Mode().Perm(), me, remedy)
}

func userName(uid uint32) string {
	id := strconv.FormatUint(uint64(uid), 10)
	if u, err := user.LookupId(id); err == nil {
		return u.Username
	}
	return id
}
