package httpapi_test

import (
	"reflect"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi"
)

// YAML is detected by its media type or its content.
func TestYAMLBodies(t *testing.T) {
	w := newWorld(t)
	const one = "# mine\nname: backup\nschedule: \"30 2 * * *\"\nexecutor: shell\nexecutor_config:\n  command: date\n"
	w.a.ask("POST", "/v1/jobs", one).want(201, `"schedule":"30 2 * * *"`)
	w.a.ask(
		"PUT",
		"/v1/jobs/backup",
		strings.Replace(one, "name: backup\n", "owner: anna\n", 1),
		"Content-Type: application/yaml",
		`If-Match: "1"`,
	).want(201, `"owner":"anna"`)
	definition := w.a.ask("GET", "/v1/jobs/backup/definition", "")
	w.a.ask("POST", "/v1/jobs:plan", definition.body).want(200, `"action":"none"`)
	w.a.ask("POST", "/v1/jobs:plan", "[\n"+jobJSON("backup", "date")+"]", "Content-Type: application/json").
		want(200, `"action":"update"`)
	w.a.ask("POST", "/v1/jobs:plan", jobJSON("backup", "date")).want(200, `"name":"backup","action":"update"`) // alone
	w.a.ask(
		"POST",
		"/v1/jobs:apply",
		"x-all: &all {executor: shell, executor_config: {command: date}, schedule: \"@daily\"}\nscope: team\nprune_scope: true\njobs:\n- {<<: *all, name: a}\n- {<<: *all, name: b}\n",
	).want(200, `"applied":true`)
	w.a.ask(
		"POST",
		"/v1/jobs:apply",
		"scope: team\nprune_scope: true\njobs:\n- {name: a, executor: shell, executor_config: {command: date}, schedule: \"@daily\"}\n",
	).want(200, `"name":"b","action":"delete"`)

	w.a.ask("POST", "/v1/jobs", one+"---\n"+one).want(400, "line 9, column 1: a second job")
	w.a.ask("POST", "/v1/jobs", "# nothing\n").want(400, "Unable to parse payload: line 1, column 1: expected a job")
	w.a.ask("POST", "/v1/jobs:apply?prune", "# nothing\n").want(400, "only comments")
	w.a.ask("POST", "/v1/jobs:plan", one, "Content-Type: application/json").want(400, "invalid character '#'")
	small := newWorld(t, func(o *httpapi.Options) { o.MaxBody = 1000 })
	small.a.ask("POST", "/v1/jobs:plan", one+"#"+strings.Repeat("x", 1000-len(one)-1)).want(200, "")
	small.a.ask("POST", "/v1/jobs:plan", one+"#"+strings.Repeat("x", 1000-len(one))).
		want(400, "1001 bytes of YAML: expected at most 1000")
}

func TestAPlanSaysWhatAnUpdateChanges(t *testing.T) {
	w := newWorld(t)
	w.a.ask("POST", "/v1/jobs", jobJSON("backup", "env PASSWORD=x1y2z3 true")).want(201, "")
	plan := as[api.Plan](
		w.a.ask("POST", "/v1/jobs:plan?next=3", "name: backup\nschedule: \"30 2 * * *\"\nretries: 2\nexecutor: shell\nexecutor_config: {command: env PASSWORD=z3y2x1 true}\n").want(200, ""),
	)
	got := plan.Changes[0]
	hidden := map[string]any{"command": "env PASSWORD=[redacted] true"}
	want := []api.FieldChange{
		{Field: "schedule", Before: "@manually", After: "30 2 * * *"}, {Field: "retries", Before: 0., After: 2.},
		{Field: "executor_config", Before: hidden, After: hidden},
	}
	if !reflect.DeepEqual(got.Changes, want) || got.Version != 1 ||
		got.ScheduleText != "at 02:30, UTC" || len(got.Next) != 3 {
		t.Errorf("%+v\nwant %+v", got, want)
	}
}

func TestOnlyDisabledFalseEnablesAJobInAList(t *testing.T) {
	w := newWorld(t)
	w.a.ask("POST", "/v1/jobs", jobJSON("backup", "true")).want(201, "")
	w.a.ask("POST", "/v1/jobs/backup/disable", "").want(200, "")
	w.a.ask("POST", "/v1/jobs:plan", jobJSON("backup", "true")).want(200, `"action":"none","warnings":["disabled: is left out`)
	w.a.ask("POST", "/v1/jobs:plan", jobJSON("backup", "true", `"disabled":false`)).want(200, `"fields":["disabled"]`)
	w.a.ask("POST", "/v1/jobs:plan", jobJSON("backup", "true", `"disabled":true`)).want(200, `"action":"none"`)
	w.a.ask("POST", "/v1/jobs", jobJSON("backup", "true")).want(201, `"disabled":false`) // as in Dkron
}

