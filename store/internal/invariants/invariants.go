package invariants

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/access"
	"github.com/orrery-scheduler/orrery/store/internal/audit"
	"github.com/orrery-scheduler/orrery/store/internal/catalog"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/index"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/notices"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/secrets"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// Check recomputes everything that is derived from the records and compares it with
// what is stored: indices, counters, and the rules that must always hold. It returns all
// violations, or nil. It reads the whole state: it is for tests and simulations, not for
// servers.
func Check(s *txn.State) error {
	a := checker{
		s:         s,
		index:     make(map[string]string),
		want:      make(map[string]string),
		counts:    make(map[uint64]index.Counts),
		rows:      make(map[uint64]uint64),
		users:     make(map[string]uint64),
		backfills: make(map[uint64]index.Counts),
		trees:     make(map[uint64]uint64),
		fences:    make(map[uint64]uint64),
	}
	s.KV.View(func(t *kv.Tx) {
		a.t = t
		a.read()
		for _, x := range a.executions {
			a.checkExecution(x)
		}
		a.checkDecisions()
		a.checkCauses()
		a.checkOutbox()
		for _, j := range a.jobs {
			a.checkJob(j)
		}
		a.checkNamed()
		a.checkBackfills()
		a.checkRequests()
		a.checkMeta()
		a.checkArchive()
		a.checkUsages()
		a.checkIndices()
	})
	return errors.Join(a.wrong...)
}

// checker is one run of Check.
type checker struct {
	s *txn.State
	t *kv.Tx

	jobs            []*orrerypb.JobState
	executions      []*orrerypb.ExecutionRecord
	rowRecords      []*orrerypb.OutboxRow
	treeRecords     []*orrerypb.TreeRecord
	requests        []*orrerypb.RequestRecord
	backfillRecords []*orrerypb.BackfillRecord
	finishChecks    uint64
	notifications   uint64
	days            int
	bookingBytes    uint64
	auditRows       int
	secrets         int
	historyBytes    int64
	archiveBytes    int64
	index           map[string]string // existing index keys; versions of jobs too, by key alone

	want      map[string]string       // expected index keys
	counts    map[uint64]index.Counts // by uid
	rows      map[uint64]uint64       // chain decisions due, by uid of the child
	trees     map[uint64]uint64       // open executions and rows, by root
	backfills map[uint64]index.Counts // of open executions and rows, by backfill
	fences    map[uint64]uint64       // the execution that has it
	users     map[string]uint64       // jobs in the index of a named definition, by ref
	wrong     []error
}

func (a *checker) fail(format string, args ...any) {
	a.wrong = append(a.wrong, fmt.Errorf(format, args...))
}

// must adds a finding unless ok is true.
func (a *checker) must(ok bool, format string, args ...any) {
	if !ok {
		a.fail(format, args...)
	}
}

