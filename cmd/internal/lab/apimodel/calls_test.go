package apimodel

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"mime/multipart"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"time"

	"pgregory.net/rapid"
)

// step is one action of a client, an operator or a process.
type step struct {
	Do   string
	Name string
	Date string // of a run; "": today
	Def  definition
	List map[string]definition // of apply and restore
	Yes  bool                  // prune; force; the process succeeds

	// An execution, counted from the latest open one; a variant of a calendar or pause, 0 for none.
	Nth int
}

// names are few, so that steps often hit the same job.
var names = []string{"a", "b", "c", "d"}

var definitions = rapid.Custom(func(t *rapid.T) definition {
	def := definition{
		Command: rapid.SampledFrom([]string{"true", "false", "hang", "hang"}).Draw(t, "command"),
		Overlap: rapid.SampledFrom([]string{"allow", "skip", "queue", "replace"}).Draw(t, "overlap"),
		History: rapid.SampledFrom([]int{defaultHistory, 1, 2}).Draw(t, "history"),
		Secret:  rapid.SampledFrom([]string{"", "", "", "s"}).Draw(t, "secret"),
	}
	parents := rapid.SampledFrom([]int{0, 0, 0, 0, 1, 1, 2}).Draw(t, "number of parents")
	for _, parent := range rapid.SliceOfNDistinct(
		rapid.SampledFrom(names), parents, parents, rapid.ID,
	).Draw(t, "parents") {
		def.Needs = append(def.Needs, need{
			parent, rapid.SampledFrom([]string{"success", "failure", "always"}).Draw(t, "on"),
		})
	}
	def.Any = len(def.Needs) > 1 && rapid.Bool().Draw(t, "any")
	def.Ephemeral = rapid.IntRange(0, 3).Draw(t, "ephemeral") == 3
	if len(def.Needs) == 0 && !def.Ephemeral && rapid.IntRange(0, 2).Draw(t, "due") == 2 {
		def.Every = 10 * time.Minute
		def.Overlap = "allow"
	}
	if len(def.Needs) == 0 && !def.Ephemeral && def.Every == 0 {
		def.Calendar = rapid.IntRange(0, 3).Draw(t, "calendar") == 3
		if rapid.IntRange(0, 3).Draw(t, "waits") == 3 {
			def.WaitFor = []need{{rapid.SampledFrom(names).Draw(t, "awaited"), "success"}}
		}
	}
	def.Param = !def.Ephemeral && rapid.Bool().Draw(t, "param")
	def.Disabled = rapid.IntRange(0, 7).Draw(t, "disabled") == 7
	return def
})

var plainSteps = rapid.SliceOfN(rapid.Custom(func(t *rapid.T) step {
	s := step{
		Do: rapid.SampledFrom([]string{
			"", "put", "put", "put", "run", "run", "run", "run", "delete",
			"cancel", "end", "end", "end", "end", "apply", "apply",
			"enable", "disable", "toggle", "clear", "again", "restart", "pause", "unpause", "set secret",
			"remove secret", "wait", "wait", "restore", "pause schedule", "resume schedule",
			"put calendar", "delete calendar", "put pause", "delete pause", "put resource",
			"delete resource", "book", "cancel booking", "run with a wrong value",
		}).Draw(t, "do"),
		Name: rapid.SampledFrom(names).Draw(t, "name"),
	}
	switch s.Do {
	case "put", "restore":
		s.Def = definitions.Draw(t, "job")
	case "apply":
		s.List = rapid.MapOfN(rapid.SampledFrom(names), definitions, 1, 3).Draw(t, "list")
		s.Yes = rapid.Bool().Draw(t, "prune")
		s.Nth = rapid.IntRange(0, 2).Draw(t, "calendar")
	case "put calendar", "put pause", "put resource", "book", "cancel booking":
		s.Nth = rapid.IntRange(1, 2).Draw(t, "variant")
	case "end", "remove secret":
		s.Yes = rapid.Bool().Draw(t, "yes")
		s.Nth = rapid.IntRange(0, 2).Draw(t, "nth")
	case "cancel", "again":
		s.Nth = rapid.IntRange(0, 2).Draw(t, "nth")
	}
	return s
}), 30, 60)