// Problem responses list all errors with their positions; plain text stays as in Dkron.
func TestAllErrorsAreReportedTogether(t *testing.T) {
	w := newWorld(t)
	list := "- name: a\n  schedule: 0 99 * * *\n  executor: shel\n  retries: 5000\n- name: b\n  executor: shell\n  executor_config: {command: x}\n  needs: [{job: none}]\n- name: b\n  schedule: \"@daily\"\n  executor: shell\n  executor_config: {command: x}\n"
	mistakes := func(r reply) []api.Mistake {
		t.Helper()
		all := as[api.Problem](r).Errors
		for i := range all {
			if all[i].Message == "" {
				t.Errorf("an error without a message: %s", r.body)
			}
			all[i].Message = ""
		}
		return all
	}
	for _, c := range []struct {
		path, body string
		want       []api.Mistake
	}{
		{
			"/v1/jobs:plan",
			list,
			[]api.Mistake{
				{Job: "a", Field: "schedule", Line: 2, Column: 15},
				{Job: "a", Field: "retries", Line: 4, Column: 12},
				{Job: "a", Field: "executor", Line: 3, Column: 13},
				{Job: "b", Line: 9, Column: 3},
			},
		},
		{
			"/v1/jobs:apply",
			list[strings.Index(list, "- name: b"):strings.LastIndex(list, "- name")],
			[]api.Mistake{{Job: "b", Field: "needs", Line: 4, Column: 10}},
		},
		{
			"/v1/jobs:plan",
			"- {name: a, retries: many}\n- {name: b, disabled: maybe, timeout: x}\n",
			[]api.Mistake{
				{Job: "a", Field: "retries", Line: 1, Column: 22},
				{Job: "b", Field: "disabled", Line: 2, Column: 23},
				{Job: "b", Field: "timeout", Line: 2, Column: 39},
			},
		},
		{
			"/v1/jobs",
			"name: a\nschedule: \"x\"\nexecutor: shell\nhistory: -1\n",
			[]api.Mistake{
				{Job: "a", Field: "schedule", Line: 2, Column: 11},
				{Job: "a", Field: "history", Line: 4, Column: 10},
				{Job: "a", Field: "executor_config", Line: 1, Column: 1},
			},
		},
		{"/v1/jobs", "name: a\nschedule: \"x\n", []api.Mistake{{Line: 2, Column: 11}}},
		{
			"/v1/jobs",
			`{"name":"a","retries":"x","timeout":5}`,
			[]api.Mistake{
				{Job: "a", Field: "retries", Line: 1, Column: 23},
				{Job: "a", Field: "timeout", Line: 1, Column: 37},
			},
		},
	} {
		if got := mistakes(w.a.ask("POST", c.path, c.body, problems).want(400, "")); !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s\n%+v\nwant %+v", c.body, got, c.want)
		}
		if got := w.a.ask("POST", c.path, c.body).want(400, ""); strings.Contains(got.body, `"message"`) {
			t.Errorf("a plain-text client gets %s", got.body)
		}
	}
	w.a.ask("POST", "/v1/jobs:plan", "["+jobJSON("a", "true")+`,{"name":"b","retries":"x","timeout":5}]`).
		want(
			400,
			"Unable to parse payload: line 1, column 116: [1].retries: found a JSON string: expected a whole number",
		)
}

func TestOnlyApprovalFalseRemovesAnApproval(t *testing.T) {
	w := newWorld(t)
	const job = "name: pay\nschedule: '@manually'\ncommand: date\n"
	w.a.ask("POST", "/v1/jobs", job+"approval: true\n").want(201, "")
	w.a.ask("POST", "/v1/jobs/pay/run", "").want(200, "")
	w.b.ask("PUT", "/v1/jobs/pay", job+"owner: ann\n").want(201, `"approval":{}`)
	w.a.ask("POST", "/v1/jobs:apply", job).want(200, "approval: is left out, so it stays")
	w.a.ask("GET", "/v1/executions", "").want(200, `"approval":{"state":"waiting"`)

	w.a.ask("POST", "/v1/jobs:plan", job+"approval: false\n").want(200, "approval: is removed")
	warning := w.a.ask("POST", "/v1/jobs", job+"approval: false\n").want(201, "").header.Get("Warning")
	if !strings.Contains(warning, "approval: is removed") {
		t.Errorf("warning %q", warning)
	}
}
