// Package explain answers why an execution is waiting, was skipped, ran late or failed, and what happened to a due
// time that has no execution. It produces the sentences of orrery why and of notifications.
//
// execution.go explains executions, and due.go due times without one. parents.go explains parents that did not start
// a job, and wait.go why runs wait, for status and lists too. The other files add sentences on their subjects,
// and marks.go turns the text into pieces for clients.
// The clause for each reason comes from [api.DescribeReason]. A [Cluster] reads the state only through [State].
package explain

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/podwait"
	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/pause"
	"github.com/orrery-scheduler/orrery/internal/placement"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// State reads the replicated state.
type State interface {
	// Job returns a job with its former versions. The error has code NotFound if there is no such job.
	Job(name string) (*orrerypb.JobView, error)

	// Executions returns up to limit matching executions, newest first.
	Executions(req *orrerypb.ListExecutionsRequest, limit int) ([]*orrerypb.ExecutionRecord, error)

	// PeekExecution returns an execution with its items, which Executions omits.
	PeekExecution(id uint64) (*orrerypb.ExecutionRecord, error)

	// Audit returns rows of the audit log.
	Audit(req *orrerypb.ListAuditRequest) ([]*orrerypb.AuditRecord, error)

	// Values returns the values of an execution's parameters.
	Values(execution uint64) ([]*orrerypb.Value, error)

	// ResourceUse returns who holds and who waits for resources.
	ResourceUse(req *orrerypb.ResourceUseRequest) ([]*orrerypb.ResourceUse, error)

	// Concerns returns what needs attention around a job, and whether there is more.
	Concerns(job string, now time.Time) ([]*orrerypb.Concern, bool, error)

	// Work returns where the work stands that a start would do, or nil if nothing is known about it.
	Work(req *orrerypb.WorkRequest) (*orrerypb.Standing, error)
}

// Cluster is the current view of a cluster, from which explanations are derived.
type Cluster struct {
	State        State // nil: only the record is known
	Now          time.Time
	Config       job.ClusterConfig     // with the calendars
	Pauses       pause.Pauses          // all, including those that have ended
	Paused       bool                  // the schedule is paused
	Members      []placement.Candidate // alive members; none: unknown
	Disconnected []placement.Candidate // remote workers
	Failed       []placement.Candidate // other members that do not answer

	Capacities map[string]int64 // of the cluster's resources

	// IsListed reports whether the list of members has a name, in any status. It may be nil.
	IsListed func(member string) bool

	// Scope returns the definition of a scope, or nil. It may be nil itself.
	Scope func(name string) *access.Scope

	// Confine returns where and as whom a job may run, or nil. It may be nil itself.
	Confine func(*job.Job) *placement.Confinement

	ID         string    // of the cluster, with the suffix of a recovery; "": unknown
	RestoredAt time.Time // of its latest restore; zero: there was none, or it is unknown

	// AskPods is [podwait.Of]. nil: no member is asked.
	AskPods func(*orrerypb.ExecutionRecord) (causes []*podwait.Cause, silent []string)

	pods      podWaits                  // of the execution that is being explained
	execution *orrerypb.ExecutionRecord // that is being explained; nil: any of its job
}

// Execution explains an execution.
func (c Cluster) Execution(r *orrerypb.ExecutionRecord) (api.Why, error) {
	why, err := c.markedExecution(r)
	return finish(why), err
}

// markedExecution is [Cluster.Execution] with the marks still in the text.
func (c Cluster) markedExecution(r *orrerypb.ExecutionRecord) (api.Why, error) {
	view, err := c.State.Job(r.GetJobName())
	deleted := check.CodeOf(err) == check.NotFound
	if err != nil && !deleted {
		return api.Why{}, err
	}
	if len(r.GetSlots()) < int(r.GetProgress().GetSlots()) {
		if full, err := c.State.PeekExecution(r.GetId()); err == nil { // the explanation is correct without their names
			r = full
		}
	}
	job := JobThen(view, r)
	why := c.withPods(r, job).describe(r, job)
	why.Text += c.aboutRoom(r, job)
	why.Text += c.aboutDate(r, job, wire.Time(view.GetRecord().GetCreatedNs())) +
		c.aboutAwaited(r, job) + c.aboutEarly(r, view.GetState()) + aboutOrigin(r) + c.aboutValues(r)
	if deleted {
		why.Rule = ""
		why.RuleIsDefault = false
		why.Place = ""
	}
	if execution.Reason(r.GetCancelling()) == execution.ReasonUser {
		why.Text += c.cancelledBy(r)
	}
	if execution.Reason(r.GetReason()) == execution.ReasonMisfire ||
		execution.CauseKind(r.GetCause()) == execution.CauseCatchUp {
		why.Text += c.pausedAt(wire.Time(r.GetDueNs()))
	}
	if execution.Reason(r.GetReason()) == execution.ReasonPaused ||
		execution.CauseKind(r.GetCause()) == execution.CauseCatchUp {
		why.Text += aboutPause(c.Pauses, job, wire.Time(r.GetDueNs()))
	}
	why.Text += c.aboutStuck(r)
	setOutput(&why, explainedSlot(r, job), job)
	return why, nil
}

