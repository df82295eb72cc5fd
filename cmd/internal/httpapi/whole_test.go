package httpapi_test

import (
	"cmp"
	"regexp"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi"
)

func TestNoWriteIgnoresAnUnknownParameterOrKey(t *testing.T) {
	w := newTeams(t)
	// The body of a repair has values, which can only be checked against what is repaired. The others take no JSON.
	refusedEarlier := map[string]int{"redoExecution": 409, "retryBooking": 404, "beginLogin": 404, "restoreJobs": 404}
	for _, op := range httpapi.Operations() {
		if !op.Writes {
			continue
		}
		path := strings.NewReplacer("{job}", "shop-job", "{id}", w.failed[shop]).Replace(op.Path)
		path = regexp.MustCompile(`\{\w+\}`).ReplaceAllString(path, "shop-x")
		before := w.changes()
		if got := w.try(w.a, secret+"admin", op.Method, path+"?oddly", ""); got.Code != 400 || !strings.Contains(got.Body.String(), "oddly") {
			t.Errorf("%s with an unknown parameter: %d %s", op.ID, got.Code, got.Body)
		}
		// The results of an execution may have any name.
		if op.Method != "GET" && !op.TakesText && op.ID != "markDone" {
			got := w.try(w.a, secret+"admin", op.Method, path, `{"oddly": "x"}`)
			if text := got.Body.String(); got.Code != cmp.Or(refusedEarlier[op.ID], 400) {
				t.Errorf("%s with an unknown key: %d %s", op.ID, got.Code, text)
			}
		}
		if w.changes() != before {
			t.Errorf("%s has changed something", op.ID)
		}
	}
}

func TestAWriteIsObeyedWholeOrRefused(t *testing.T) {
	w := newWorld(t)
	w.a.ask("POST", "/v1/jobs?runoncreate=false&pretty&strict", jobJSON("a", "true", `"environment_variables":[]`)).want(201, "")
	w.a.ask("DELETE", "/v1/jobs/a?dry_run", "").want(400, `unknown parameter "dry_run"`)
	w.a.ask("DELETE", "/v1/jobs/a?x=1;dry_run", "").want(400, "the query cannot be read")
	w.a.ask("DELETE", "/v1/jobs/a", `{"dry_run": true}`).want(400, "takes no body")
	w.a.ask("POST", "/v1/jobs:apply?dry_run=maybe", "[]").want(400, "expected true or false")
	w.a.ask("POST", "/v1/jobs/a/run?date=2027-01-01&date=2027-01-02", "").want(400, "is given 2 times")
	w.a.ask("POST", "/v1/jobs/a/run", "", `If-Match: "7"`).want(400, "checks no version")
	w.a.ask("POST", "/v1/jobs", jobJSON("b", "true", `"days":{"only":[]}`)).want(400, "days.only: is empty")
	w.a.ask("PUT", "/v1/pauses/p", `{"until":"2100-01-01T00:00","jobs":[]}`).want(400, "jobs: is empty")
	w.a.ask("POST", "/v1/jobs/a/toggle", "{}").want(200, `"success_count":0`)

	misspelled := jobJSON("b", "true", `"aproval":true`)
	w.a.ask("POST", "/v1/jobs", misspelled).want(400, "did you mean approval?")
	w.a.ask("POST", "/v1/jobs:apply", "["+misspelled+"]").want(400, "did you mean approval?")
	if result := lines(restoreFile(w.a, "file", "["+misspelled+"]")); !strings.HasPrefix(result[0], "fail") {
		t.Errorf("a restore returns %q", result)
	}
	w.a.ask("GET", "/v1/jobs/b", "").want(404, "")
	w.a.ask("POST", "/v1/jobs", jobJSON("b", "true", `"aproval":true,"compat":"dkron"`)).want(201, "")
}

func TestSettingsThatAreLeftOutStay(t *testing.T) {
	w := newWorld(t)
	const path = "/v1/cluster/config"
	w.a.ask("PUT", path, `{"zone":"Asia/Tokyo","history_max_age":"9000h","dkron_placement":true}`).want(200, "")
	w.b.ask("PUT", path, `{"lost_after":"1m"}`).want(200, "")
	w.a.ask("GET", path, "").want(200, `"zone":"Asia/Tokyo","lost_after":"1m0s"`).want(200, "9000h").want(200, `"dkron_placement":true`)
	w.a.ask("PUT", path, `{"zone":null,"lost_after":null}`).want(200, `"zone":"UTC","lost_after":"30s"`).want(200, "9000h")
}
