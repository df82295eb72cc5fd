package actors

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

const (
	// scanEvery is the pause between scans. Network drives announce no changes.
	scanEvery = 5 * time.Second

	// scanOverdue is when a scan without an answer is reported: its drive probably hangs.
	scanOverdue = time.Minute

	// maxRemembered bounds what is remembered while scans keep failing.
	maxRemembered = 100_000

	// MaxSourceAge is the age at which a file or message no longer starts a run, since its key may be
	// forgotten by then. A new subscription begins no further back. The hour allows for clocks that
	// differ.
	MaxSourceAge = job.BookingKept - time.Hour
)

// File is a regular file, as one scan found it.
type File struct {
	Path     string
	Size     int64
	Modified time.Time
	Changed  time.Time // its ctime: copies and moves may keep Modified, but not this

	// Arrived is when it came to its path with this size and time, as far as the member has seen. It stays through
	// chown and restarts. Zero: Changed.
	Arrived time.Time
	// Returned is zero unless the same path, size and time have been there before. It is the file's ctime on its
	// return, so that members with the same folder agree.
	Returned time.Time
}

// Scanned is the answer to a scan. With Err, Files has those that could be read.
type Scanned struct {
	Ref       uint64
	Files     []File
	Unchanged bool // the files are those of the last scan with this ref, and are left out
	Err       string
}

// folder is what a watch knows of its files.
type folder struct {
	pattern string
	settle  time.Duration
	minSize int64
	opened  actor.Uptime // when the watch began

	scanning bool
	began    actor.Uptime // when the last scan began
	files    []seenFile   // the oldest first
	next     int          // the file that is being booked
	problem  string       // of the last scan

	// By path: the files seen since the last complete scan; nil: the last scan was complete.
	remembered map[string]seenFile
}

type seenFile struct {
	File
	since  actor.Uptime // the file has had this size and time at least since then
	fresh  bool         // by this machine's clock, it has arrived since the watch began
	booked bool
}

// newFolder returns nil unless the trigger is one of files.
func newFolder(t *orrerypb.JobTrigger, boot actor.Uptime) *folder {
	if t.GetKind() != option.TriggerFile {
		return nil
	}
	set, _ := option.OfTrigger(option.TriggerFile)
	o := set.Read(t.GetOptions())
	return &folder{
		pattern: o.Text(option.TriggerFile),
		settle:  o.Duration("settle"),
		minSize: o.Size("min_size"),
		opened:  boot,
	}
}

// scan begins a scan, or reports the one that is overdue.
func (a *Watcher) scan(w *watch) {
	f := w.folder
	if f.scanning {
		w.problem = "the folder has not answered for a minute; its drive may hang"
		return
	}
	if w.ref == 0 {
		w.ref = a.newRef(w)
	}
	f.scanning = true
	f.began = actor.UptimeOf(a.env)
	a.sources.Scan(w.ref, f.pattern, w.spec.GetConfinement())
	a.wait(w, scanOverdue)
}

func (a *Watcher) scanned(w *watch, m Scanned) {
	f := w.folder
	if !m.Unchanged {
		f.update(m.Files, m.Err == "", actor.UptimeOf(a.env), a.env.Now())
	}
	f.scanning = false
	f.next = 0
	f.problem = m.Err
	a.bookNextFile(w)
}

// update replaces the list of files. Files with the same size and time keep their state, also across an incomplete
// scan. Otherwise no file would ever settle on a drive that fails often.
func (f *folder) update(files []File, whole bool, boot actor.Uptime, now time.Time) {
	known := f.remembered
	if known == nil {
		known = make(map[string]seenFile, len(f.files))
	}
	for _, s := range f.files {
		known[s.Path] = s
	}
	f.files = make([]seenFile, len(files))
	f.remembered = nil
	if !whole && len(known) <= maxRemembered {
		f.remembered = known
	}
	for i, file := range files {
		s, found := known[file.Path]
		if file.Arrived.IsZero() {
			file.Arrived = file.Changed
		}
		if !found || s.Size != file.Size || !s.Modified.Equal(file.Modified) || !s.Returned.Equal(file.Returned) {
			age := now.Sub(file.Arrived)
			s = seenFile{since: boot, fresh: -scanOverdue < age && age < boot.Sub(f.opened)}
		}
		s.File = file
		f.files[i] = s
	}
	slices.SortFunc(f.files, func(a, b seenFile) int {
		return cmp.Or(a.Modified.Compare(b.Modified), cmp.Compare(a.Path, b.Path))
	})
}

// bookNextFile books the next complete file, or waits for the next scan.
func (a *Watcher) bookNextFile(w *watch) {
	f := w.folder
	for ; f.next < len(f.files); f.next++ {
		switch s := f.files[f.next]; {
		case s.booked || s.Size < f.minSize:
		case !s.fresh && s.Arrived.Before(WatchedSince(w.spec, s.Path)):
			// That time may come from a clock that was ahead.
		case a.env.Now().Sub(s.Arrived) > MaxSourceAge:
			if f.problem == "" {
				f.problem = "files over a week old, such as " + s.Path +
					", start no run; remove them, or touch those that have not run"
			}
		case max(f.began.Sub(s.since), 0) >= f.settle || a.env.Knob(KnobBookUnsettledFile):
			a.book(w, a.fileRequest(w, s.File))
			return
		}
	}
	w.problem = f.problem
	a.wait(w, scanEvery)
}

// fileRequest returns the booking of a file. Its key has nothing that a restart or a remount changes.
// Members that share a folder compute the same key, unless each runs the job.
func (a *Watcher) fileRequest(w *watch, file File) *orrerypb.BookRequest {
	identity := fmt.Appendf(nil, "%s\x00%d\x00%d", file.Path, file.Size, file.Modified.UnixNano())
	if !file.Returned.IsZero() {
		identity = fmt.Appendf(identity, "\x00returned %d", file.Returned.UnixNano())
	}
	if a.env.Knob(KnobFileKeyOfIncarnation) {
		identity = fmt.Appendf(identity, "\x00%d", a.env.Incarnation())
	}
	key, otherKey := job.FileKey(identity), job.FileKey(fmt.Appendf(identity, "\x00%s", a.env.Self()))
	if w.spec.GetEachMember() {
		key, otherKey = otherKey, key
	}
	r := w.request(key, file.Path, job.Given{})
	r.Member = a.env.Self()
	r.OtherKey = otherKey
	r.Size = file.Size
	r.ArrivedNs = wire.Nanos(file.Arrived)
	if file.Changed.Before(file.Arrived) { // it lay there while the member did not watch
		r.ArrivedNs = wire.Nanos(file.Changed)
	}
	setFileValues(r, wire.ToParams(w.spec.GetParams()))
	return r
}

// setFileValues gives a booking the values that a job's parameters take from its file.
func setFileValues(r *orrerypb.BookRequest, params job.Params) {
	body, _ := json.Marshal(map[string]any{"path": r.Source, "size": r.Size}) // cannot fail
	values, err := params.Extract(body)
	given := job.Given{Values: values}
	if err != nil {
		given = job.Unfit(err)
	}
	r.Values = wire.FromGiven(given)
	if len(values) < len(params) {
		r.Body = &orrerypb.Body{Content: body}
	}
}

// fileAnswered continues with the next file. After a failure, the next scan finds this one again.
func (a *Watcher) fileAnswered(w *watch, booked bool, refusal string) {
	f := w.folder
	if booked {
		f.files[f.next].booked = true
		a.bookNextFile(w)
		return
	}
	w.problem = cmp.Or(refusal, f.problem)
	a.wait(w, scanEvery)
}
