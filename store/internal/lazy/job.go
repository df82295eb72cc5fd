package lazy

import (
	"slices"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/cache"
	"github.com/orrery-scheduler/orrery/store/internal/field"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/peek"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// Job is a stored job that is read only as far as needed. Set Query and UID, and also the other fields if they are at
// hand.
type Job struct {
	Query        txn.Query
	UID          uint64
	cache.JobRow        // the encoded records; empty until Row has fetched them
	Named        string // the job's name; "" until Name has read it
}

// Row returns the job's encoded records, and fetches them on the first call.
func (j *Job) Row() *cache.JobRow {
	if j.State == "" {
		j.JobRow = j.Query.State.JobRow(j.Query.KV, j.UID)
	}
	return &j.JobRow
}

// Stored returns the encoded JobState, or "" if the job has no record.
func (j *Job) Stored() string { return j.Row().State }

// Job returns the encoded orrerypb.Job of the current version, or "" if the job is deleted.
func (j *Job) Job() string { return j.Row().Job() }

// Number returns a numeric field of the JobState, such as [field.StateNext], or 0 if the field is unset or negative.
func (j *Job) Number(at protowire.Number) int64 { return peek.Greatest(j.Stored(), at, at) }

// Text returns a text field of the job's definition, such as [field.JobOwner], or "" if the field is not set.
func (j *Job) Text(at protowire.Number) string { return peek.Bytes(j.Job(), at) }

// Exists reports whether the uid belongs to a job that is not deleted.
func (j *Job) Exists() bool { return j.Row().Definition != "" }

// Name returns the job's current name.
func (j *Job) Name() string {
	if j.Named == "" {
		j.Named = peek.Bytes(j.Stored(), field.StateName)
	}
	return j.Named
}

// Version returns the number of the job's current version.
func (j *Job) Version() uint64 { return peek.Number(j.Stored(), field.StateVersion) }

// Brief returns a view that has only the job's decoded JobState, without the definition.
func (j *Job) Brief() *orrerypb.JobView {
	v := &orrerypb.JobView{State: new(orrerypb.JobState)}
	j.Query.KV.Spend(kv.WorkOfLookup + kv.WorkOfDecoding(j.Stored()))
	records.Decode(j.Stored(), v.State)
	return v
}

// LastRun returns when the job last succeeded or failed, in Unix nanoseconds, or 0 if it has done neither.
func (j *Job) LastRun() int64 {
	return peek.Greatest(j.Stored(), field.StateLastSuccess, field.StateLastError)
}

// RunsNow reports whether any open execution of the job has had an attempt, as far as [Execution.Attempts] can tell.
func (j *Job) RunsNow() bool {
	return slices.ContainsFunc(load.OpenIDs(j.Query.KV, j.UID), func(id uint64) bool {
		return (&Execution{Query: j.Query, ID: id}).Attempts() > 0
	})
}

// Unplaced reports whether a job seems to find no member to run on: its newest closed execution never got a member, and
// [Job.RunsNow] is false. Such an execution ends as unplaced, at its start deadline or, with the overlap policy
// replace, by being replaced before its first attempt.
func (j *Job) Unplaced() bool {
	if j.Number(field.StateOpen) == 0 && j.Number(field.StateLastSkip) <= j.LastRun() {
		return false // the common case, decided without reading the history
	}
	past := load.RecentClosedIDs(j.Query.KV, j.UID)
	if len(past) == 0 {
		return false
	}
	last := &Execution{Query: j.Query, ID: slices.Max(past)}
	switch execution.Reason(peek.Bytes(last.Stored(), field.ExecutionReason)) {
	case execution.ReasonUnplaced, execution.ReasonStartDeadline:
	case execution.ReasonReplaced:
		if last.Attempts() > 0 || len(last.Decoded().WaitsFor) > 0 || last.Decoded().TakenOverBy != 0 {
			return false
		}
	default:
		return false
	}
	return !j.RunsNow()
}

// Streak returns the job's current series of failures. ok is false unless the job's last run failed or was lost.
func (j *Job) Streak() (s cache.Streak, ok bool) {
	all := &j.Query.State.JobIndex
	if !all.Failing.Contains(j.UID) {
		return s, false
	}
	s, ok = all.Streaks.ByJob[j.UID]
	if !ok { // the job was imported as failing, so this server has seen none of its runs
		s = cache.Streak{Since: j.Number(field.StateLastError), Failures: 1, Incomplete: true}
	}
	return s, true
}

// StreakRecord returns [Job.Streak] in the form that clients get, or nil if the job is not failing.
func (j *Job) StreakRecord() *orrerypb.Streak {
	s, ok := j.Streak()
	if !ok {
		return nil
	}
	return &orrerypb.Streak{SinceNs: s.Since, Failures: s.Failures, Cut: s.Incomplete}
}
