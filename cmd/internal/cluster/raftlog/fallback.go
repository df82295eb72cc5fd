package raftlog

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/hashicorp/raft"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/durable"
)

// A damaged snapshot is replaced by the one before it and the entries between them, or by the whole log. Raft alone
// would skip a snapshot whose description is damaged, whether or not the log makes up for it.

const (
	snapshotsFolder = "snapshots" // raft's
	damagedFolder   = "damaged"   // for snapshots that were set aside

	// damagedKept bounds those: a failing disk must not also fill up.
	damagedKept = 2
)

// snapshotName is the name of a snapshot's folder, which tells its place in the log even if its files are damaged.
// The zero value stands for the empty state, before the first entry.
type snapshotName struct {
	id          string
	term, index uint64
}

// parseSnapshotName returns the zero value for anything that raft has not named.
func parseSnapshotName(id string) snapshotName {
	const layout = "%d-%d-%d"
	name := snapshotName{id: id}
	var written int64
	_, _ = fmt.Sscanf(id, layout, &name.term, &name.index, &written) // the name is checked below
	if id != fmt.Sprintf(layout, name.term, name.index, written) {
		return snapshotName{}
	}
	return name
}

// compare orders snapshots as raft does, older ones first.
func (a snapshotName) compare(b snapshotName) int {
	return cmp.Or(cmp.Compare(a.term, b.term), cmp.Compare(a.index, b.index), cmp.Compare(a.id, b.id))
}

// snapshotsIn returns the complete snapshots in a folder, newest first.
func snapshotsIn(folder string) (names []snapshotName, err error) {
	entries, err := os.ReadDir(folder)
	for _, e := range entries {
		if name := parseSnapshotName(e.Name()); name.id != "" {
			names = append(names, name)
		}
	}
	slices.SortFunc(names, func(a, b snapshotName) int { return b.compare(a) })
	return names, err
}

// openNamed opens a snapshot, and verifies its checksum and its description.
func (s snapshotStore) openNamed(name snapshotName) (*snapshotReader, error) {
	meta, from, err := s.Open(name.id)
	if err != nil {
		return nil, err
	}
	if (snapshotName{meta.ID, meta.Term, meta.Index}) != name {
		return nil, errors.Join(errors.New("its description does not match its name"), from.Close())
	}
	return from.(*snapshotReader), nil
}

// openInitialSnapshot opens the newest snapshot that is intact, if there is one. It fails unless the log makes up for
// all newer ones, which it then sets aside.
func (l *Log) openInitialSnapshot() (err error) {
	if l.cfg.Dir == "" {
		l.initialSnapshot, err = l.snapshots.newest()
		return err
	}
	names, err := snapshotsIn(filepath.Join(l.cfg.Dir, snapshotsFolder))
	if err != nil {
		return err
	}
	var intact snapshotName
	var damaged []snapshotName
	var cause error // for the newest
	for _, name := range names {
		l.initialSnapshot, err = l.snapshots.openNamed(name)
		if err == nil {
			intact = name
			break
		}
		err = fmt.Errorf("snapshot %s cannot be read: %w", name.id, err)
		if !mayBeDamage(err) {
			return err
		}
		damaged = append(damaged, name)
		cause = cmp.Or(cause, err)
	}
	if cause != nil {
		if err := l.fallBack(intact, damaged, cause); err != nil {
			return err
		}
	}
	listed, err := l.snapshots.List()
	if err == nil && len(listed) > 0 && (snapshotName{listed[0].ID, listed[0].Term, listed[0].Index}) != intact {
		return fmt.Errorf("the description of snapshot %s does not match its name", listed[0].ID) // raft would use it
	}
	return err
}

// fallBack sets damaged snapshots aside, newest first in the list, if the log leads from the intact one to their state.
func (l *Log) fallBack(intact snapshotName, damaged []snapshotName, cause error) error {
	if err := l.checkLeadsTo(intact, damaged[0]); err != nil {
		return fmt.Errorf("%w, and the log cannot replace it: %w", cause, err)
	}
	aside := filepath.Join(l.cfg.Dir, damagedFolder)
	if err := setAside(filepath.Join(l.cfg.Dir, snapshotsFolder), aside, damaged); err != nil {
		return fmt.Errorf("%w, nor set aside: %w", cause, err)
	}
	l.log.Error("a snapshot is damaged: its state is computed again from the log, and nothing is lost. Check the disk",
		"error", cause, "from_snapshot", cmp.Or(intact.id, "none"), "entries", damaged[0].index-intact.index,
		"kept", filepath.Join(aside, damaged[0].id))
	return nil
}

// checkLeadsTo returns nil if the log's entries turn the state of one snapshot into that of a later one.
func (l *Log) checkLeadsTo(from, to snapshotName) error {
	if o := parseSnapshotName(l.origin.Load().Snapshot); from.compare(o) < 0 {
		return fmt.Errorf("the state was replaced at entry %d, by a restore, a recovery or another server's", o.index)
	}
	e := raft.Log{Index: from.index, Term: from.term}
	for index := from.index + 1; index <= to.index; index++ {
		if err := l.disk.GetLog(index, &e); err != nil {
			return fmt.Errorf("read entry %d: %w", index, err)
		}
	}
	if e.Index != to.index || e.Term != to.term {
		return fmt.Errorf("it leads to entry %d of term %d", e.Index, e.Term)
	}
	return nil
}

// setAside moves snapshots to another folder, where only the newest damagedKept stay. The first in the list is moved
// last: after a crash, it still tells how far the log must reach.
func setAside(from, to string, names []snapshotName) error {
	if err := os.MkdirAll(to, 0o700); err != nil {
		return err
	}
	for _, name := range slices.Backward(names) {
		if err := os.RemoveAll(filepath.Join(to, name.id)); err != nil { // an operator has copied it back
			return err
		}
		if err := os.Rename(filepath.Join(from, name.id), filepath.Join(to, name.id)); err != nil {
			return err
		}
	}
	all, err := snapshotsIn(to)
	for _, name := range all[min(damagedKept, len(all)):] {
		err = errors.Join(err, os.RemoveAll(filepath.Join(to, name.id)))
	}
	return errors.Join(err, durable.SyncFolder(to), durable.SyncFolder(from))
}
