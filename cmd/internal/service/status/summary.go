package status

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/attention"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// maxOverviewItems is like maxItems, for an overview.
const maxOverviewItems = 20

// maxOfOneJob is how many entries of one kind a summary has for a job, so that it does not push out the others.
const maxOfOneJob = 3

// addAttention returns the check that adds the first jobs of each kind that need attention; for an overview, more of
// them, with their latest runs.
func (r *Reporter) addAttention(forOverview bool) inspection {
	return func(c *gateway.Client, s *api.Status) (err error) {
		var f focus
		if forOverview {
			f.plainLimit = maxOverviewItems
		}
		v, err := r.survey(c, f)
		if err != nil {
			return err
		}
		limit, runs := maxItems, map[uint64]*orrerypb.JobRuns{}
		if forOverview {
			limit = maxOverviewItems
		} else {
			v.sortBy((*concern).GetAtNs)
		}
		listed := v.firstOfEachKind(limit)
		if forOverview {
			if runs, err = c.Runs(viewsOf(listed), gateway.RecentRuns); err != nil {
				return err
			}
		}
		for _, k := range listed {
			a := v.describe(k, true)
			if forOverview {
				a.Recent = api.FromRuns(runs[k.Uid].GetRuns())
			}
			addToLists(s, k, a)
			if k.acknowledged != nil {
				s.Acknowledged = append(s.Acknowledged, a)
			} else {
				s.Attention = append(s.Attention, a)
			}
		}
		slices.SortStableFunc(s.Stuck, func(a, b api.StuckRun) int { return a.Since.Compare(b.Since) })
		v.addTotals(s)
		v.addProblems(s)
		return nil
	}
}

// firstOfEachKind returns the concerns of at most limit jobs for each kind, and of as many acknowledged ones. Each cause
// has room for twice as many jobs of any kind, until five causes are full. Of one job and kind it returns the first
// few, and the first of these counts the others.
func (s *survey) firstOfEachKind(limit int) (listed []*concern) {
	type group struct {
		kindOrCause  string
		acknowledged bool
	}
	jobs, shown := map[group]int{}, map[series][]*concern{}
	leftBelow := 5 * 2 * limit
	for _, k := range s.concerns {
		key, in := seriesOf(k), group{cmp.Or(k.under, k.Kind), k.acknowledged != nil}
		isFull := jobs[in] == limit
		if k.under != "" {
			isFull = jobs[in] == 2*limit || leftBelow == 0
		}
		switch own := shown[key]; {
		case k.folded, len(own) == 0 && isFull:
			continue
		case len(own) == maxOfOneJob:
			own[0].More += 1 + k.More
			continue
		case len(own) == 0:
			jobs[in]++
			if k.under != "" {
				leftBelow--
			}
		}
		shown[key] = append(shown[key], k)
		listed = append(listed, k)
	}
	return listed
}

// series identifies the concerns of which a summary has at most maxOfOneJob entries.
type series struct {
	job, kind, under string
	acknowledged     bool
}

func seriesOf(k *concern) series { return series{k.Job, k.Kind, k.under, k.acknowledged != nil} }

func viewsOf(concerns []*concern) (views []*orrerypb.JobView) {
	for _, k := range concerns {
		views = append(views, &orrerypb.JobView{State: &orrerypb.JobState{Uid: k.Uid}})
	}
	return views
}

// isFailing reports whether a concern is about a failed run, and not only about earlier bookings.
func (k *concern) isFailing() bool {
	return (k.Kind == attention.Failed && (k.Streak != nil || k.Bookings == 0)) ||
		(k.Kind == attention.Paused && k.Streak != nil)
}

// addToLists adds a concern to the list that a status has for its kind, acknowledged or not.
func addToLists(s *api.Status, k *concern, a api.Attention) {
	switch {
	case k.isFailing() && slices.ContainsFunc(s.FailedJobs, func(f api.FailedJob) bool { return f.Job == a.Job }):
	case k.isFailing():
		failed := api.FailedJob{
			Job:       a.Job,
			Execution: a.Execution,
			At:        a.At,
			Owner:     a.Owner,
			Scope:     a.Scope,
			LastLine:  a.LastLine,
			Recent:    a.Recent,
		}
		if a.Execution != "" {
			failed.Why = a.Cause
		}
		if a.Recent != nil {
			failed.Failing = a.Failing
		}
		s.FailedJobs = append(s.FailedJobs, failed)
	case k.open:
		s.Stuck = append(s.Stuck, api.StuckRun{Job: a.Job, Execution: a.Execution, Since: a.Since, Why: a.Cause})
	case k.noMember:
		s.Unplaced = append(s.Unplaced, api.UnplacedJob{Job: a.Job, Why: a.Cause})
	}
}

