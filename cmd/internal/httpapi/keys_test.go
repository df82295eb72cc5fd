package httpapi_test

import (
	"strings"
	"testing"
)

func TestTheShownKeysPlanNoChange(t *testing.T) {
	w := newWorld(t)
	w.a.ask("PUT", "/v1/jobs/first", `{"schedule":"@manually","command":"true"}`).want(201, "")
	const ls = `"executor":"shell","executor_config":{"command":"ls"}`
	for name, c := range map[string]struct{ fields, want string }{
		"child":     {ls + `,"concurrency":"forbid"`, "needs:\n- job: first\ncommand: ls\nshell: auto\noverlap: skip\n"},
		"terraform": {ls + `,"concurrency":"","schedule":"@daily","compat":"dkron"`, "parent_job: first\n"},
		"noted":     {ls + `,"metadata":{"a":"b"},"retry":{"max":2,"node":"same"}`, "  member: same\nmetadata:\n"},
		"roll":      {ls + `,"each":4,"canary":[1],"parallel":2,"approval":{"within":"2h"}`, `within: "2h"`},
		"call":      {`"http":{"url":"http://127.0.0.1:1/"}`, "http:\n  url: "},
	} {
		w.a.ask("PUT", "/v1/jobs/"+name, `{"parent_job":"first",`+c.fields+`}`).want(201, "")
		shown := w.a.ask("GET", "/v1/jobs/"+name+"/definition?keys=orrery", "").want(200, c.want)
		w.a.ask("POST", "/v1/jobs:plan", shown.body).want(200, `"action":"none"`)
		w.a.ask("GET", "/v1/jobs/"+name+"/definition", "").want(200, "executor_config:")
	}
	w.a.ask("GET", "/v1/jobs/first/definition?keys=mine", "").want(400, "orrery or dkron")
}

func TestChangesNameTheKeysOfTheManual(t *testing.T) {
	w := newWorld(t)
	const job = "name: a\nschedule: '@manually'\ncommand: ls\n"
	const edited = job + "env: {PASSWORD: hunter3}\noverlap: skip"
	w.a.ask("PUT", "/v1/jobs/a", job+"env: {PASSWORD: hunter2}").want(201, "")
	plan := w.a.ask("POST", "/v1/jobs:plan", edited).want(200, `"key_changes":[{"field":"env"`)
	plan.want(200, `{"field":"overlap","before":null,"after":"skip"}]`)
	if strings.Contains(plan.body, "hunter") {
		t.Errorf("the plan shows a password: %s", plan.body)
	}
	w.a.ask("PUT", "/v1/jobs/a", edited)
	w.a.ask("GET", "/v1/jobs/a/versions", "").want(200, `"changed_keys":["env","overlap"]`)
}
