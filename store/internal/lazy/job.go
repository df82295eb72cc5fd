package lazy

import (
	"slices"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/cache"
	"github.com/orrery-scheduler/orrery/store/internal/field"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/peek"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// Job is a stored job that a query examines. It is decoded only as far as needed.
type Job struct {
	Query        txn.Query
	UID          uint64
	cache.JobRow        // empty until it is asked for
	Named        string // likewise
}

// Row returns the job's row, which it reads only once.
func (j *Job) Row() *cache.JobRow {
	if j.State == "" {
		j.JobRow = j.Query.State.JobRow(j.Query.KV, j.UID)
	}
	return &j.JobRow
}

func (j *Job) Stored() string { return j.Row().State }

func (j *Job) Number(at protowire.Number) int64 { return peek.Greatest(j.Stored(), at, at) }

func (j *Job) Text(at protowire.Number) string { return peek.Bytes(j.Job(), at) }

func (j *Job) Version() uint64 { return peek.Number(j.Stored(), field.StateVersion) }

// Exists reports whether the job is not deleted.
func (j *Job) Exists() bool { return j.Row().Definition != "" }

// Job returns the encoded current definition.
func (j *Job) Job() string { return j.Row().Job() }

func (j *Job) Name() string {
	if j.Named == "" {
		j.Named = peek.Bytes(j.Stored(), field.StateName)
	}
	return j.Named
}

// LastRun returns when the job last succeeded or failed, or 0.
func (j *Job) LastRun() int64 {
	return peek.Greatest(j.Stored(), field.StateLastSuccess, field.StateLastError)
}

// Unplaced reports whether the job's latest due time passed without a member to run it, and none
// of its executions is running. With overlap replace, that execution was replaced instead.
func (j *Job) Unplaced() bool {
	if j.Number(field.StateOpen) == 0 && j.Number(field.StateLastSkip) <= j.LastRun() {
		return false // nearly all jobs; costs nothing
	}
	past := load.PastIDs(j.Query.KV, j.UID)
	if len(past) == 0 {
		return false
	}
	last := &Execution{Query: j.Query, ID: slices.Max(past)}
	switch orrery.Reason(peek.Bytes(last.Stored(), field.ExecutionReason)) {
	case orrery.ReasonUnplaced, orrery.ReasonStartDeadline:
	case orrery.ReasonReplaced:
		if last.Attempts() > 0 || len(last.Decoded().WaitsFor) > 0 {
			return false
		}
	default:
		return false
	}
	return !j.RunsNow()
}

// Brief decodes the part of a job that changes while its definition does not.
func (j *Job) Brief() *orrerypb.JobView {
	v := &orrerypb.JobView{State: new(orrerypb.JobState)}
	j.Query.KV.Spend(kv.WorkOfLookup + kv.WorkOfDecoding(j.Stored()))
	records.Decode(j.Stored(), v.State)
	return v
}

// RunsNow reports whether an execution of the job is running.
func (j *Job) RunsNow() bool {
	return slices.ContainsFunc(load.OpenIDs(j.Query.KV, j.UID), func(id uint64) bool {
		return (&Execution{Query: j.Query, ID: id}).Attempts() > 0
	})
}

// Streak returns the job's streak; ok is false unless its last run failed or was lost.
func (j *Job) Streak() (s cache.Streak, ok bool) {
	all := &j.Query.State.JobIndex
	if !all.Failing.Contains(j.UID) {
		return s, false
	}
	if s, ok = all.Streaks.Of[j.UID]; !ok { // it was imported as failing
		s = cache.Streak{Since: j.Number(field.StateLastError), Failures: 1, Cut: true}
	}
	return s, true
}

// StreakRecord returns the job's streak for clients, or nil if it is not failing.
func (j *Job) StreakRecord() *orrerypb.Streak {
	s, ok := j.Streak()
	if !ok {
		return nil
	}
	return &orrerypb.Streak{SinceNs: s.Since, Failures: s.Failures, Cut: s.Cut}
}
