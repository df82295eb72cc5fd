package invariants

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/audit"
	"github.com/orrery-scheduler/orrery/store/internal/catalog"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/index"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/notices"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/secrets"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// Check returns all violations of the state's invariants joined into one error, or nil if there are none. It reads the
// whole state, so it is meant for tests and simulations, not for servers.
func Check(s *txn.State) error {
	c := checker{
		state:            s,
		haveKeys:         make(map[string]string),
		wantKeys:         make(map[string]string),
		countsByJob:      make(map[uint64]index.Counts),
		outboxByJob:      make(map[uint64]uint64),
		usersByRef:       make(map[string]uint64),
		countsByBackfill: make(map[uint64]index.Counts),
		openByTree:       make(map[uint64]uint64),
		fenceOwners:      make(map[uint64]uint64),
	}
	s.KV.View(func(t *kv.Tx) {
		c.kv = t
		// The order matters. The checks of executions and trees add up the totals against which jobs, backfills and the
		// global counters are compared. Many checks add expected keys, so the indices are compared last.
		c.readAll()
		for _, x := range c.executions {
			c.checkExecution(x)
		}
		c.checkDecisions()
		c.checkCauses()
		c.checkTrees()
		for _, j := range c.jobs {
			c.checkJob(j)
		}
		c.checkCatalog()
		c.checkBackfills()
		c.expectRequestKeys()
		c.checkMeta()
		c.checkArchive()
		c.checkUsages()
		c.checkIndices()
	})
	return errors.Join(c.violations...)
}

// checker holds what one call of [Check] has read, computed and found.
type checker struct {
	state *txn.State
	kv    *kv.Tx

	// The decoded records, in the order of their keys.
	jobs       []*orrerypb.JobState
	executions []*orrerypb.ExecutionRecord
	outboxRows []*orrerypb.OutboxRow
	trees      []*orrerypb.TreeRecord
	requests   []*orrerypb.RequestRecord
	backfills  []*orrerypb.BackfillRecord

	// Totals over the whole state, for comparison with the stored counters and with the limits.
	finishChecks  uint64
	notifications uint64
	days          int
	bookingBytes  uint64
	auditRows     int
	secrets       int
	historyBytes  int64
	archiveBytes  int64

	// Totals for each owner. The check of an owner's record deletes the owner's entry, so a remaining entry reveals a
	// missing record.
	countsByJob      map[uint64]index.Counts // executions, by the uid of their job
	outboxByJob      map[uint64]uint64       // rows of the chain outbox, by the uid of the job that is to run
	openByTree       map[uint64]uint64       // open executions and outbox rows, by the id of their root
	countsByBackfill map[uint64]index.Counts // open executions and outbox rows, by backfill id; 0: no backfill

	fenceOwners map[uint64]uint64 // for each fencing token, the id of the execution that has the token
	usersByRef  map[string]uint64 // for each calendar, pause or resource, the number of jobs that use it

	// haveKeys has the stored index keys with their values, and wantKeys has the index keys that the records call for.
	// Records that may exist only while another record needs them, such as slots and job versions, are listed too,
	// with empty values.
	haveKeys map[string]string
	wantKeys map[string]string

	violations []error
}

// fail records a violation. Checking continues, so that all violations are reported together.
func (c *checker) fail(format string, args ...any) {
	c.violations = append(c.violations, fmt.Errorf(format, args...))
}

// must records a violation unless ok is true.
func (c *checker) must(ok bool, format string, args ...any) {
	if !ok {
		c.fail(format, args...)
	}
}

// checkCatalog compares the cached catalog of named definitions, such as calendars and pauses, with the stored records.
// It also expects a stored count of users for each definition that jobs use.
func (c *checker) checkCatalog() {
	for ref, n := range c.usersByRef {
		c.wantKeys[records.UserCounts.Key(ref)] = records.Number(n)
	}
	cached, stored := c.state.Catalog, defs.LoadCatalog(c.kv, c.state.Meta)
	if cached == nil || stored == nil {
		c.must(cached == stored && c.kv.Count(records.Named.Prefix) == 0,
			"there are named definitions without a revision, or the reverse")
		return
	}
	is, want := cached.Source(), stored.Source()
	c.must(is.Config.GetZone() == want.Config.GetZone(), "the catalog was parsed with the zone %q", is.Config.GetZone())
	is.Config = nil
	want.Config = nil
	c.must(proto.Equal(is, want), "the catalog differs from the stored definitions")
	for _, ref := range defs.Refs(cached, "") {
		c.must(len(defs.VersionsOf(cached, ref)) <= catalog.VersionsKept,
			"%s keeps %d versions", ref, len(defs.VersionsOf(cached, ref)))
		c.must(defs.Current(cached, ref).UpdatedNs <= c.state.Meta.LastAtNs,
			"%s was written after the latest stamp", ref)
	}
}

