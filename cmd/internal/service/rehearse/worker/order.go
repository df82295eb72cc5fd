package worker

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/plan"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/rehearse"
	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// maxSpan is the longest period of a rehearsal.
const maxSpan = 7 * 24 * time.Hour

// Request is a caller's question about a day of the cluster.
type Request struct {
	From, To time.Time     // zero: the next midnight or, with Score, the last but one; and one day later
	Timezone string        // of the summary and of Faults; "": the cluster's
	Takes    time.Duration // assumed for jobs that have never run; 0: [rehearse.DefaultDuration]
	Members  []api.Member

	// What differs from today.
	Jobs    []plan.Edit
	Named   []api.Named
	Without []string // members
	Faults  []string // see [rehearse.Rehearsal.ReadFaults]

	Score   bool     // compare a past day with the history
	Suggest bool     // search for better start times
	Moves   []string // with Suggest: the maximum delay of some jobs, such as backup-*=2h
}

// NewOrder builds the input of a rehearsal from a request and the state. The jobs that the caller may not see are part
// of it, as load.
func NewOrder(c *gateway.Client, r Request) (order Order, err error) {
	stored, err := rehearse.Load(c.AsMember())
	if err != nil {
		return order, err
	}
	day := stored.Day
	day.Members = append(rehearse.MembersOf(r.Members), hiddenMembers(c)...)
	day.Late = time.Minute
	order.Zone = cmp.Or(r.Timezone, day.Config.Zone, "UTC")
	order.Suggest = r.Suggest
	day.From, day.To, err = r.period(order.Zone)
	if err != nil {
		return order, err
	}
	// An error would name its jobs.
	r.Named = slices.DeleteFunc(r.Named, func(n api.Named) bool {
		return n.Kind() == api.KindScope && !c.Sees(n.Name())
	})
	if err := cmp.Or(r.checkNamed(c), r.check(c, stored.Views)); err != nil {
		return order, err
	}
	if r.Score {
		day.Jobs, order.Past, err = readPast(c, stored, day.From)
	} else {
		day.Jobs, err = stored.Jobs(day.To)
	}
	takes := cmp.Or(r.Takes, rehearse.DefaultDuration)
	for i := range day.Jobs {
		day.Jobs[i].Takes, day.Jobs[i].Load = takes, !c.Sees(day.Jobs[i].Scope())
	}
	order.Day = day
	if err != nil || r.Score {
		return order, err
	}
	order.Day, err = day.Define(r.Named)
	if err != nil {
		return order, err
	}
	order.Day.Jobs = edited(day.Jobs, r.Jobs, takes)
	if r.Suggest {
		return order, allowMoves(order.Day.Jobs, r.Moves)
	}
	return order, r.disturb(&order, day)
}

// hiddenMembers returns the remote workers of other scopes, without their names. Otherwise their jobs would wait all
// day, and so would the caller's that depend on them.
func hiddenMembers(c *gateway.Client) []rehearse.Member {
	all := rehearse.MembersOf(slices.DeleteFunc(c.AsMember().Members(), c.SeesMember))
	for i := range all {
		all[i].Name, all[i].Load = fmt.Sprintf("(remote worker %d)", i+1), true
	}
	return all
}

// check rejects contradictions, and jobs that would replace those of other scopes.
func (r Request) check(c *gateway.Client, stored []*orrerypb.JobView) error {
	for _, v := range stored {
		name := v.GetState().GetName()
		if !c.Sees(gateway.ScopeOf(v)) &&
			slices.ContainsFunc(r.Jobs, func(e plan.Edit) bool { return e.Job.Name == name }) {
			return check.Errorf(check.Conflict, "job %q: the name is taken, by one of another scope; choose another",
				name)
		}
	}
	switch differs := len(r.Jobs)+len(r.Named)+len(r.Without) > 0 || cmp.Or(r.Faults...) != ""; {
	case r.Suggest && (differs || r.Score):
		return check.Invalidf("suggest: cannot be combined with other changes")
	case !r.Suggest && cmp.Or(r.Moves...) != "":
		return check.Invalidf("move: requires suggest")
	case r.Score && differs:
		return check.Invalidf("score: cannot be combined with changes, because the day has passed")
	}
	return nil
}

// checkNamed rejects definitions that would replace those of other scopes, or take one from them.
func (r Request) checkNamed(c *gateway.Client) error {
	if len(r.Named) == 0 || c.Sees(access.AllScopes) {
		return nil
	}
	all, err := c.AsMember().Catalog()
	for _, n := range r.Named {
		switch stored := all.Record(n.Kind(), n.Name()).GetNamed(); {
		case stored == nil:
		case !store.Shows(c.Caller().Rights, stored):
			return check.Errorf(check.Conflict, "%s %q: the name is taken, by one of another scope; choose another",
				n.Kind(), n.Name())
		case wire.ScopeOf(stored) == "" && n.Scope != "":
			return check.Errorf(
				check.Forbidden, "%s %q is for all scopes: moving it needs a role in the whole cluster (scope *)",
				n.Kind(), n.Name(),
			)
		}
	}
	return err
}