// run pairs a world with a model, and lists the calls made so far.
type run struct {
	world *world
	model *model
	calls []string // in a form that can be typed again
	ids   map[*modelExecution]uint64
	made  []written
	count int
	heard func(request string, status int, header map[string][]string, body string) // nil: nobody listens
}

// written is a write with its answer, to be repeated.
type written struct {
	method, path, body, key string
	status                  int
	version, execution      string
	noCalendar              bool // it was rejected, and is checked again against the calendars
	at                      time.Duration
}

func newRun(knobs ...string) *run {
	r := &run{world: newWorld(knobs...), model: newModel(), ids: map[*modelExecution]uint64{}}
	r.model.start = r.world.start
	r.model.now = r.world.now
	return r
}

// pass lets time pass in the world and in the model.
func (r *run) pass(d time.Duration) {
	r.world.pass(d)
	r.model.pass(r.world.now)
}

// write makes a write and checks the status of its answer.
func (r *run) write(method, path, body string, want int) (*httptest.ResponseRecorder, error) {
	key := strconv.Itoa(len(r.made))
	answer := r.ask(method, path, body, key)
	r.made = append(r.made, written{
		method,
		path,
		body,
		key,
		answer.Code,
		answer.Header().Get("X-Orrery-Version"),
		answer.Header().Get("X-Orrery-Execution"),
		strings.Contains(body, `"days"`) &&
			(answer.Code/100 == 4 || strings.Contains(answer.Body.String(), "fail create")),
		r.world.now,
	})
	r.pass(time.Second)
	if answer.Code != want {
		return answer, fmt.Errorf("answered %d %s, want %d", answer.Code, strings.TrimSpace(answer.Body.String()), want)
	}
	return answer, nil
}

func (r *run) ask(method, path, body, key string) *httptest.ResponseRecorder {
	headers := map[string]string{}
	line := "curl -X " + method + " '$B" + path + "'"
	if key != "" {
		headers["Idempotency-Key"] = key
	}
	if path == "/v1/restore" {
		headers["Content-Type"] = "multipart/form-data; boundary=x"
		line += " -H 'Content-Type: multipart/form-data; boundary=x'"
	}
	if key != "" {
		line += " -H 'Idempotency-Key: " + key + "'"
	}
	if body != "" {
		line += " -d '" + body + "'"
	}
	if method != "GET" {
		r.calls = append(r.calls, line)
	}
	r.count++
	answer := r.world.ask(method, path, body, headers)
	if r.heard != nil {
		r.heard(line, answer.Code, answer.Header(), answer.Body.String())
	}
	return answer
}

func status(done bool, yes, no int) int {
	if done {
		return yes
	}
	return no
}

// body is the definition as JSON.
func (d definition) body(name string) map[string]any {
	job := map[string]any{
		"name":            name,
		"schedule":        "@manually",
		"executor":        "shell",
		"executor_config": map[string]any{"command": d.Command},
		"overlap":         d.Overlap,
		"history":         d.History,
		"ephemeral":       d.Ephemeral,
		"disabled":        d.Disabled,
	}
	if d.History == defaultHistory {
		delete(job, "history")
	}
	if d.Secret != "" {
		job["executor_config"].(map[string]any)["env"] = "X=secret://" + d.Secret
	}
	if d.Every > 0 {
		job["schedule"] = "@every " + d.Every.String()
	}
	if d.forPreviousDate() {
		job["schedule"] = "0 0 0 1 6 * 2150"
		job["for_date"] = "previous"
		job["finish_by"] = "07:00"
	}
	if d.Param {
		job["params"] = map[string]any{"n": map[string]any{"type": "number", "default": 1}}
	}
	if d.Uses {
		job["uses"] = map[string]int{"db": 1}
	}
	if d.Calendar {
		job["days"] = map[string]any{"except": "holidays", "instead": "next"}
	}
	for _, n := range d.WaitFor {
		job["wait_for"] = []any{map[string]string{"job": n.Job}}
	}
	if len(d.Needs) > 0 {
		var needs []any
		for _, n := range d.Needs {
			needs = append(needs, map[string]string{"job": n.Job, "on": n.On})
		}
		delete(job, "schedule")
		job["needs"] = needs
		if d.Any {
			job["join"] = "any"
		}
	}
	return job
}

// calendarBody is a variant of the calendar as JSON.
func calendarBody(variant int) map[string]any {
	return map[string]any{"calendar": "holidays", "dates": []string{fmt.Sprintf("12-2%d", variant)}}
}

