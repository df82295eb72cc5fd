package httpapi_test

import "testing"

func TestAnyMemberSearchesAnOutput(t *testing.T) {
	w := newWorld(t)
	w.a.ask("POST", "/v1/jobs", jobJSON("a", "hang Disk full")).want(201, "")
	path := "/v1/jobs/a/executions/" + w.a.run("a") + "/output"
	w.a.next(w.a.listen(path+"?follow"), "output", "Disk full") // it has started
	w.a.ask("POST", "/v1/jobs", jobJSON("short", "true")).want(201, "")
	short := "/v1/jobs/short/executions/" +
		w.a.ask("POST", "/v1/jobs/short?wait=30s", "").want(200, "").header.Get("X-Orrery-Execution") + "/output"
	for _, m := range []*member{w.a, w.b} {
		m.ask("GET", path+"/matches?grep=disk", "").want(200, `"lines":[],"total":0,"bytes":9}`)
		m.ask("GET", path+"/matches?grep=disk&ignore_case=true", "").want(200, `"line":1,"stream":"stdout"`).
			want(200, `"data":"Disk full"`)
		m.ask("GET", path+"/matches?grep=full&limit=0", "").want(200, `"lines":[],"total":1`)
		m.ask("GET", short+"/matches?grep=bri", "").want(200, `"data":"brief"`) // only in the state
		m.ask("GET", path+"/matches?grep=(", "").want(400, "missing closing )")
		m.ask("GET", path+"/matches", "").want(400, "expected a regular expression")
	}
}
