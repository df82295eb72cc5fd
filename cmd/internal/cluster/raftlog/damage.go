package raftlog

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"syscall"
	"time"
)

// damageError means that a server's files cannot be read, or do not fit together.
type damageError struct{ error }

func (e damageError) Unwrap() error { return e.error }

// mayBeDamage reports whether an error may be caused by the content of a file, rather than by its surroundings.
func mayBeDamage(err error) bool {
	harmless := []error{os.ErrPermission, syscall.ENOSPC, syscall.EROFS, syscall.EMFILE, syscall.ENFILE, syscall.ENOMEM}
	return err != nil && !slices.ContainsFunc(harmless, func(e error) bool { return errors.Is(err, e) })
}

// reading calls a function that reads a server's files, and returns a [damageError] if they may be why it failed.
// bbolt and raft panic at some kinds of damage, and a truncated file causes a memory fault in bbolt.
func reading(read func() error) (err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if what := recover(); what != nil {
			err = fmt.Errorf("the log cannot be read: %v", what)
		}
		if mayBeDamage(err) {
			err = damageError{err}
		}
	}()
	return read()
}

// advise tells the operator of a server how to go on with a damaged directory, of which r remains. It never says to
// delete anything: what the files tell about other servers may be outdated.
func advise(dir, self string, r remains) string {
	aside := dir + ".damaged"
	restore := "restore a backup or the archive's snapshot"
	if r.index > 0 {
		restore = fmt.Sprintf("run orrery snapshot restore %s, which has the state up to entry %d",
			filepath.Join(aside, salvagedFile), r.index)
		if !r.at.IsZero() {
			restore += " of " + r.at.UTC().Format(time.RFC3339)
		}
		if r.last > r.index {
			restore += fmt.Sprintf(" and lacks the changes up to entry %d, so prefer a later backup", r.last)
		}
	} else if r.err != nil {
		restore += fmt.Sprintf(", or first mend why nothing was salvaged (%v)", r.err)
	}
	others := slices.DeleteFunc(slices.Clone(r.voters), func(name string) bool { return name == self })
	if len(others) == 0 {
		return fmt.Sprintf("no other server is known to have the state, so delete nothing: "+
			"move %s to %s, start the agent, and %s", dir, aside, restore)
	}
	return fmt.Sprintf("if %s still has the state, move %s to %s and start the agent to get it from there; "+
		"only if no server has it, start a new cluster, and %s", strings.Join(others, " or "), dir, aside, restore)
}