// read separates records from index keys.
func (a *checker) read() {
	a.t.Scan("", "", func(key, value string) bool {
		space := records.SpaceOf(key)
		if space == nil || space.Derived {
			a.index[key] = value
			return true
		}
		switch space {
		case records.Jobs.Space:
			a.jobs = append(a.jobs, readRecord(a,
				key,
				value,
				new(orrerypb.JobState),
				func(j *orrerypb.JobState) string { return records.Jobs.Key(j.Uid) },
			))
		case records.Executions.Space:
			x := readRecord(a, key, value, new(orrerypb.ExecutionRecord), func(x *orrerypb.ExecutionRecord) string {
				return records.Executions.Key(x.Id)
			})
			a.executions = append(a.executions, a.gather(x))
			if x.Outcome != 0 {
				a.historyBytes += int64(len(value))
			}
		case records.Slots.Space, records.LargeFields.Space, records.Undone.Space:
			a.index[key] = ""
		case records.ChainOutbox.Space:
			a.rowRecords = append(a.rowRecords, readRecord(a,
				key,
				value,
				new(orrerypb.OutboxRow),
				func(r *orrerypb.OutboxRow) string { return records.ChainOutbox.Key(r.Key.Parent, r.Key.Child) },
			))
		case records.Trees.Space:
			a.treeRecords = append(a.treeRecords, readRecord(a,
				key,
				value,
				new(orrerypb.TreeRecord),
				func(r *orrerypb.TreeRecord) string { return records.Trees.Key(r.Root) },
			))
		case records.Backfills.Space:
			a.backfillRecords = append(a.backfillRecords, readRecord(a,
				key,
				value,
				new(orrerypb.BackfillRecord),
				func(b *orrerypb.BackfillRecord) string { return records.Backfills.Key(b.Id) },
			))
		case records.Requests.Space:
			a.requests = append(a.requests, readRecord(a,
				key,
				value,
				new(orrerypb.RequestRecord),
				func(r *orrerypb.RequestRecord) string { return records.Requests.Key(r.RequestId) },
			))
		case records.Notifications.Space:
			readRecord(a, key, value, new(orrerypb.Notification), func(n *orrerypb.Notification) string {
				return records.Notifications.Key(n.Id)
			})
			a.notifications++
		case records.Archive.Space:
			readRecord(a, key, value, new(orrerypb.ArchiveRow), func(r *orrerypb.ArchiveRow) string {
				return records.Archive.Key(r.Number)
			})
			a.archiveBytes += int64(len(value))
		case records.Days.Space:
			d := readRecord(a, key, value, new(orrerypb.DayCount), func(d *orrerypb.DayCount) string {
				return records.Days.Key(d.DayNs)
			})
			a.must(d.DayNs%records.DayNs == 0 && d.Succeeded+d.Failed > 0,
				"day count %d is empty or does not start at midnight", d.DayNs)
			a.days++
		case records.Boots.Space:
			b := readRecord(a, key, value, new(orrerypb.Boot), func(b *orrerypb.Boot) string {
				return records.Boots.Key(b.GetPlace().GetMember())
			})
			a.must(b.Boot != "" && a.s.Has(feature.Boot),
				"boot record of %q is empty, or exists in a state of version %d", b.Place.Member, a.s.Meta.Version)
		case records.Secrets.Space:
			s := readRecord(a, key, value, new(orrerypb.SecretRecord), func(s *orrerypb.SecretRecord) string {
				return records.Secrets.Key(s.Name)
			})
			a.must(!s.Admin || s.Author.GetAdmin(), "secret %q is restricted to admins but was not set by one", s.Name)
			a.secrets++
		case records.Tokens.Space:
			t := readRecord(a, key, value, new(orrerypb.TokenRecord), func(t *orrerypb.TokenRecord) string {
				return records.Tokens.Key(t.Id)
			})
			a.must(t.Id <= a.s.Meta.LastToken, "token %d: its id was never issued", t.Id)
			a.want[access.HashKey(t.Hash)] = records.Number(t.Id)
		case records.Workers.Space:
			w := readRecord(a, key, value, new(orrerypb.WorkerRecord), func(w *orrerypb.WorkerRecord) string {
				return records.Workers.Key(w.Name)
			})
			a.must(w.Admission <= a.s.Meta.LastToken && a.s.Has(feature.Workers),
				"worker %q: its admission was never issued, or the state has version %d", w.Name, a.s.Meta.Version)
		case records.Named.Space:
			readRecord(a, key, value, new(orrerypb.NamedRecord), func(r *orrerypb.NamedRecord) string {
				return records.Named.Key(defs.RefOf(r.Named.Kind, r.Named.Name), r.Version)
			})
		case records.Bookings.Space:
			uid, name := records.Bookings.Split(key)
			a.bookingBytes += txn.BookingSize(name, value)
			a.must(load.Job(a.t, uid) != nil, "the booking %s has no job", key)
		case records.Dropped.Space:
			readRecord(a, key, value, new(orrerypb.DroppedWrite), func(d *orrerypb.DroppedWrite) string {
				return records.Dropped.Key(d.Job)
			})
			a.must(a.s.Has(feature.Replay), "%s exists in a state of version %d", key, a.s.Meta.Version)
		case records.FormerScopes.Space:
			readRecord(a, key, value, new(orrerypb.FormerScope), func(f *orrerypb.FormerScope) string {
				return records.FormerScopes.Key(f.Name)
			})
			a.must(a.s.Has(feature.FormerScopes), "%s exists in a state of version %d", key, a.s.Meta.Version)
		case records.KnownProblems.Space:
			p := readRecord(a, key, value, new(orrerypb.KnownProblem), func(p *orrerypb.KnownProblem) string {
				return records.KnownProblems.Key(p.Id)
			})
			a.must(p.Acknowledgement != nil && a.s.Has(feature.Problems),
				"%s is empty, or exists in a state of version %d", key, a.s.Meta.Version)
		case records.InForce.Space:
			a.must(value != "" && a.s.Has(feature.Holds),
				"the pauses in force are empty, or exist in a state of version %d", a.s.Meta.Version)
		case records.Walks.Space:
			a.must(a.s.Catalog != nil, "%s exists although there never was a named definition", key)
		case records.Audit.Space:
			r := readRecord(a, key, value, new(orrerypb.AuditRecord), func(r *orrerypb.AuditRecord) string {
				return records.Audit.Key(r.AtNs, r.Id)
			})
			a.must(r.Author != nil && r.Action != "" && r.Id <= a.s.Meta.LastAudit,
				"audit row %d has no author or action, or its id was never issued", r.Id)
			a.auditRows++
		case records.Definitions.Space:
			readRecord(a, key, value, new(orrerypb.JobRecord), func(r *orrerypb.JobRecord) string {
				return records.Definitions.Key(r.Uid, r.Version)
			})
			a.index[key] = ""
		case records.Meta.Space:
			a.must(records.Encode(a.s.Meta) == value, "the cached settings differ from the stored ones")
		default:
			a.fail("the records of %s have no check", space.Prefix)
		}
		return true
	})
}