func text(v any) string {
	text, err := json.Marshal(v)
	if err != nil {
		panic(err)
	}
	return string(text)
}

// do runs a step in the world and in the model, and compares the answers.
func (r *run) do(s step) error {
	m, path := r.model, "/v1/jobs/"+s.Name
	m.begun = map[*modelJob]bool{}
	j := m.jobs[s.Name]
	switch s.Do {
	case "":
		return nil // a step that shrinking removed
	case "put":
		defs, want := m.defs(), 0
		// It ends at once, so none holds a resource that is deleted.
		s.Def.Uses = m.named[resourcePath] > 0 && s.Def.Command == "true"
		switch {
		case slices.ContainsFunc(s.Def.edges(), func(n need) bool { return n.Job == s.Name }), m.lacksCalendar(s.Def):
			want = 400
		case m.paused:
			want = 503
		case missing(defs, s.Def):
			want = 404
		default:
			want = status(m.put(s.Name, s.Def), 201, 400)
		}
		_, err := r.write("PUT", path, text(s.Def.body(s.Name)), want)
		return err
	case "delete":
		done := j != nil && !m.isNeeded(s.Name)
		if done {
			m.remove(s.Name)
			m.sweep()
		}
		_, err := r.write("DELETE", path, "", status(done, 200, 404))
		return err
	case "run":
		return r.runByHand(j, s)
	case "dismiss":
		return r.dismiss(j, s)
	case "enable", "disable", "toggle":
		if j != nil {
			if to := s.Do == "disable" || (s.Do == "toggle" && !j.def.Disabled); to != j.def.Disabled {
				def := j.def
				def.Disabled = to
				m.write(s.Name, def)
			}
		}
		_, err := r.write("POST", path+"/"+s.Do, "", status(j != nil, 200, 404))
		return err
	case "clear":
		if j != nil {
			j.clear()
		}
		_, err := r.write("DELETE", path+"/executions", "", status(j != nil, 200, 404))
		return err
	case "cancel", "end":
		return r.finish(s)
	case "apply":
		return r.apply(s)
	case "again":
		return r.again(s.Nth)
	case "restart":
		r.calls = append(r.calls, "restart the agent")
		err := r.world.restart()
		m.pass(r.world.now)
		return err
	case "wait":
		r.calls = append(r.calls, "wait for 7 minutes")
		r.pass(7*time.Minute + 137*time.Millisecond) // so that no step coincides with a due time
		return nil
	case "restore":
		return r.restore(s)
	case "pause", "unpause":
		m.paused = s.Do == "pause"
		_, err := r.write("POST", "/v1/"+s.Do, "", 200)
		return err
	case "pause schedule":
		m.stopped = true
		m.reviewAll()
		_, err := r.write("POST", "/v1/schedule/pause", "", 200)
		return err
	case "resume schedule":
		for m.stopped && m.latest > 0 && m.now-m.latest <= 10*time.Second { // it would only be late, and not missed
			r.calls = append(r.calls, "wait for 15 seconds")
			r.pass(15 * time.Second)
		}
		m.stopped = false
		m.catchUp()
		_, err := r.write("POST", "/v1/schedule/resume", "", 200)
		return err
	case "put calendar", "put pause":
		path, body := calendarPath, text(calendarBody(s.Nth))
		if s.Do == "put pause" {
			path, body = pausePath(s.Name), text(map[string]any{"jobs": s.Name, "description": strconv.Itoa(s.Nth)})
		}
		m.putNamed(path, body)
		m.reviewAll()
		_, err := r.write("PUT", path, body, 200)
		return err
	case "delete calendar":
		return r.deleteNamed(calendarPath, len(m.users(calendarPath)) > 0)
	case "put resource":
		body := text(map[string]int{"capacity": 1000 * s.Nth})
		m.putNamed(resourcePath, body)
		_, err := r.write("PUT", resourcePath, body, 200)
		return err
	case "delete resource":
		return r.deleteNamed(resourcePath, len(m.users(resourcePath)) > 0)
	case "run with a wrong value":
		if j == nil || !j.def.Param {
			return nil
		}
		if answer := r.ask("POST", path+"/run", `{"n":"x"}`, ""); answer.Code != 400 {
			return fmt.Errorf("answered %d %s, want 400", answer.Code, answer.Body)
		}
		return nil
	case "book", "cancel booking":
		return r.book(j, s)
	case "delete pause":
		for m.latest > 0 && m.now-m.latest <= 10*time.Second { // as for the schedule
			r.calls = append(r.calls, "wait for 15 seconds")
			r.pass(15 * time.Second)
		}
		return r.deleteNamed(pausePath(s.Name), false)
	case "set secret":
		m.secrets["s"] = true
		_, err := r.write("PUT", "/v1/secrets/s", `{"value":"x","short":true}`, 200)
		return err
	case "remove secret":
		used := slices.ContainsFunc(m.names(), func(name string) bool { return m.jobs[name].def.Secret != "" })
		want := 200
		switch {
		case !m.secrets["s"]:
			want = 404
		case used && !s.Yes:
			want = 409
		}
		if want == 200 {
			delete(m.secrets, "s")
		}
		_, err := r.write("DELETE", "/v1/secrets/s"+map[bool]string{true: "?force"}[s.Yes], "", want)
		return err
	}
	panic("apimodel: " + s.Do)
}