// disturb removes members from the day of an order and adds faults. If that day differs from today's, the order
// compares the two.
func (r Request) disturb(order *Order, today rehearse.Rehearsal) (err error) {
	for _, member := range r.Without {
		order.Day, err = order.Day.Without(member)
		if err != nil {
			return check.Invalidf("without: %v", err)
		}
	}
	order.Day.Faults, err = order.Day.ReadFaults(r.Faults)
	if err != nil {
		return check.Invalidf("fault %v", err)
	}
	planned := len(r.Without)+len(r.Named) > 0 ||
		slices.ContainsFunc(r.Jobs, func(e plan.Edit) bool { return e.Action != api.ActionNone })
	if planned { // faults apply to both days, so that only the change is compared
		today.Faults = order.Day.Faults
	}
	if planned || len(order.Day.Faults) > 0 {
		order.Before = &today
	}
	return nil
}

// maxScored is how many executions are read for a score, the latest first.
const maxScored = 50_000

// readPast returns the jobs as they were at a time, and the runs since then that the caller may see.
func readPast(c *gateway.Client, stored *rehearse.Stored, from time.Time) ([]rehearse.Job, []rehearse.Past, error) {
	records, _, err := c.Executions(
		&orrerypb.ListExecutionsRequest{FromNs: wire.Nanos(from)}, gateway.Range{End: maxScored},
	)
	if err != nil {
		return nil, nil, err
	}
	history := rehearse.HistoryOf(records)
	jobs, err := stored.JobsAt(from, history)
	return jobs, api.NotNull(history.Past), err
}

// edited returns the jobs after edits. A changed job keeps its duration, and a new one gets takes.
func edited(jobs []rehearse.Job, edits []plan.Edit, takes time.Duration) (all []rehearse.Job) {
	byName := make(map[string]plan.Edit, len(edits))
	for _, e := range edits {
		byName[e.Job.Name] = e
	}
	for _, j := range jobs {
		e, changes := byName[j.Name]
		delete(byName, j.Name)
		switch {
		case e.Action == api.ActionDelete:
			continue
		case changes:
			j.Job = e.Job
		}
		all = append(all, j)
	}
	for _, e := range edits {
		if _, isNew := byName[e.Job.Name]; isNew {
			all = append(all, rehearse.Job{Job: e.Job, Takes: takes})
		}
	}
	return all
}

// allowMoves sets the maximum delay of each job: from its metadata, or else from the last of the moves that matches
// its name.
func allowMoves(jobs []rehearse.Job, moves []string) error {
	for _, move := range moves {
		pattern, text, named := strings.Cut(move, "=")
		if !named {
			pattern, text = "*", move
		}
		later, err := schedule.ParseDuration(text)
		if _, wrong := path.Match(pattern, ""); err != nil || wrong != nil || later < time.Minute {
			return check.Invalidf("move %q: expected names and a duration of at least a minute, such as backup-*=2h",
				move)
		}
		for i := range jobs {
			if matches, _ := path.Match(pattern, jobs[i].Name); matches {
				jobs[i].Later = later
			}
		}
	}
	for i := range jobs {
		if jobs[i].Load {
			jobs[i].Later = 0
		} else if err := jobs[i].ReadLater(); err != nil {
			return err
		}
	}
	if !slices.ContainsFunc(jobs, func(j rehearse.Job) bool { return j.Later > 0 }) {
		return check.Invalidf(
			"no job may be moved: expected names that match a job, or %s: 1h in the metadata of jobs",
			rehearse.MoveKey,
		)
	}
	return nil
}

// period returns the period to rehearse: by default tomorrow or, with score, yesterday.
func (r Request) period(name string) (from, to time.Time, err error) {
	zone, err := schedule.LoadZone(name)
	if err != nil {
		return from, to, check.Invalidf("timezone %v", err)
	}
	now := time.Now().In(zone)
	days := 1
	if r.Score {
		days = -1
	}
	from = time.Date(now.Year(), now.Month(), now.Day()+days, 0, 0, 0, 0, zone)
	if !r.From.IsZero() {
		from = r.From.In(zone).Truncate(time.Minute)
	}
	to = from.AddDate(0, 0, 1)
	if !r.To.IsZero() {
		to = r.To.In(zone)
	}
	if r.Score && to.After(now) {
		to = now
	}
	if length := to.Sub(from); length < time.Minute || length > maxSpan {
		return from, to, check.Invalidf("to %s: expected a time after from (%s) and at most %d days later",
			to.Format(time.RFC3339), from.Format(time.RFC3339), maxSpan/(24*time.Hour))
	}
	return from, to, nil
}