// addTotals counts the jobs, and the entries that they would have in a summary without limits.
func (s *survey) addTotals(to *api.Status) {
	open, acknowledged := map[string]bool{}, map[string]bool{}
	failing := map[string]bool{}
	to.AttentionKinds = map[string]int{}
	entries := map[series]int{}
	for _, k := range s.concerns {
		if k.acknowledged == nil && !k.folded && k.under == "" && entries[seriesOf(k)] < maxOfOneJob {
			entries[seriesOf(k)]++
			to.AllEntries++
		}
		switch {
		case k.acknowledged != nil:
			acknowledged[k.Job] = true
		case !open[k.Job]:
			open[k.Job] = true
			to.AttentionKinds[k.Kind]++
		}
		if k.isFailing() {
			failing[k.Job] = true
		} else if k.noMember {
			to.AllUnplaced++
		}
	}
	if s.plain > 0 {
		to.AttentionKinds[attention.Failed] += s.plain
	}
	to.AllEntries += s.plain
	to.AllFailed = len(failing) + s.plain
	to.AllAttention = len(open) + s.plain
	to.AllAcknowledged = len(acknowledged)
}

// addProblems adds a sentence for the first jobs of each kind, and one with the number of the others. The jobs that
// have a cause go below its finding, which is added if the status lacks it.
func (s *survey) addProblems(to *api.Status) {
	s.addCauses(to)
	all := map[attention.Kind]map[string]bool{}
	for _, k := range s.concerns {
		if all[k.Kind] == nil {
			all[k.Kind] = map[string]bool{}
		}
		if k.acknowledged == nil && !k.folded && k.under == "" {
			all[k.Kind][k.Job] = true
		}
	}
	for _, kind := range attention.Kinds {
		said := map[string]bool{}
		for _, a := range to.Attention {
			if a.Kind == kind && a.Under == "" && (said[a.Job] || len(said) < maxItems) {
				said[a.Job] = true
				to.AttentionProblem(api.KindJob, "%s", s.sentence(a))
			}
		}
		more := len(all[kind]) - len(said)
		if kind == attention.Failed {
			more += s.plain
		}
		if more > 0 {
			to.AttentionProblem(api.KindJob, "%d %s: see orrery job list --status attention", more, wordings[kind].more)
		}
	}
	if s.cut {
		uncountedJobs.report(to, subject{}, "more than %d jobs need attention; the others are neither listed nor counted",
			to.AllAttention)
	}
}

// sentence returns an entry in one line. The top of released command lines recognizes those about failures, due times
// without members and waits by their beginnings.
func (s *survey) sentence(a api.Attention) string {
	text := "job " + a.Job + " " + wordings[a.Kind].problem
	switch {
	case a.Kind == attention.Failed, a.Kind == attention.Missed:
		text += " " + api.Ago(a.At, s.now) + " ago"
	case a.Cure.Action == api.CureEnable:
		text = "job " + a.Job + " is disabled"
	case a.Kind == attention.Unplaced && a.Execution == "" && a.At.Equal(s.now):
		text = "job " + a.Job + " cannot run at its next due time"
	case a.Kind == attention.Waiting, a.Kind == attention.Unplaced && a.At.Equal(s.now):
		text = fmt.Sprintf("execution %s of %s has waited for %s", a.Execution, a.Job, api.Ago(a.Since, s.now))
	}
	text += ": " + a.Cause
	if len(a.Stranded) > 0 {
		text += "; also stranded: " + strings.Join(a.Stranded, ", ")
	}
	if a.More > 0 {
		text += fmt.Sprintf("; orrery job attention %s lists %d more", a.Job, a.More)
	}
	if a.Cure.Advice == "" {
		return text + "; run " + a.Cure.Command
	}
	return text + "; " + a.Cure.String()
}

// MeasureAttention reports, on the leader, how many jobs need attention, and the first limit of them by name.
func (r *Reporter) MeasureAttention(
	c *gateway.Client, limit int, set func(name, help string, counter bool, value float64, labels ...string),
) {
	if r.member.Leader() != r.self {
		return
	}
	s, err := r.survey(c, focus{})
	if err != nil {
		return
	}
	var totals api.Status
	s.addTotals(&totals)
	for _, kind := range attention.Kinds {
		set(
			"orrery_jobs_needing_attention",
			"Jobs that need attention, by their most urgent reason; only on the leader.",
			false,
			float64(totals.AttentionKinds[kind]),
			"kind",
			kind,
		)
	}
	isKnown := func(k *concern) bool { return k.acknowledged != nil }
	open := slices.DeleteFunc(slices.Clone(s.concerns), isKnown)
	seen := map[[2]string]bool{} // a job can have several of one kind, and then an open one counts
	for _, k := range slices.Concat(open, s.concerns) {
		if seen[[2]string{k.Job, k.Kind}] || len(seen) == limit {
			continue
		}
		seen[[2]string{k.Job, k.Kind}] = true
		value := 1.0
		if k.acknowledged != nil {
			value = 0
		}
		cure := cureOf(k)
		set("orrery_job_attention",
			"1 for each reason why a job needs attention, 0 once that is acknowledged; only on the leader.",
			false, value,
			"job_name", k.Job, "kind", k.Kind, "cure", cure.Action, "cure_job", cure.Job)
	}
}