// readRecord decodes a record and compares its key with its content.
func readRecord[R proto.Message](a *checker, key, value string, record R, keyOf func(R) string) R {
	records.Decode(value, record)
	a.must(keyOf(record) == key, "the record at %s belongs at %s", key, keyOf(record))
	return record
}

// checkNamed compares the catalog with the records.
func (a *checker) checkNamed() {
	for ref, n := range a.users {
		a.want[records.UserCounts.Key(ref)] = records.Number(n)
	}
	c, stored := a.s.Catalog, defs.LoadCatalog(a.t, a.s.Meta)
	if c == nil || stored == nil {
		a.must(c == stored && a.t.Count(records.Named.Prefix) == 0,
			"there are named definitions without a revision, or the reverse")
		return
	}
	is, want := c.Source(), stored.Source()
	a.must(is.Config.GetZone() == want.Config.GetZone(), "the catalog was parsed with the zone %q", is.Config.GetZone())
	is.Config = nil
	want.Config = nil
	a.must(proto.Equal(is, want), "the catalog differs from the stored definitions")
	for _, ref := range defs.Refs(c, "") {
		a.must(len(defs.VersionsOf(c, ref)) <= catalog.VersionsKept, "%s keeps %d versions", ref, len(defs.VersionsOf(c, ref)))
		a.must(defs.Current(c, ref).UpdatedNs <= a.s.Meta.LastAtNs, "%s was written after the latest stamp", ref)
	}
}

func (a *checker) checkRequests() {
	for _, r := range a.requests {
		a.want[records.RequestAges.Key(r.IssuedNs, r.RequestId)] = ""
	}
}

