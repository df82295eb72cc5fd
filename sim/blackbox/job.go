package blackbox

import (
	"cmp"
	"fmt"
	"math/bits"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/sim/promise"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// job is a job as the scenario defines it, with the processes that were seen.
type job struct {
	scenario.Job
	name      string
	zone      *time.Location
	on        []string // the members that match
	off       bool     // it was disabled all the time
	written   span     // when its first write was under way
	valid     spans    // when it existed like this, and was enabled
	dues      []time.Duration
	processes []*promise.Process
	pausing

	occupied  spans            // when it could not start another execution
	today     spans            // likewise, without backfills
	past      spans            // when a run of a backfill was open
	lacking   spans            // when it may lack a resource of the cluster
	lackingOn map[string]spans // likewise, by member; it includes barredOn
	barredOn  map[string]spans // by member: when it may not run there at all
	doubtful  time.Duration    // until when an execution may be open of which nobody saw a process
}

func jobsOf(s *scenario.Scenario, h *promise.History, es editions, zone func(string) *time.Location) (jobs []*job) {
	byName := map[string]*job{}
	for _, text := range s.Jobs {
		text = withCompat(text, s.Cluster)
		for _, name := range text.Names() {
			j := &job{Job: text, name: name, zone: zone(text.Zone)}
			for _, m := range h.Members {
				if hasTags(m, j.On) && j.fits(m, es) && j.inScope(m, es) && !j.Elsewhere {
					j.on = append(j.on, m.Name)
				}
			}
			jobs, byName[name] = append(jobs, j), j
		}
	}
	for i := range h.Processes {
		if j := byName[h.Processes[i].Job]; j != nil { // else a client's own
			p := &h.Processes[i]
			if p.Abandoned > 0 { // the cluster never learns its result
				unseen := *p
				unseen.Result, p = promise.Process{}.Result, &unseen
			}
			j.processes = append(j.processes, p)
		}
	}
	writes := map[string][]*promise.Request{}
	for i := range h.Requests {
		r := h.Requests[i].Request
		name := r.GetPutJob().GetJob().GetName() + r.GetToggle().GetName() + r.GetDeleteJob().GetName()
		if byName[name] != nil {
			writes[name] = append(writes[name], &h.Requests[i])
		}
	}
	for _, j := range jobs {
		j.valid = j.validity(writes[j.name]).within(spans{{0, j.spent(h)}})
		j.off = j.Disabled && len(writes[j.name]) == 1
		if len(j.valid) > 0 {
			j.written = span{writes[j.name][0].Sent, writes[j.name][0].Answered}
		}
		j.pausing = es.pausing(h, zone, j.coveredBy)
		j.dues = j.calendar(h, es)
	}
	return jobs
}

// withCompat returns a job with what Dkron's rules imply, as far as it follows them.
func withCompat(j scenario.Job, cluster scenario.Cluster) scenario.Job {
	placed := cluster.DkronPlacement && j.Compat != scenario.CompatNone
	if j.Compat = cmp.Or(j.Compat, cluster.Compat); j.Compat == scenario.CompatDkron {
		placed = true
		if j.RetryOn != scenario.RetryOnDifferent {
			j.RetryOn = scenario.RetryOnSame
		}
		j.Backoff = cmp.Or(j.Backoff, scenario.Backoff{Initial: 500 * time.Millisecond, Max: 10 * time.Second})
	}
	counted := slices.ContainsFunc(j.On, func(p scenario.Place) bool { return p.Count > 0 })
	j.Everywhere = j.Everywhere || placed && !counted
	return j
}

// hasTags reports whether a member has all of some tags.
func hasTags(m promise.Member, tags []scenario.Place) bool {
	return !slices.ContainsFunc(tags, func(p scenario.Place) bool {
		return m.Tags[p.Key] != p.Value && (p.Key != "server" || p.Value != fmt.Sprint(m.Server))
	})
}

// places returns on how many members it runs, as far as there are so many.
func (j *job) places() int {
	n := 1
	for _, p := range j.On {
		n = max(n, p.Count)
	}
	return min(n, len(j.on))
}

// atOnce returns how many executions may be open at once; 0: any number.
func (j *job) atOnce() int {
	if j.Ephemeral || j.Overlap != "" && j.Overlap != scenario.OverlapAllow {
		return 1
	}
	return j.MaxParallel
}

// skips reports whether it is not run when it is due while an execution is open. Otherwise that one waits, or
// makes room for one that does.
func (j *job) skips() bool {
	return j.Overlap == scenario.OverlapSkip || j.Ephemeral && (j.Overlap == "" || j.Overlap == scenario.OverlapAllow)
}

// retries reports whether another attempt may follow after a process.
func (j *job) retries(p *promise.Process) bool {
	after := j.RetryAfter == "" || j.RetryAfter == scenario.RetryAfterAny || lost(p) == (j.RetryAfter == scenario.RetryAfterLoss)
	return !p.Result.Succeeded && p.Attempt.N <= j.Retries && after
}

// lost reports whether a process was ended by its machine or its lease, so that it neither succeeded nor failed.
func lost(p *promise.Process) bool {
	return !p.Result.Succeeded && p.Result.Reason != "exit" && p.Result.Reason != "timeout"
}

// backoff returns the longest wait after attempt n.
func (j *job) backoff(n int) time.Duration {
	wait, most := cmp.Or(j.Backoff.Initial, 5*time.Second), cmp.Or(j.Backoff.Max, 5*time.Minute)
	for range n - 1 {
		wait = min(wait*time.Duration(cmp.Or(j.Backoff.Factor, 2000))/1000, most)
	}
	return wait + wait*time.Duration(cmp.Or(j.Backoff.Jitter, scenario.Always/10))/time.Duration(scenario.Always)
}

// done reports whether a client knows that its request was carried out.
func done(r *promise.Request) bool {
	return r.Answered >= 0 && !r.Doubtful && r.Response.GetAnswer().GetCode() == ""
}

// validity returns when the job was as the scenario defines it: from its first write to the next request that may
// have changed it. Toggles enable and disable it.
func (j *job) validity(writes []*promise.Request) (valid spans) {
	enabled := j.Disabled // the first write toggles it, too
	for i, r := range writes {
		if confirmed(r) == forever || i > 0 && (!done(r) || r.Request.GetToggle() == nil) {
			break
		}
		until := forever
		if i+1 < len(writes) {
			until = writes[i+1].Sent
		}
		if enabled = !enabled; enabled {
			valid = append(valid, span{r.Answered, until})
		}
	}
	return valid
}

// spent returns when an ephemeral job ends: with its first success, even one that a client only records. An execution
// without a process may be of any job.
func (j *job) spent(h *promise.History) time.Duration {
	end := forever
	if !j.Ephemeral {
		return end
	}
	for _, p := range j.processes {
		if p.Result.Succeeded {
			end = min(end, p.Ended)
		}
	}
	for _, r := range h.Requests {
		if repair := r.Request.GetRepair(); repair.GetDone() && !slices.ContainsFunc(h.Processes, func(p promise.Process) bool {
			return uint64(p.Attempt.Execution) == repair.GetExecution() && p.Job != j.name
		}) {
			end = min(end, r.Sent)
		}
	}
	return end
}

// began reports whether some work began by a time; if another will do, with any process that began since.
func (j *job) began(w work, another bool, by time.Duration) bool {
	return slices.ContainsFunc(j.processes, func(p *promise.Process) bool {
		return p.Started <= by && (w.is(p) || another && p.Started >= w.at-time.Second)
	})
}

// leftOutOnce reports whether a due time ran on other members but not on this one, unlike the last due time that is
// long enough ago to be independent of it.
func (j *job) leftOutOnce(member string, due time.Duration) bool {
	leftOut := func(due time.Duration) (others bool) {
		for _, p := range j.processes {
			if p.Due == due && p.Member == member {
				return false
			}
			others = others || p.Due == due
		}
		return others
	}
	earlier, _ := slices.BinarySearch(j.dues, due-settle)
	return leftOut(due) && (earlier == 0 || !leftOut(j.dues[earlier-1]))
}

// causedBy reports whether a process was given one of some causes.
func causedBy(p *promise.Process, causes ...string) bool {
	return slices.Contains(causes, p.Cause.String())
}

// onSchedule reports whether a process runs for a due time that has just come, or was missed.
func onSchedule(p *promise.Process) bool {
	return p.Due != 0 && causedBy(p, "scheduled", "catch_up")
}

// first returns the first process of the execution that a process belongs to.
func (j *job) first(p *promise.Process) *promise.Process {
	return j.processes[slices.IndexFunc(j.processes, func(o *promise.Process) bool { return o.Attempt.Execution == p.Attempt.Execution })]
}

// cron has the values of each field of an expression as bits: second, minute, hour, day of the month, month and
// day of the week.
type cron [6]uint64

// readCron reads an expression as most are written: numbers, lists, ranges and steps. Others are left to the
// promise calendar.
func readCron(text string) (c cron, ok bool) {
	fields := strings.Fields(text)
	if len(fields) == 5 {
		fields = append([]string{"0"}, fields...)
	}
	if len(fields) != 6 {
		return c, false
	}
	for i, field := range fields {
		for _, part := range strings.Split(field, ",") {
			if !c.add(i, part) {
				return c, false
			}
		}
	}
	const everyDay, everyWeekday = 1<<32 - 2, 1<<7 - 1
	return c, c[3] == everyDay || c[5]&everyWeekday == everyWeekday // either field or both: the rules differ
}

// The first and the last value of each field.
var first, last = [6]int{0, 0, 0, 1, 1, 0}, [6]int{59, 59, 23, 31, 12, 7}

func (c *cron) add(field int, part string) bool {
	span, step, stepped := strings.Cut(part, "/")
	from, to, every := first[field], last[field], 1
	var errs [3]error
	if stepped {
		every, errs[0] = strconv.Atoi(step)
	}
	if span != "*" && span != "?" {
		lo, hi, ranged := strings.Cut(span, "-")
		from, errs[1] = strconv.Atoi(lo)
		if ranged {
			to, errs[2] = strconv.Atoi(hi)
		} else if !stepped {
			to = from
		}
	}
	if errs != [3]error{} || every < 1 || from < first[field] || to > last[field] {
		return false
	}
	for v := from; v <= to; v += every {
		c[field] |= 1 << v
	}
	if field == 5 {
		c[5] |= c[5] >> 7 // Sunday is 0 and 7
	}
	return true
}

func (c *cron) has(field, value int) bool { return c[field]>>value&1 == 1 }

// on reports whether the expression names a day.
func (c *cron) on(day time.Time) bool {
	return c.has(3, day.Day()) && c.has(4, int(day.Month())) && c.has(5, int(day.Weekday()))
}

// between lists the due times from one time to another, the first of which is included, on the days that runs accepts.
// Without anyHour, it leaves out the hours around a change of clocks, for which each job has its own rules.
func (c *cron) between(from, to time.Time, zone *time.Location, anyHour bool, runs func(time.Time) bool) (all []time.Time) {
	for minute := from.Truncate(time.Minute); minute.Before(to); minute = minute.Add(time.Minute) {
		t := minute.In(zone)
		if !c.has(1, t.Minute()) || !c.has(2, t.Hour()) {
			continue
		}
		_, before := t.Add(-3 * time.Hour).Zone()
		_, after := t.Add(3 * time.Hour).Zone()
		if before != after && !anyHour {
			continue
		}
		for seconds := c[0]; seconds != 0; seconds &= seconds - 1 {
			due := t.Add(time.Duration(bits.TrailingZeros64(seconds)) * time.Second)
			if !due.Before(from) && due.Before(to) && runs(due) {
				all = append(all, due)
			}
		}
	}
	return all
}
