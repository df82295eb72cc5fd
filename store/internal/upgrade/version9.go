package upgrade

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/field"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/notes"
	"github.com/orrery-scheduler/orrery/store/internal/peek"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// FromVersion9 migrates the records of a finished snapshot of version 9 to version 10. The converter has already said
// with ordinary keys what the rules of each job meant, as far as version 9 has such keys. The result depends only on the
// records, so all servers get the same. It panics if they are not such a snapshot.
func FromVersion9(content *kv.Map) {
	var meta *orrerypb.StateMeta
	content.View(func(t *kv.Tx) { meta = load.Meta(t) })
	if meta.Version != 9 {
		panic(fmt.Sprintf("store: the converter has left the state at version %d", meta.Version))
	}
	eachRecord(content, changedPrefix, noteChanges)
	eachRecord(content, droppedPrefix, noteDroppedWrite)
	eachRecord(content, records.Definitions.Prefix, func(t *kv.Tx, key, value string) {
		record := decodeKnown[orrerypb.JobRecord](value)
		keepCount(t, record, peek.Bytes(value, field.RecordJob), schedule.DateOf(wire.Time(meta.LastAtNs), time.UTC))
		t.Put(key, records.Encode(record))
	})
	eachRecord(content, records.Jobs.Prefix, dropUnknown[orrerypb.JobState])
	eachRecord(content, records.Named.Prefix, dropUnknown[orrerypb.NamedRecord])
	eachRecord(content, records.UserCounts.Prefix, recountUsers)
	meta = decodeKnown[orrerypb.StateMeta](records.Encode(meta))
	meta.Version = feature.Basics.Version()
	content.Update(func(t *kv.Tx) { t.Put(records.Meta.Key(), records.Encode(meta)) })
}

// What version 10 does not have.
const (
	changedPrefix = "changed/" // by job: the converter's lines, each with a kind of change and a key

	droppedPrefix                   = "dropped/" // by job: a message with the following fields
	droppedAt      protowire.Number = 2
	droppedDeleted protowire.Number = 3

	jobRules       protowire.Number = 280
	jobFormerRules protowire.Number = 281
	jobFormerUntil protowire.Number = 282 // the date up to which those count
)

// writtenByConverter says what the converter writes into each field of a job.
var writtenByConverter = map[string]string{
	"executor":        "executor: kubernetes-plugin",
	"executor_config": "env as JSON, or shell: false",
	"processors":      "framing: octets",
	"params":          "slash: allow",
	"each":            "slash: allow",
	"parallel":        "parallel: 100%",
	"resource_queue":  "resource_queue: 10000",
}

func noteChanges(t *kv.Tx, key, lines string) {
	for line := range strings.SplitSeq(lines, "\n") {
		kind, jobKey, _ := strings.Cut(line, " ")
		change := &orrerypb.UpgradeChange{Kind: kind, Key: jobKey}
		if kind == notes.WrittenKey {
			change.Value = writtenByConverter[jobKey]
		}
		notes.Add(t, strings.TrimPrefix(key, changedPrefix), change)
	}
	t.Del(key)
}

func noteDroppedWrite(t *kv.Tx, key, value string) {
	change := &orrerypb.UpgradeChange{Kind: notes.LostWrite, AtNs: int64(peek.Number(value, droppedAt))}
	if peek.Number(value, droppedDeleted) != 0 {
		change.Kind = notes.LostDelete
	}
	notes.Add(t, strings.TrimPrefix(key, droppedPrefix), change)
	t.Del(key)
}

// countsByRules says how W counted under the rules numbers before 8.
var countsByRules = map[uint64]schedule.WorkingDays{6: schedule.WeekdayStarts, 7: schedule.WorkingStarts}

// keepCount gives a version of a job the key working_days, from the rules number in its encoded definition. A job that
// was to change its count next month keeps the present one: a change in the middle of a month could lose or repeat a run.
func keepCount(t *kv.Tx, record *orrerypb.JobRecord, job string, today schedule.Date) {
	planned := countsByRules[peek.Number(job, jobRules)]
	kept, former := planned, peek.Number(job, jobFormerRules)
	isPending := former != 0 && today <= schedule.Date(peek.Number(job, jobFormerUntil)) // a day later, for all time zones
	if isPending {
		kept = countsByRules[former]
	}
	record.Job.WorkingDays = uint32(kept)
	if !isPending && kept == schedule.WorkingDates {
		return
	}
	j := load.Job(t, record.Uid)
	if j.Version != record.Version || j.Deleted {
		return
	}
	if isPending {
		notes.Add(t, j.Name, &orrerypb.UpgradeChange{Kind: notes.PendingCount, Key: "working_days", Value: planned.String()})
	} else {
		notes.Add(t, j.Name, &orrerypb.UpgradeChange{Kind: notes.WrittenKey, Key: "working_days", Value: "working_days: " + kept.String()})
	}
}

// recountUsers corrects the number of jobs that use a calendar or a resource. An earlier migration has counted jobs
// elsewhere twice, after which their calendar could never be deleted.
func recountUsers(t *kv.Tx, key, _ string) {
	if n := len(records.AllIDs(t, records.Users.Of(strings.TrimPrefix(key, records.UserCounts.Prefix)))); n > 0 {
		t.Put(key, records.Number(uint64(n)))
	} else {
		t.Del(key)
	}
}

// dropUnknown stores a record again without the fields that version 10 does not have.
func dropUnknown[M any, P interface {
	*M
	proto.Message
}](t *kv.Tx, key, value string) {
	t.Put(key, records.Encode(decodeKnown[M, P](value)))
}

func decodeKnown[M any, P interface {
	*M
	proto.Message
}](value string) P {
	record := P(new(M))
	if err := (proto.UnmarshalOptions{DiscardUnknown: true}).Unmarshal([]byte(value), record); err != nil {
		panic("store: " + err.Error())
	}
	return record
}

// eachRecord lets f change each record with a prefix. A transaction keeps what it replaces, so each takes only some.
func eachRecord(content *kv.Map, prefix string, f func(t *kv.Tx, key, value string)) {
	const atOnce = 4096
	var keys []string
	content.View(func(t *kv.Tx) {
		t.Scan(prefix, "", func(key, _ string) bool {
			keys = append(keys, key)
			return true
		})
	})
	for some := range slices.Chunk(keys, atOnce) {
		content.Update(func(t *kv.Tx) {
			for _, key := range some {
				value, _ := t.Get(key)
				f(t, key, value)
			}
		})
	}
}