// Due explains what happened, or will happen, to a job at a due time. at is a time such as 02:30, 2027-01-31 02:30 or
// 2027-01-31T02:30:00Z; "" is the latest due time. The error has code Invalid if it cannot be parsed.
func (c Cluster) Due(job, at string) (api.Why, error) {
	view, err := c.State.Job(job)
	if err != nil {
		return api.Why{}, err
	}
	why, err := c.due(job, view, at)
	if err != nil || at != "" {
		return finish(why), err
	}
	why.Text += c.aboutEarlyRuns(view.GetState(), why.Due)
	state := view.GetState()
	if held := state.GetBookingsHeld(); held > 0 {
		why.Text += fmt.Sprintf(" Bookings that may have run before a restore, and are held: %d. "+
			"See orrery booking list %s --held.", held, state.GetName())
	}
	if waiting := state.GetBookings() - state.GetBookingsHeld(); waiting > 0 {
		why.Text += fmt.Sprintf(" Waiting bookings: %d, the first due at %s.", waiting,
			formatNanos(state.GetBookedNs()))
		why.Text += c.aboutLateBookings(view)
	}
	about, err := c.aboutParents(wire.ToJob(view.GetRecord().GetJob()))
	why.Text += about
	return finish(why), err
}

func (c Cluster) due(job string, view *orrerypb.JobView, at string) (why api.Why, err error) {
	h := history{
		Now: c.Now, Config: c.Config, Paused: c.Paused, Pauses: c.Pauses,
		State: view.GetState(), Versions: append([]*orrerypb.JobRecord{view.GetRecord()}, view.GetFormer()...),
	}
	due := dueTime{at: h.latest()}
	if due.at.IsZero() {
		_, due.at = store.EarlyRuns(h.State, c.Now)
	}
	if at != "" {
		if due, err = h.parseDue(at); err != nil {
			return api.Why{}, err
		}
	} else if due.at.IsZero() {
		return c.latestExecution(job, h)
	}
	all, err := c.State.Executions(&orrerypb.ListExecutionsRequest{Job: job}, math.MaxInt)
	if err != nil {
		return api.Why{}, err
	}
	why = h.explain(due)
	if record := h.find(due.at, all); record != nil {
		if why, err = c.markedExecution(record); err != nil {
			return api.Why{}, err
		}
		why = due.annotate(why)
	}
	if at == "" {
		why = h.noteIfLast(why)
		if e, excluded := exclusion(h.schedule(0), c.Now); excluded {
			why.Text += " It is not due today: " + e.String() + "."
		}
	}
	return why, nil
}

// latestExecution explains a job that has never been due: its latest manual or chained execution or, if there is
// none, why it has not been due.
func (c Cluster) latestExecution(job string, h history) (api.Why, error) {
	latest, err := c.State.Executions(&orrerypb.ListExecutionsRequest{Job: job, Real: true}, 1)
	if err != nil || len(latest) == 0 {
		return h.neverDue(), err
	}
	why, err := c.markedExecution(latest[0])
	if h.hasDueTimes() {
		why.Text += " " + h.neverDue().Text
	}
	return why, err
}

// maxAuditRows limits how many rows of the audit log are searched for an action.
const maxAuditRows = 1000

// findAction returns the first matching row of the audit log, or nil.
func (c Cluster) findAction(
	req *orrerypb.ListAuditRequest, matches func(*orrerypb.AuditRecord) bool,
) *orrerypb.AuditRecord {
	req.Limit = maxAuditRows
	rows, _ := c.State.Audit(req) // the explanation is correct without the row
	if i := slices.IndexFunc(rows, matches); i >= 0 {
		return rows[i]
	}
	return nil
}

// pausedAt returns a sentence, with a leading space, on the pause that covered a due time, or "" if none is known.
func (c Cluster) pausedAt(due time.Time) string {
	pauses := func(row *orrerypb.AuditRecord) bool {
		return row.GetAction() == store.ActionPauseSchedule || row.GetAction() == store.ActionResumeSchedule
	}
	paused := c.findAction(&orrerypb.ListAuditRequest{ToNs: wire.Nanos(due)}, pauses)
	if paused.GetAction() != store.ActionPauseSchedule {
		return ""
	}
	text := " The schedule was paused at that time: from " + formatTime(wire.Time(paused.GetAtNs()))
	resumed := c.findAction(&orrerypb.ListAuditRequest{FromNs: wire.Nanos(due), Ascending: true}, pauses)
	if resumed.GetAction() == store.ActionResumeSchedule {
		text += " until " + formatTime(wire.Time(resumed.GetAtNs()))
	}
	return text + "."
}

// cancelledBy returns a sentence, with a leading space, on who cancelled an execution, or "" if that is unknown.
func (c Cluster) cancelledBy(x *orrerypb.ExecutionRecord) string {
	row := c.findAction(
		&orrerypb.ListAuditRequest{Job: x.GetJobName(), FromNs: x.GetCreatedNs()},
		func(row *orrerypb.AuditRecord) bool {
			return row.GetAction() == store.ActionCancelExecution && row.GetExecution() == x.GetId()
		},
	)
	who := row.GetAuthor().GetWho()
	if who == "" || who == api.Anonymous {
		return ""
	}
	return " It was cancelled by " + who + " at " + formatTime(wire.Time(row.GetAtNs())) + "."
}

// maxNamed is how many of a list a sentence names.
const maxNamed = 3

// firstOf names the first of a list that has n elements in all.
func firstOf(names []string, n int) string {
	if n <= maxNamed {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:maxNamed], ", "), n-maxNamed)
}