// expectRequestKeys expects a key in the index by age for each client request that the state remembers.
func (c *checker) expectRequestKeys() {
	for _, r := range c.requests {
		c.wantKeys[records.RequestAges.Key(r.IssuedNs, r.RequestId)] = ""
	}
}

// checkMeta compares the global counters with the recomputed totals and with their limits. It also reports a stale job
// index, commands that have panicked, and executions or outbox rows whose job has no record.
func (c *checker) checkMeta() {
	c.checkJobIndex()
	for _, fault := range c.state.Panics {
		c.fail("%s", fault)
	}
	m := c.state.Meta
	c.must(m.HistoryBytes == c.historyBytes, "the history counts %d bytes, and has %d", m.HistoryBytes, c.historyBytes)
	c.must(m.FinishChecks == c.finishChecks, "%d checks of finish_by are counted, and %d kept",
		m.FinishChecks, c.finishChecks)
	c.must(m.BookingBytes == c.bookingBytes, "the bookings count %d bytes, and have %d", m.BookingBytes, c.bookingBytes)
	c.must(m.Requests == uint64(len(c.requests)), "%d requests are counted, and %d kept", m.Requests, len(c.requests))
	c.must(m.Notifications == c.notifications, "%d notifications are counted, and %d wait",
		m.Notifications, c.notifications)
	c.must(m.Notifications <= notices.MaxRows, "%d notifications wait", m.Notifications)
	c.must(c.days <= txn.DaysKept, "%d days are counted", c.days)
	c.must(c.auditRows <= audit.MaxRows, "the audit log has %d rows", c.auditRows)
	c.must(c.secrets <= secrets.MaxSecrets, "%d secrets are kept", c.secrets)
	for _, uid := range slices.Sorted(maps.Keys(c.countsByJob)) {
		c.fail("job %d has executions but no record", uid)
	}
	for _, uid := range slices.Sorted(maps.Keys(c.outboxByJob)) {
		c.fail("job %d has chain decisions but no record", uid)
	}
}

// checkArchive checks the rows that wait to be written to the archive: their number, size and numbering must agree with
// the archive's counters. If the next file is sealed, which means that its rows are fixed, it must begin with the first
// waiting row.
func (c *checker) checkArchive() {
	is, rows := c.state.Meta.Archive, records.AllIDs(c.kv, records.Archive.Prefix)
	c.must(is.GetRows() == uint64(len(rows)) && is.GetBytes() == c.archiveBytes,
		"the archive counts %d rows of %d bytes, and has %d of %d",
		is.GetRows(), is.GetBytes(), len(rows), c.archiveBytes)
	if len(rows) == 0 {
		c.must(is.GetSealed() == nil, "a file of the archive is sealed without rows")
		return
	}
	c.must(is.GetLocation() != nil || (c.state.Meta.Restored != nil && is.GetSealed() == nil),
		"rows wait although there is no archive, and no restore has brought them")
	c.must(is.GetWritten() < rows[0] && rows[len(rows)-1] <= is.GetLastRow(),
		"the archive's rows are not above %d and up to %d", is.GetWritten(), is.GetLastRow())
	c.must(is.GetSealed() == nil || is.Sealed.First == rows[0],
		"the sealed file of the archive does not begin with the first row")
}

// checkUsages checks that the cached numbers of rows and bytes that each owner uses in a key space match the records.
func (c *checker) checkUsages() {
	for _, space := range c.kv.StaleUsages() {
		c.fail("the usage of %s differs from its records", space)
	}
}

// checkIndices reports each index key that is unexpected, has a wrong value or is missing. It must run after all checks
// that add to wantKeys.
func (c *checker) checkIndices() {
	for _, key := range slices.Sorted(maps.Keys(c.haveKeys)) {
		value, wanted := c.wantKeys[key]
		c.must(wanted && value == c.haveKeys[key], "the index key %s is unexpected or has the wrong value", key)
	}
	for _, key := range slices.Sorted(maps.Keys(c.wantKeys)) {
		_, there := c.haveKeys[key]
		c.must(there, "the index key %s is missing", key)
	}
}

// addCounts returns the sum of x and y, field by field.
func addCounts(x, y index.Counts) index.Counts {
	return index.Counts{
		Open:             x.Open + y.Open,
		Waiting:          x.Waiting + y.Waiting,
		Awaiting:         x.Awaiting + y.Awaiting,
		Unapproved:       x.Unapproved + y.Unapproved,
		Held:             x.Held + y.Held,
		Backfills:        x.Backfills + y.Backfills,
		BackfillsWaiting: x.BackfillsWaiting + y.BackfillsWaiting,
		Serial:           x.Serial + y.Serial,
		SerialWaiting:    x.SerialWaiting + y.SerialWaiting,
		BookedAhead:      x.BookedAhead + y.BookedAhead,
		Kept:             x.Kept + y.Kept,
		Skips:            x.Skips + y.Skips,
		RunsAside:        x.RunsAside + y.RunsAside,
		SkipsAside:       x.SkipsAside + y.SkipsAside,
	}
}