// book books a run for the distant future, or cancels it. Nth is its key.
func (r *run) book(j *modelJob, s step) error {
	if j == nil || j.def.Ephemeral {
		return nil
	}
	key, path := strconv.Itoa(s.Nth), "/v1/jobs/"+s.Name+"/bookings"
	method := "POST"
	query := "?at=2150-01-01&key=" + key
	want := 200
	if s.Do == "book" {
		j.booked[key] = true
	} else {
		method = "DELETE"
		want = status(j.booked[key], 200, 404)
		query = "/" + key
		delete(j.booked, key)
	}
	_, err := r.write(method, path+query, "", want)
	return err
}

// deleteNamed deletes a calendar or pause. What a pause held then follows the job's misfire policy.
func (r *run) deleteNamed(path string, inUse bool) error {
	m := r.model
	want := status(m.named[path] > 0, status(inUse, 409, 200), 404)
	if want == 200 {
		delete(m.named, path)
		delete(m.texts, path)
		m.catchUp()
	}
	_, err := r.write("DELETE", path, "", want)
	return err
}

// restore uploads a file with one job.
func (r *run) restore(s step) error {
	m := r.model
	if j := m.jobs[s.Name]; j != nil && text(j.def) == text(s.Def) {
		return nil
	}
	want, wantText := 200, "success create "+s.Name
	if m.paused {
		want = 503
	} else if !m.put(s.Name, s.Def) {
		wantText = "fail create "
	}
	var form bytes.Buffer
	file := multipart.NewWriter(&form)
	_ = file.SetBoundary("x")
	part, _ := file.CreateFormFile("file", "jobs.json")
	_, _ = io.WriteString(part, text([]any{s.Def.body(s.Name)}))
	_ = file.Close()
	answer, err := r.write("POST", "/v1/restore", form.String(), want)
	if err == nil && want == 200 && !strings.Contains(answer.Body.String(), wantText) {
		err = fmt.Errorf("got %s, want %s", answer.Body, wantText)
	}
	return err
}

func missing(defs map[string]definition, def definition) bool {
	return slices.ContainsFunc(def.edges(), func(n need) bool { _, there := defs[n.Job]; return !there })
}

// finish cancels an open execution, or ends its process.
func (r *run) finish(s step) error {
	var open []*modelExecution
	for x := range r.ids {
		if x.state == "running" || (x.unstarted() && s.Do == "cancel") {
			open = append(open, x)
		}
	}
	slices.SortFunc(open, func(x, y *modelExecution) int { return y.id - x.id })
	if s.Nth >= len(open) {
		return nil
	}
	x := open[s.Nth]
	if s.Do == "end" {
		r.calls = append(r.calls, fmt.Sprintf("the process of execution %d ends, succeeded: %t", r.ids[x], s.Yes))
		r.model.end(x, map[bool]string{true: "succeeded", false: "failed"}[s.Yes])
		r.world.finish(r.ids[x], s.Yes)
		r.pass(time.Second)
		return nil
	}
	if x.state == "running" {
		r.model.drop(x, "cancelled")
	} else {
		r.model.end(x, "cancelled")
	}
	_, err := r.write("POST", fmt.Sprintf("/v1/jobs/%s/executions/%d/cancel", x.job.name, r.ids[x]), "", 200)
	return err
}

