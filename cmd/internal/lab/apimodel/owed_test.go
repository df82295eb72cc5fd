package apimodel

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"time"

	"pgregory.net/rapid"
)

// work is what an execution is for.
type work struct {
	date  string
	value string // of the parameter, if it was given and is not the default
}

// undone is owed work that has failed or was dropped.
type undone struct {
	x      *modelExecution
	failed bool
}

// steps gives the runs among plainSteps dates and values, and adds dismissals.
var steps = rapid.Custom(func(t *rapid.T) (all []step) {
	for _, s := range plainSteps.Draw(t, "steps") {
		if s.Do == "run" {
			s.Date = rapid.SampledFrom([]string{"", "", "", "2020-01-01", "2020-01-02"}).Draw(t, "date")
			s.Nth = rapid.IntRange(0, 3).Draw(t, "value")
		}
		all = append(all, s)
		if s.Do == "end" && rapid.IntRange(0, 2).Draw(t, "dismiss") == 2 {
			all = append(all, step{Do: "dismiss", Name: s.Name, Yes: s.Yes})
		}
	}
	return all
})

func (d definition) forPreviousDate() bool { return d.Calendar || d.WaitFor != nil }

// today returns the date that a run of a job is for, unless it is given one.
func (m *model) today(j *modelJob) string {
	now := m.start.Add(m.now).UTC()
	if j.def.forPreviousDate() {
		now = now.AddDate(0, 0, -1)
	}
	return now.Format(time.DateOnly)
}

// isDated reports whether a job, or one that runs after it, has for_date or a waiter.
func (m *model) isDated(name string) bool {
	for _, other := range m.jobs {
		if slices.ContainsFunc(other.def.WaitFor, func(n need) bool { return n.Job == name }) {
			return true
		}
	}
	j := m.jobs[name]
	return j != nil && (j.def.forPreviousDate() || slices.ContainsFunc(m.dependents(name), m.isDated))
}

// newTree returns the tree for a run that follows no other.
func newTree(w work) *tree {
	return &tree{work: w, decided: map[*modelJob]bool{}}
}

// keepsTurn reports whether an execution waits for the other work of its job, whatever the overlap policy.
func (x *modelExecution) keepsTurn() bool { return x.owed && x.cause == "chain" }

func (x *modelExecution) sameWork(y *modelExecution) bool { return x.tree.work == y.tree.work }

// rivals returns those of some executions that may be dropped for one, or it for them.
func (x *modelExecution) rivals(all []*modelExecution) []*modelExecution {
	return slices.DeleteFunc(slices.Clone(all), func(y *modelExecution) bool {
		return !x.sameWork(y) && (x.keepsTurn() || y.keepsTurn())
	})
}

// drop ends an execution early, whose work nobody has let go.
func (m *model) drop(x *modelExecution, outcome string) {
	j, w := x.job, x.tree.work
	spare := w.value == "" && !x.tree.ownDate && w.date <= j.done && j.ends[w.date] == "succeeded"
	if x.owed && !spare && !j.undone[w].failed {
		j.undone[w] = undone{x: x}
	}
	m.end(x, outcome)
}

// trackWork notes what an execution that has ended has done, or has failed at.
func (j *modelJob) trackWork(x *modelExecution) {
	w := x.tree.work
	if x.state != "skipped" {
		j.ends[w.date] = x.state
	}
	if x.state == "succeeded" && w.value == "" {
		j.done = max(j.done, w.date)
	}
	if x.state == "succeeded" {
		delete(j.undone, w)
		delete(j.gaps, w)
	} else if x.state == "failed" && x.owed {
		j.undone[w] = undone{x: x, failed: true}
	}
}

func (x *modelExecution) isUndone() bool { return x.job.undone[x.tree.work].x == x }

// runByHand runs a job, for the date of the step. Nth is the value of its parameter, of which 1 is the default.
func (r *run) runByHand(j *modelJob, s step) error {
	path, body := "/v1/jobs/"+s.Name+"/run", ""
	if j == nil {
		_, err := r.write("POST", path, "", 404)
		return err
	}
	w := work{date: cmp.Or(s.Date, r.model.today(j))}
	if j.def.Param && s.Nth > 0 {
		body = text(map[string]int{"n": s.Nth})
	}
	if j.def.Param && s.Nth > 1 {
		w.value = strconv.Itoa(s.Nth)
	}
	t := newTree(w)
	t.given = body != ""
	if s.Date != "" {
		path += "?date=" + s.Date
		t.ownDate = true
	}
	x := r.model.run(j, "manual", t, t.ownDate || w.value != "")
	answer, err := r.write("POST", path, body, 200)
	if err == nil {
		r.ids[x], err = strconv.ParseUint(answer.Header().Get("X-Orrery-Execution"), 10, 64)
	}
	return err
}

// dismiss lets the oldest owed work of a job go, or with Yes all its work. It does nothing if none is undone.
func (r *run) dismiss(j *modelJob, s step) error {
	if j == nil || len(j.undone) == 0 {
		return nil
	}
	body := "{}"
	if s.Yes {
		clear(j.undone)
		clear(j.gaps)
	} else {
		oldest := j.runs[slices.IndexFunc(j.runs, (*modelExecution).isUndone)]
		delete(j.undone, oldest.tree.work)
		body = text(map[string]string{"execution": strconv.FormatUint(r.ids[oldest], 10)})
	}
	_, err := r.write("POST", "/v1/jobs/"+s.Name+"/dismiss", body, 200)
	return err
}

// checkAttention requires that attention names the owed work that a job has left undone, and no other.
func (r *run) checkAttention(j *modelJob) error {
	var entries []struct {
		Job, Kind, Execution, Date string
		Owed                       bool
	}
	if err := r.read("/v1/attention?job="+j.name, &entries); err != nil {
		return err
	}
	var got, want []string
	open := slices.Concat(j.open("running"), j.unstarted())
	for w, u := range j.undone {
		if u.failed {
			want = append(want, fmt.Sprintf("%d failed for %s", r.ids[u.x], w.date))
		} else if !slices.ContainsFunc(open, u.x.sameWork) {
			want = append(want, fmt.Sprintf("%d missed for %s", r.ids[u.x], w.date))
		}
	}
	for _, e := range entries {
		line := e.Execution + " " + e.Kind + " for " + e.Date
		ofGap := e.Kind == "missed" && j.gaps[work{date: e.Date}] && !slices.Contains(want, line)
		if e.Job == j.name && e.Owed && !ofGap && (e.Kind == "failed" || e.Kind == "missed") {
			got = append(got, line)
		}
	}
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		return fmt.Errorf("attention names as the owed work of %s %q, want %q; it has %+v", j.name, got, want, entries)
	}
	return nil
}
