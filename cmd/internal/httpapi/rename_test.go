package httpapi_test

import (
	"strings"
	"testing"
)

func TestRenameKeepsWhatRefersToAJob(t *testing.T) {
	w := newTeams(t)
	const old = `{name: old, scope: shop, schedule: "0 3 1 1 *", command: say}`
	w.apply(`
- ` + old + `
- {name: after, scope: shop, needs: [{job: old}], params: {code: {from: old.exit_code}}, command: say}
- {name: waits, scope: shop, schedule: "0 4 1 1 *", wait_for: [{job: old}], command: say}
`)
	ci := bearer(w.token("ci", "shop", "admin").Token)
	id := w.run("old", "?wait=1m")
	w.a.ask("POST", "/v1/jobs/old/bookings?key=later&at=2100-01-01T00:00:00Z", "", ci).want(200, "")
	w.a.ask("POST", "/v1/jobs/old/skip", "", ci).want(200, "")

	w.a.ask("POST", "/v1/jobs/old/rename", "", ci).want(400, "to")
	w.a.ask("POST", "/v1/jobs/old/rename?to=a/b", "", ci).want(400, "not allowed")
	w.b.ask("POST", "/v1/jobs/old/rename?to=new", "", ci).want(200, `"name":"new"`).want(200, `"success_count":1`)

	w.b.ask("GET", "/v1/jobs/old", "", ci).want(404, "")
	w.b.ask("GET", "/v1/jobs/new/executions", "", ci).want(200, `"job_name":"new"`)
	w.b.ask("GET", "/v1/jobs/old/executions/"+id, "", ci).want(200, `"job_name":"new"`) // for those who wait for it
	w.b.ask("GET", "/v1/jobs/after/executions/"+id, "", ci).want(404, "")
	w.b.ask("GET", "/v1/jobs/new/bookings/later", "", ci).want(200, "")
	w.b.ask("GET", "/v1/jobs/after/definition", "", ci).want(200, "new.exit_code")
	w.b.ask("GET", "/v1/jobs/waits", "", ci).want(200, `"job":"new"`)
	w.b.ask("GET", "/v1/pauses/skip-new", "", ci).want(200, `"cause":"skip"`)
	w.b.ask("GET", "/v1/audit?job=new", "", ci).want(200, `"from old"`).want(200, "create_job")
	versions := w.b.ask("GET", "/v1/jobs/new/versions", "", ci).want(200, `"version":1`).body
	if strings.Contains(versions, `"old"`) {
		t.Errorf("restoring a version would create a second job: %s", versions)
	}

	w.b.ask("POST", "/v1/jobs:plan", "["+old+"]", ci, inYAML).want(200, "was renamed to new")
	w.b.ask("POST", "/v1/jobs:apply", "{scope: shop, prune_scope: true, jobs: ["+old+"]}", ci, inYAML).
		want(409, "prune would delete with its history")
}

func TestRenameWarnsOfWhatItCannotTakeAlong(t *testing.T) {
	w := newTeams(t)
	w.apply(`
- {name: spread, schedule: "~ ~ 1 1 *", command: say}
- {name: remote, schedule: "0 3 1 1 *", executor: elsewhere}
- {name: parent, schedule: "0 3 1 1 *", command: say}
- {name: child, needs: [{job: parent}], params: {n: {from: output.rows}}, command: say}
`)
	for job, warning := range map[string]string{
		"spread": "due times have moved; the next is",
		"remote": "pings for remote now get 404",
	} {
		answer := w.a.ask("POST", "/v1/jobs/"+job+"/rename?to=the-"+job, "", boss).want(200, "")
		if got := answer.header.Get("Warning"); !strings.Contains(got, warning) {
			t.Errorf("%s: the warning is %q", job, got)
		}
	}
	w.a.ask("POST", "/v1/jobs/parent/rename?to=output", "", boss).want(409, "params.n.from would mean another result")
}
