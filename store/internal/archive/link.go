package archive

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/peek"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// fileName returns the name of a file, from the day of its rows, the time of sealing and its first row.
func fileName(day, sealed int64, first uint64) string {
	stamp := time.Unix(0, sealed).UTC().Format("20060102T150405Z")
	return fmt.Sprintf("%s%s-%016d%s", time.Unix(0, day).UTC().Format(folderLayout), stamp, first, fileSuffix)
}

const (
	folderLayout = "runs/2006/01/02/"
	fileSuffix   = ".jsonl.gz"
)

// firstRowOf returns the first row of the file with a name, or 0 if that is no such name.
func firstRowOf(name string) uint64 {
	_, number, _ := strings.Cut(strings.TrimSuffix(name, fileSuffix), "-")
	first, _ := strconv.ParseUint(number, 10, 64)
	return first
}

// dayOfFile returns the day of the file with a name, in Unix nanoseconds, or 0 if that is no such name.
func dayOfFile(name string) int64 {
	day, err := time.Parse(folderLayout, name[:min(len(name), len(folderLayout))])
	if err != nil {
		return 0
	}
	return day.UnixNano()
}

// noteFile takes a file that is known to be written as the latest, unless the state knows a later one. The sealed file
// only counts once it is reported.
func noteFile(a *orrerypb.ArchiveState, name string) {
	if name != a.Sealed.GetName() && firstRowOf(name) > firstRowOf(a.LastFile) {
		a.LastFile = name
	}
}

// link ties the file that has just been sealed to the one before it.
func (w Writer) link() {
	a := w.Meta.Archive
	if settled, known := w.settled(); known {
		a.SettledNs = settled
	}
	first := records.Load[orrerypb.ArchiveRow](w.KV, records.Archive.Key(a.Sealed.First))
	first.Link = &orrerypb.ArchiveLink{Previous: a.LastFile, SettledNs: a.SettledNs}
	w.put(first)
}

// settledExamined is how many open executions and waiting rows a Seal examines: some milliseconds' work.
const settledExamined = 10_000

// settled returns the earliest creation of all that is in no file yet, sealed or written, unless that takes too long.
func (w Writer) settled() (ns int64, known bool) {
	left := settledExamined - w.KV.Count(records.Open.Prefix)
	if w.Meta.Archive.Copy != nil || left < 0 {
		return 0, false
	}
	ns = OpenSince(w.KV, w.At)
	w.KV.Scan(records.Archive.Prefix, w.firstUnsealed(), func(_, row string) bool {
		ns = min(ns, timesOf(row).created)
		left--
		return left >= 0
	})
	return ns, left >= 0
}

// OpenSince returns when the oldest open execution was created, or now if that is earlier. Both are Unix nanoseconds.
func OpenSince(t *kv.Tx, now int64) int64 {
	since := now
	for _, id := range records.AllIDs(t, records.Open.Prefix) {
		if x, stored := t.Get(records.Executions.Key(id)); stored { // otherwise this entry has created it
			since = min(since, int64(peek.Number(x, executionCreated)))
		}
	}
	return since
}

// rowTimes are the times of a row, in Unix nanoseconds.
type rowTimes struct {
	at      int64
	created int64 // of its subject
	latest  int64 // that it is about
}

// timesOf reads an encoded row in one pass: a Seal examines tens of thousands.
func timesOf(row string) (t rowTimes) {
	var execution, gap string
	for f := (peek.Field{}); row != ""; {
		switch f, row = peek.Next(row); f.At {
		case rowAt:
			t.at = int64(f.Number)
		case rowExecution:
			execution = f.Bytes
		case rowGap:
			gap = f.Bytes
		}
	}
	switch {
	case execution != "":
		t.created = int64(peek.Number(execution, executionCreated))
	case gap != "":
		t.created = int64(peek.Number(gap, gapCreated))
	default:
		t.created = t.at
	}
	t.latest = max(t.at, t.created, int64(peek.Number(gap, gapTo)))
	return t
}
