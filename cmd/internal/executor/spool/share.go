package spool

import (
	"os"
	"path/filepath"
	"strings"
)

// Beyond the total limit, the scope that has most loses its oldest output, so that no team erases another's.
//
// A symbolic link beside a file names its scope, for the next supervisor. Unlike a record in the file, earlier releases
// ignore it. Where links cannot be made, files count as those of no scope after a restart.

const scopeSuffix = ".scope"

// holding is the files of ended attempts of one scope.
type holding struct {
	cost  int64
	files []closed // oldest first
}

// countFile counts a file, which must be the latest of its scope.
func (d *Dir) countFile(scope string, c closed) {
	if d.old[scope] == nil {
		d.old[scope] = new(holding)
	}
	h := d.old[scope]
	h.files = append(h.files, c)
	d.total = d.total + c.cost
	h.cost = h.cost + c.cost
}

// forget stops counting a file.
func (d *Dir) forget(scope string, i int) {
	h := d.old[scope]
	h.cost, d.total = h.cost-h.files[i].cost, d.total-h.files[i].cost
	copy(h.files[1:], h.files[:i]) // cheap for the oldest
	h.files = h.files[1:]
	if len(h.files) == 0 {
		delete(d.old, scope)
	}
}

func markScope(file, scope string) {
	if scope != "" {
		_ = os.Symlink(scope, file+scopeSuffix) // without it, the file only loses its protection
	}
}

// scopesIn returns the scopes of the files in a directory, by name. It deletes the links of files that are gone.
func scopesIn(dir string, entries []os.DirEntry) map[string]string {
	scopes := map[string]string{}
	for _, e := range entries {
		name, isLink := strings.CutSuffix(e.Name(), scopeSuffix)
		if !isLink {
			continue
		}
		if _, err := os.Lstat(filepath.Join(dir, name)); os.IsNotExist(err) {
			_ = os.Remove(filepath.Join(dir, e.Name())) // the next start tries again
		} else if scope, err := os.Readlink(filepath.Join(dir, e.Name())); err == nil {
			scopes[name] = scope
		}
	}
	return scopes
}