// apply plans and applies a list.
func (r *run) apply(s step) error {
	m := r.model
	defs, list := m.defs(), []any{}
	if s.Yes {
		defs = map[string]definition{}
	}
	var changes []string
	for _, name := range slices.Sorted(maps.Keys(s.List)) {
		def := s.List[name]
		defs[name] = def
		list = append(list, def.body(name))
		if j := m.jobs[name]; j == nil {
			changes = append(changes, "create "+name)
		} else if text(j.def) != text(def) {
			changes = append(changes, "update "+name)
		}
	}
	writes := len(changes) > 0
	for _, name := range m.names() {
		if _, stays := defs[name]; !stays {
			changes = append(changes, "delete "+name)
		}
	}
	want := status(
		fits(defs) && (s.Nth > 0 || !slices.ContainsFunc(slices.Collect(maps.Values(s.List)), m.lacksCalendar)),
		200,
		400,
	)
	calendar := calendarBody(s.Nth)
	if s.Nth > 0 {
		list = append(list, calendar) // after the jobs that use it
		if m.texts[calendarPath] != text(calendar) {
			changes = append(changes,
				map[bool]string{true: "create", false: "update"}[m.named[calendarPath] == 0]+" holidays")
		}
	}
	body := text(map[string]any{"jobs": list, "prune": s.Yes})
	plan := r.ask("POST", "/v1/jobs:plan", body, "")
	if plan.Code != want {
		return fmt.Errorf("the plan is answered %d %s, want %d", plan.Code, plan.Body, want)
	}
	if want == 200 && m.paused && writes {
		want = 503
	}
	if want == 200 {
		if s.Nth > 0 {
			m.putNamed(calendarPath, text(calendarBody(s.Nth)))
		}
		var written []*modelJob
		for _, name := range slices.Sorted(maps.Keys(s.List)) {
			if slices.Contains(changes, "create "+name) || slices.Contains(changes, "update "+name) {
				written = append(written, m.define(name, s.List[name]))
			}
		}
		for _, change := range changes {
			if name, goes := strings.CutPrefix(change, "delete "); goes && m.jobs[name] != nil {
				m.remove(name)
			}
		}
		m.sweep()
		for _, j := range written { // a list is written at once, before anything runs
			m.review(j)
		}
	}
	answer, err := r.write("POST", "/v1/jobs:apply", body, want)
	if err != nil || want != 200 {
		return err
	}
	for _, a := range []*httptest.ResponseRecorder{plan, answer} {
		if got := changesOf(a); !slices.Equal(got, slices.Sorted(slices.Values(changes))) {
			return fmt.Errorf("got the changes %q, want %q", got, changes)
		}
	}
	return nil
}

func changesOf(answer *httptest.ResponseRecorder) (all []string) {
	var plan struct {
		Changes []struct{ Name, Action string }
	}
	if err := json.Unmarshal(answer.Body.Bytes(), &plan); err != nil {
		panic(err)
	}
	for _, c := range plan.Changes {
		if c.Action != "none" {
			all = append(all, c.Action+" "+c.Name)
		}
	}
	slices.Sort(all)
	return all
}

// again repeats a write with its idempotency key: it gets the first answer and changes nothing.
func (r *run) again(nth int) error {
	if nth >= len(r.made) {
		return nil
	}
	w := r.made[len(r.made)-1-nth]
	if w.status == 503 || w.noCalendar || (w.status != 200 && strings.HasSuffix(w.path, ":apply")) {
		return nil // it had no effect, and may have one now
	}
	if r.world.now-w.at >= time.Hour {
		return nil // its key may be forgotten
	}
	answer := r.ask(w.method, w.path, w.body, w.key)
	r.pass(time.Second)
	if w.path == "/v1/restore" && r.model.paused && answer.Code == 503 {
		return nil // it may be sent again later
	}
	h := answer.Header()
	if answer.Code != w.status || h.Get("X-Orrery-Version") != w.version || h.Get("X-Orrery-Execution") != w.execution {
		return fmt.Errorf("repeated, it is answered %d %s, version %q, execution %q; the first time %d, %q, %q",
			answer.Code, strings.TrimSpace(answer.Body.String()), h.Get("X-Orrery-Version"),
			h.Get("X-Orrery-Execution"), w.status, w.version, w.execution)
	}
	return nil
}
