package promise

import (
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/internal/execution"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// Archive is what happened to the cluster's archive. The zero value means that there was none.
type Archive struct {
	Writes []ArchiveWrite
	Outbox []*orrerypb.ArchiveRow // at the end, but for audit entries
	Kept   []execution.ID         // the closed executions in the state at the end

	open   []*orrerypb.ExecutionRecord // at the end
	copied bool                        // it is on at the end, and no history remains to be copied
}

// ArchiveWrite is one try to write a file.
type ArchiveWrite struct {
	At     time.Duration
	Name   string
	Rows   []*orrerypb.ArchiveRow
	Stored bool // by the end of the run, whatever the answer was

	Confirmed bool // the bucket has stored it at once, and said so
}

// finish records what the state has at the end.
func (a *Archive) finish(replica *store.State) {
	state := replica.Meta().GetArchive()
	if state == nil {
		return
	}
	a.open = openOf(replica)
	a.copied = state.Location != nil && state.Copy == nil
	for list := (&orrerypb.ListArchiveRowsRequest{}); ; {
		page := replica.Answer(&orrerypb.Request{Body: &orrerypb.Request_ListArchiveRows{ListArchiveRows: list}})
		a.Outbox = append(a.Outbox, page.ArchiveRows...)
		list.Before = page.More
		if page.More == 0 {
			break
		}
	}
	for _, x := range replica.Answer(&orrerypb.Request{
		Body: &orrerypb.Request_ListExecutions{ListExecutions: &orrerypb.ListExecutionsRequest{}},
	}).Executions {
		if x.Outcome != 0 {
			a.Kept = append(a.Kept, execution.ID(x.Id))
		}
	}
}

// flushTakes is how long a healed cluster may take to write its outbox: some hundred files of a few rows.
const flushTakes = 30 * time.Second

// archived compares the ends in the log with the files that were stored and the outbox. The archive owes each end
// from its setting on, and each earlier one that the state still has.
func archived(t *checker) {
	set, flushed := t.archiveCommits()
	if set == nil {
		return
	}
	stored := t.checkArchiveFiles()
	all := slices.Clone(stored)
	inFile := map[uint64]bool{}
	for _, row := range stored {
		inFile[row.Number] = true
	}
	for _, row := range t.Archive.Outbox {
		if !inFile[row.Number] { // otherwise its file is sealed and stored
			all = append(all, row)
		}
	}
	t.checkRepeats(all)
	t.checkLinks()
	t.checkCovered(all)
	found, written := indexRows(all), indexRows(stored)
	t.checkAccepted(set, found)
	kept := map[uint64]bool{}
	for _, id := range t.Archive.Kept {
		kept[uint64(id)] = true
	}
	inGaps := map[uint64]bool{} // by execution: a second end replaces the row of the first
	takenBack := t.endsTakenBack()
	for i := range t.Commits {
		c := &t.Commits[i]
		for _, e := range c.Events {
			if e.GetLate() && c.Index > set.Index {
				t.checkLateRow(e, found)
			}
			isEnd := e.Kind == store.EventExecutionClosed || e.Kind == store.EventSkipped
			if !isEnd || (c.Index <= set.Index && (flushed == nil || !kept[e.Execution])) {
				continue
			}
			t.checks++
			switch {
			case !found.has(e, takenBack[e]) && !found.inGap(e):
				t.violation(c.At, "execution %d of %s ended at %s, and is neither in a file of the archive, nor in its outbox, nor in a gap", e.Execution, e.Job, moment(c.At))
			case flushed != nil && c.Index <= flushed.Index && !written.has(e, takenBack[e]) && !written.inGap(e):
				t.violation(
					flushed.At,
					"execution %d of %s ended at %s, and is not written although the archive was flushed at %s",
					e.Execution,
					e.Job,
					moment(c.At),
					moment(flushed.At),
				)
			case !found.has(e, takenBack[e]) && e.Kind == store.EventExecutionClosed:
				inGaps[e.Execution] = true
			}
		}
	}
	if uint64(len(inGaps)) > found.gapped {
		t.violation(t.End, "the archive lacks %d executions, and its gaps name only %d", len(inGaps), found.gapped)
	}
}

// checkLateRow checks that a result which has come after the end of its execution is in a row.
func (t *checker) checkLateRow(e *orrerypb.Event, found rowIndex) {
	a := t.ledger().attempt(wire.ToAttempt(e.GetAttempt()))
	if a == nil || !a.ended.happened() || !a.x.closed.before(a.ended) {
		return
	}
	t.checks++
	if !found.late[uint64(a.fence)] && !found.inGap(&orrerypb.Event{AtNs: a.x.closed.stamp}) {
		t.violation(a.ended.at, "attempt %v of %s got a late result at %s, which is in no row of the archive",
			a.id, e.Job, moment(a.ended.at))
	}
}

// archiveCommits returns the entry that set the archive, and the first that flushed it in time to be done by the end.
// Either may be nil.
func (t *checker) archiveCommits() (set, flushed *Commit) {
	if t.Opening != nil && t.Opening.Meta.GetArchive().GetLocation() != nil && t.Archive.Writes != nil {
		set = &Commit{} // before the history
	}
	for i := range t.Commits {
		c := &t.Commits[i]
		for n, command := range c.Entry.GetCommands() {
			switch {
			case !admitted(c) || !effective(c, n):
			case command.GetSetArchive() != nil && set == nil:
				set = c
			case command.GetFlushArchive() != nil && c.At >= t.Healed && c.At+flushTakes <= t.End && !t.Stopped:
				return set, c
			}
		}
	}
	return set, nil
}

// checkArchiveFiles checks that no name gets different rows, and no row two names. It returns the stored rows.
func (t *checker) checkArchiveFiles() (stored []*orrerypb.ArchiveRow) {
	first := map[string]*ArchiveWrite{}
	isStored := map[string]bool{}
	nameOf := map[uint64]string{}
	for i := range t.Archive.Writes {
		w := &t.Archive.Writes[i]
		t.checks++
		if former := first[w.Name]; former == nil {
			first[w.Name] = w
		} else if !slices.EqualFunc(former.Rows, w.Rows, func(a, b *orrerypb.ArchiveRow) bool {
			return proto.Equal(a, b)
		}) {
			t.violation(w.At, "%s was written with %d rows at %s, and with %d other rows at %s",
				w.Name, len(former.Rows), moment(former.At), len(w.Rows), moment(w.At))
		}
		if !w.Stored || isStored[w.Name] {
			continue
		}
		isStored[w.Name] = true
		for _, row := range w.Rows {
			if other := nameOf[row.Number]; other != "" {
				t.violation(w.At, "row %d is in %s, and was written to %s too at %s",
					row.Number, other, w.Name, moment(w.At))
				continue
			}
			nameOf[row.Number] = w.Name
			stored = append(stored, row)
		}
	}
	return stored
}

// checkRepeats checks that an execution only has a further row if it has changed.
func (t *checker) checkRepeats(rows []*orrerypb.ArchiveRow) {
	latest := map[uint64]*orrerypb.ExecutionRecord{}
	for _, row := range rows {
		isOfLostCluster := t.founded > 0 && t.wall(row.AddedNs) < t.founded+normalOffset // its successor cannot know it
		if row.GetExecution() == nil || isOfLostCluster {
			continue
		}
		x := proto.CloneOf(row.GetExecution())
		x.ArchiveRow = 0
		if proto.Equal(latest[x.Id], x) {
			t.violation(t.wall(row.AddedNs), "execution %d of %s is in the archive twice, the second time as row %d",
				x.Id, x.JobName, row.Number)
		}
		latest[x.Id] = x
	}
}

// rowIndex finds the ends in some rows.
type rowIndex struct {
	outcomes map[uint64]uint32                      // by execution
	late     map[uint64]bool                        // the fences of the attempts with a late result
	skips    map[uint64][]*orrerypb.ExecutionRecord // by job
	gaps     []*orrerypb.ArchiveGap                 // of a full outbox: no other cause excuses an end
	gapped   uint64                                 // executions in those
}

func indexRows(rows []*orrerypb.ArchiveRow) rowIndex {
	in := rowIndex{
		outcomes: map[uint64]uint32{}, late: map[uint64]bool{}, skips: map[uint64][]*orrerypb.ExecutionRecord{},
	}
	for _, row := range rows {
		if gap := row.GetGap(); gap.GetExecutions() > 0 && gap.Cause == "" {
			in.gaps = append(in.gaps, gap)
			in.gapped = in.gapped + gap.Executions
		} else if x := row.GetExecution(); x != nil {
			in.outcomes[x.Id] = x.Outcome
			in.addLate(x)
			if x.Skips > 1 {
				in.skips[x.Uid] = append(in.skips[x.Uid], x)
			}
		}
	}
	return in
}

func (in rowIndex) addLate(x *orrerypb.ExecutionRecord) {
	for _, slot := range x.GetSlots() {
		for _, a := range slot.GetAttempts() {
			if a.GetLate() {
				in.late[a.GetFence()] = true
			}
		}
	}
}

// endsTakenBack returns the ends after which their executions were opened again.
func (t *checker) endsTakenBack() map[*orrerypb.Event]bool {
	takenBack, last := map[*orrerypb.Event]bool{}, map[uint64]*orrerypb.Event{}
	for i := range t.Commits {
		for _, e := range t.Commits[i].Events {
			switch {
			case e.Kind == store.EventExecutionClosed:
				last[e.Execution] = e
			case e.Kind == store.EventAttemptResumed && last[e.Execution] != nil:
				takenBack[last[e.Execution]] = true
			}
		}
	}
	return takenBack
}

// has reports whether an end has its own row, or is one of the skips of another. The last row of an execution counts,
// so that of an end that was taken back gives way to the next.
func (in rowIndex) has(e *orrerypb.Event, wasTakenBack bool) bool {
	outcome, hasRow := in.outcomes[e.Execution]
	if wasTakenBack {
		return hasRow
	}
	return outcome == e.Outcome || (e.Kind == store.EventSkipped &&
		slices.ContainsFunc(in.skips[e.Uid], func(x *orrerypb.ExecutionRecord) bool {
			return x.DueNs <= e.DueNs && e.DueNs <= x.SkippedToNs
		}))
}

// inGap reports whether an end may be in a gap. A row of several skips has the time of the last one.
func (in rowIndex) inGap(e *orrerypb.Event) bool {
	return slices.ContainsFunc(in.gaps, func(gap *orrerypb.ArchiveGap) bool {
		return e.AtNs <= gap.ToNs && (gap.FromNs <= e.AtNs || e.Kind == store.EventSkipped)
	})
}
