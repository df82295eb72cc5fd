package spool

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"

	"github.com/orrery-scheduler/orrery/internal/execution"
)

// Beyond the total limit, the scope that has most loses its oldest output, so that no team erases another's.
//
// A symbolic link beside a file names its scope, for the next supervisor. Unlike a record in the file, earlier releases
// ignore it. Where links cannot be made, files count as those of no scope after a restart.

// Another link has the stamp of its execution. The file's name has only the id, which two states of a cluster can issue.
const scopeSuffix, createdSuffix = ".scope", ".created"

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

// setLinks gives a new file its links, in place of an earlier one's. Without them, it only loses their protection.
func setLinks(file, scope string, createdNs int64) {
	removeLinks(file)
	if scope != "" {
		_ = os.Symlink(scope, file+scopeSuffix)
	}
	if createdNs != 0 {
		_ = os.Symlink(strconv.FormatInt(createdNs, 10), file+createdSuffix)
	}
}

// removeLinks removes the links of a file. If that fails, the next start tries again.
func removeLinks(file string) {
	_ = syscall.Unlink(file + scopeSuffix) // os.Remove takes two calls for one that is absent
	_ = syscall.Unlink(file + createdSuffix)
}

// CreatedNs returns what [Writer.OfExecution] was given for the output of an attempt, or 0 if that is not known.
func (s *Spool) CreatedNs(a execution.AttemptID) int64 {
	text, _ := os.Readlink(file(s.dir, a) + createdSuffix)
	ns, _ := strconv.ParseInt(text, 10, 64)
	return ns
}

// StampsDiffer reports whether two stamps are known to be of different executions.
func StampsDiffer(createdNs, otherNs int64) bool {
	return createdNs != 0 && otherNs != 0 && createdNs != otherNs
}

// scopesIn returns the scopes of the files in a directory, by name. It deletes the links of files that are gone.
func scopesIn(dir string, entries []os.DirEntry) map[string]string {
	scopes := map[string]string{}
	for _, e := range entries {
		suffix := filepath.Ext(e.Name())
		if suffix != scopeSuffix && suffix != createdSuffix {
			continue
		}
		name := strings.TrimSuffix(e.Name(), suffix)
		if _, err := os.Lstat(filepath.Join(dir, name)); os.IsNotExist(err) {
			_ = os.Remove(filepath.Join(dir, e.Name())) // the next start tries again
		} else if suffix == scopeSuffix {
			scopes[name], _ = os.Readlink(filepath.Join(dir, e.Name())) // or else it has none
		}
	}
	return scopes
}
