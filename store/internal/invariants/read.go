package invariants

import (
	"cmp"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/auth"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/notices"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// readAll scans every key of the state once. It collects the index keys in haveKeys, decodes the records that later
// checks need, and adds up totals. Simple records are checked on the spot.
func (c *checker) readAll() {
	c.kv.Scan("", "", func(key, value string) bool {
		space := records.SpaceOf(key)
		if space == nil || space.Derived {
			c.haveKeys[key] = value
			return true
		}
		switch space {
		case records.Jobs.Space:
			record := readRecord(c, key, value, new(orrerypb.JobState), func(j *orrerypb.JobState) string {
				return records.Jobs.Key(j.Uid)
			})
			c.jobs = append(c.jobs, record)
		case records.DeletedJobs.Space:
			c.must(records.ParseNumber(value) > 0,
				"%s has no due time, or exists in a state of version %d", key, c.state.Meta.Version)
		case records.Executions.Space:
			x := readRecord(c, key, value, new(orrerypb.ExecutionRecord), func(x *orrerypb.ExecutionRecord) string {
				return records.Executions.Key(x.Id)
			})
			c.executions = append(c.executions, c.withSlots(x))
			if x.Outcome != 0 {
				c.historyBytes += int64(len(value))
			}
		case records.Slots.Space, records.LargeFields.Space, records.Undone.Space:
			c.haveKeys[key] = ""
		case records.ChainOutbox.Space:
			record := readRecord(c, key, value, new(orrerypb.OutboxRow), func(r *orrerypb.OutboxRow) string {
				return records.ChainOutbox.Key(r.Key.Parent, r.Key.Child)
			})
			c.outboxRows = append(c.outboxRows, record)
		case records.Trees.Space:
			record := readRecord(c, key, value, new(orrerypb.TreeRecord), func(r *orrerypb.TreeRecord) string {
				return records.Trees.Key(r.Root)
			})
			c.trees = append(c.trees, record)
		case records.Backfills.Space:
			record := readRecord(c, key, value, new(orrerypb.BackfillRecord), func(b *orrerypb.BackfillRecord) string {
				return records.Backfills.Key(b.Id)
			})
			c.backfills = append(c.backfills, record)
		case records.Requests.Space:
			record := readRecord(c, key, value, new(orrerypb.RequestRecord), func(r *orrerypb.RequestRecord) string {
				return records.Requests.Key(r.RequestId)
			})
			c.requests = append(c.requests, record)
		case records.Notifications.Space:
			readRecord(c, key, value, new(orrerypb.Notification), func(n *orrerypb.Notification) string {
				return records.Notifications.Key(n.Id)
			})
			c.notifications++
		case records.Archive.Space:
			readRecord(c, key, value, new(orrerypb.ArchiveRow), func(r *orrerypb.ArchiveRow) string {
				return records.Archive.Key(r.Number)
			})
			c.archiveBytes += int64(len(value))
		case records.Days.Space:
			d := readRecord(c, key, value, new(orrerypb.DayCount), func(d *orrerypb.DayCount) string {
				return records.Days.Key(d.DayNs)
			})
			c.must(d.DayNs%records.DayNs == 0 && d.Succeeded+d.Failed > 0,
				"day count %d is empty or does not start at midnight", d.DayNs)
			c.days++
		case records.Boots.Space:
			b := readRecord(c, key, value, new(orrerypb.Boot), func(b *orrerypb.Boot) string {
				return records.Boots.Key(b.GetPlace().GetMember())
			})
			c.must(b.Boot != "",
				"boot record of %q is empty, or exists in a state of version %d", b.Place.Member, c.state.Meta.Version)
		case records.InheritedBoots.Space:
			readRecord(c, key, value, new(orrerypb.Boot), func(b *orrerypb.Boot) string {
				return records.InheritedBoots.Key(b.Boot)
			})
		case records.Secrets.Space:
			s := readRecord(c, key, value, new(orrerypb.SecretRecord), func(s *orrerypb.SecretRecord) string {
				return records.Secrets.Key(s.Name)
			})
			c.must(!s.Admin || s.Author.GetAdmin(), "secret %q is restricted to admins but was not set by one", s.Name)
			c.secrets++
		case records.Tokens.Space:
			t := readRecord(c, key, value, new(orrerypb.TokenRecord), func(t *orrerypb.TokenRecord) string {
				return records.Tokens.Key(t.Id)
			})
			c.must(t.Id <= c.state.Meta.LastToken, "token %d: its id was never issued", t.Id)
			c.wantKeys[auth.HashKey(t.Hash)] = records.Number(t.Id)
		case records.Workers.Space:
			w := readRecord(c, key, value, new(orrerypb.WorkerRecord), func(w *orrerypb.WorkerRecord) string {
				return records.Workers.Key(w.Name)
			})
			c.must(w.Admission <= c.state.Meta.LastToken,
				"worker %q: its admission was never issued, or the state has version %d", w.Name, c.state.Meta.Version)
		case records.Named.Space:
			readRecord(c, key, value, new(orrerypb.NamedRecord), func(r *orrerypb.NamedRecord) string {
				return records.Named.Key(defs.RefOf(r.Named.Kind, r.Named.Name), r.Version)
			})
		case records.Bookings.Space:
			uid, name := records.Bookings.Split(key)
			c.bookingBytes += txn.BookingSize(name, value)
			c.must(load.Job(c.kv, uid) != nil, "the booking %s has no job", key)
		case records.UpgradeNotes.Space:
			readRecord(c, key, value, new(orrerypb.UpgradeNote), func(n *orrerypb.UpgradeNote) string {
				return records.UpgradeNotes.Key(n.Job)
			})
		case records.FormerScopes.Space:
			readRecord(c, key, value, new(orrerypb.FormerScope), func(f *orrerypb.FormerScope) string {
				return records.FormerScopes.Key(f.Name)
			})
		case records.KnownProblems.Space:
			p := readRecord(c, key, value, new(orrerypb.KnownProblem), func(p *orrerypb.KnownProblem) string {
				return records.KnownProblems.Key(p.Id)
			})
			c.must(p.Acknowledgement != nil,
				"%s is empty, or exists in a state of version %d", key, c.state.Meta.Version)
		case records.Told.Space:
			receiver, _, _ := strings.Cut(records.Told.Name(key), " ")
			readRecord(c, key, value, new(orrerypb.Told), func(t *orrerypb.Told) string {
				return notices.ToldKey(receiver, t.Incident)
			})
		case records.InForce.Space:
			c.must(value != "",
				"the pauses in force are empty, or exist in a state of version %d", c.state.Meta.Version)
		case records.Walks.Space:
			c.must(c.state.Catalog != nil, "%s exists although there never was a named definition", key)
		case records.Audit.Space:
			r := readRecord(c, key, value, new(orrerypb.AuditRecord), func(r *orrerypb.AuditRecord) string {
				return records.Audit.Key(r.AtNs, r.Id)
			})
			c.must(r.Author != nil && r.Action != "" && r.Id <= c.state.Meta.LastAudit,
				"audit row %d has no author or action, or its id was never issued", r.Id)
			c.auditRows++
		case records.Definitions.Space:
			readRecord(c, key, value, new(orrerypb.JobRecord), func(r *orrerypb.JobRecord) string {
				return records.Definitions.Key(r.Uid, r.Version)
			})
			c.haveKeys[key] = ""
		case records.Meta.Space:
			c.must(records.Encode(c.state.Meta) == value, "the cached settings differ from the stored ones")
		default:
			c.fail("the records of %s have no check", space.Prefix)
		}
		return true
	})
}

// readRecord decodes value into record, and returns record. It reports a violation unless the record is stored under
// the key that keyOf computes from the record's content.
func readRecord[R proto.Message](c *checker, key, value string, record R, keyOf func(R) string) R {
	records.Decode(value, record)
	c.must(keyOf(record) == key, "the record at %s belongs at %s", key, keyOf(record))
	return record
}

// withSlots returns x with all its slots. An open execution that fans out stores each slot, and its large fields, under
// separate keys; withSlots loads these into x and expects their keys. Any other execution must have its slots in its
// own record.
func (c *checker) withSlots(x *orrerypb.ExecutionRecord) *orrerypb.ExecutionRecord {
	c.must(txn.SlotsApart(x) == (x.Progress != nil && x.Outcome == 0), "execution %d has %d slots in its record",
		x.Id, len(x.Slots))
	if !txn.SlotsApart(x) {
		return x
	}
	if _, hasLarge := c.kv.Get(records.LargeFields.Key(x.Id)); hasLarge {
		c.wantKeys[records.LargeFields.Key(x.Id)] = ""
	}
	for i, slot := range txn.LoadSlots(c.kv, x).Slots {
		c.wantKeys[records.Slots.Key(x.Id, uint64(i))] = ""
		// An empty slot stands in for a missing record, which checkIndices will report.
		x.Slots[i] = cmp.Or(slot, &orrerypb.SlotRecord{})
	}
	return x
}