// checkMeta compares the global counters with the content.
func (a *checker) checkMeta() {
	a.checkJobIndex()
	for _, fault := range a.s.Faults {
		a.fail("%s", fault)
	}
	m := a.s.Meta
	a.must(m.HistoryBytes == a.historyBytes, "the history counts %d bytes, and has %d", m.HistoryBytes, a.historyBytes)
	a.must(m.FinishChecks == a.finishChecks, "%d checks of finish_by are counted, and %d kept",
		m.FinishChecks, a.finishChecks)
	a.must(m.BookingBytes == a.bookingBytes, "the bookings count %d bytes, and have %d", m.BookingBytes, a.bookingBytes)
	a.must(m.Requests == uint64(len(a.requests)), "%d requests are counted, and %d kept", m.Requests, len(a.requests))
	a.must(m.Notifications == a.notifications, "%d notifications are counted, and %d wait",
		m.Notifications, a.notifications)
	a.must(m.Notifications <= notices.MaxRows, "%d notifications wait", m.Notifications)
	a.must(a.days <= txn.DaysKept, "%d days are counted", a.days)
	a.must(a.days == 0 || feature.Has(m.Version, feature.DayCounts), "days are counted in a state of version %d",
		m.Version)
	a.must(a.auditRows <= audit.MaxRows, "the audit log has %d rows", a.auditRows)
	a.must(a.secrets <= secrets.MaxSecrets, "%d secrets are kept", a.secrets)
	a.must(a.secrets == 0 || feature.Has(m.Version, feature.Secrets), "there are secrets in a state of version %d",
		m.Version)
	for _, uid := range slices.Sorted(maps.Keys(a.counts)) {
		a.fail("job %d has executions but no record", uid)
	}
	for _, uid := range slices.Sorted(maps.Keys(a.rows)) {
		a.fail("job %d has chain decisions but no record", uid)
	}
}

// checkUsages compares the usages with the records.
func (a *checker) checkUsages() {
	for _, space := range a.t.StaleUsages() {
		a.must(false, "the usage of %s differs from its records", space)
	}
}

// checkIndices compares the existing index keys with the expected ones.
func (a *checker) checkIndices() {
	for _, key := range slices.Sorted(maps.Keys(a.index)) {
		value, wanted := a.want[key]
		a.must(wanted && value == a.index[key], "the index key %s is unexpected or has the wrong value", key)
	}
	for _, key := range slices.Sorted(maps.Keys(a.want)) {
		_, there := a.index[key]
		a.must(there, "the index key %s is missing", key)
	}
}

// plus returns the sum of two counts.
func plus(s index.Counts, o index.Counts) index.Counts {
	return index.Counts{
		Open:             s.Open + o.Open,
		Waiting:          s.Waiting + o.Waiting,
		Awaiting:         s.Awaiting + o.Awaiting,
		Unapproved:       s.Unapproved + o.Unapproved,
		Held:             s.Held + o.Held,
		Backfills:        s.Backfills + o.Backfills,
		BackfillsWaiting: s.BackfillsWaiting + o.BackfillsWaiting,
		Serial:           s.Serial + o.Serial,
		SerialWaiting:    s.SerialWaiting + o.SerialWaiting,
		BookedAhead:      s.BookedAhead + o.BookedAhead,
		Kept:             s.Kept + o.Kept,
		Skips:            s.Skips + o.Skips,
		RunsAside:        s.RunsAside + o.RunsAside,
		SkipsAside:       s.SkipsAside + o.SkipsAside,
	}
}

// checkArchive compares the outbox with its counters.
func (a *checker) checkArchive() {
	is, rows := a.s.Meta.Archive, records.AllIDs(a.t, records.Archive.Prefix)
	a.must(is.GetRows() == uint64(len(rows)) && is.GetBytes() == a.archiveBytes,
		"the archive counts %d rows of %d bytes, and has %d of %d",
		is.GetRows(), is.GetBytes(), len(rows), a.archiveBytes)
	if len(rows) == 0 {
		a.must(is.GetSealed() == nil, "a file of the archive is sealed without rows")
		return
	}
	a.must(is.GetLocation() != nil || (a.s.Meta.Restored != nil && is.GetSealed() == nil),
		"rows wait although there is no archive, and no restore has brought them")
	a.must(is.GetWritten() < rows[0] && rows[len(rows)-1] <= is.GetLastRow(),
		"the archive's rows are not above %d and up to %d", is.GetWritten(), is.GetLastRow())
	a.must(is.GetSealed() == nil || is.Sealed.First == rows[0],
		"the sealed file of the archive does not begin with the first row")
}
