package httpapi_test

import (
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
)

func TestExecutionsAreFoundByWhatTheyRanFor(t *testing.T) {
	w := newWorld(t)
	w.a.ask(
		"POST",
		"/v1/jobs",
		jobJSON("report", "true", `"params":{"customer":{"default":"7"},"format":{"default":"pdf"}}`),
	).want(201, "")
	w.a.ask("POST", "/v1/jobs/report/run?wait=30s&date=2027-03-01", `{"customer":"42"}`).want(200, "")
	w.a.ask("POST", "/v1/jobs/report/run?wait=30s&date=2027-03-02", `{"customer":"421","format":"csv"}`).want(200, "")
	w.a.ask("POST", "/v1/jobs/report/run?wait=30s&date=2027-03-02", "").want(200, "")
	for query, want := range map[string]string{
		"param[customer]=42":                    "1",
		"param[customer]=7":                     "3",
		"param[format]=pdf":                     "3 1",
		"param[format]=pdf&param[customer]=421": "",
		"param[other]=":                         "",
		"date=2027-03-02":                       "3 2",
		"date=2027-03-02&param[format]=csv":     "2",
		"key=none":                              "",
	} {
		var found []string
		for _, x := range as[[]api.Execution](w.b.ask("GET", "/v1/executions?limit=5&"+query, "").want(200, "")) {
			found = append(found, x.ID)
		}
		if got := strings.Join(found, " "); got != want {
			t.Errorf("%s: found %q, want %q", query, got, want)
		}
	}
	for query, part := range map[string]string{
		"limit=5&date=March":                    "such as 2027-05-06",
		"param[customer]=42":                    "param: expected limit",
		"limit=5&from=2027-04-01&to=2027-03-01": "expected a time before to",
	} {
		w.a.ask("GET", "/v1/executions?"+query, "").want(400, part)
	}
}

func TestExecutionsAreFoundByWhoStartedThem(t *testing.T) {
	w := newTeams(t)
	w.apply(`[{name: shop-feed, scope: shop, schedule: "@daily", command: "true"}]`)
	support := bearer(w.token("support", "shop", "run").Token)
	id := w.a.ask("POST", "/v1/jobs/shop-feed/run", "", support).want(200, "").header.Get("X-Orrery-Execution")
	w.a.ask("POST", "/v1/jobs/shop-feed/run", "", boss).want(200, "")
	found := as[[]api.Execution](w.a.ask("GET", "/v1/executions?limit=5&by=SHOP/support", "", support).want(200, ""))
	if len(found) != 1 || found[0].ID != id {
		t.Errorf("found %+v, want execution %s", found, id)
	}
	w.a.ask("GET", "/v1/executions?limit=5&by=shop/sup", "", boss).want(200, "[]")
}

func TestListsSaySinceWhenTheyAreComplete(t *testing.T) {
	w := newWorld(t)
	w.a.ask("POST", "/v1/jobs", jobJSON("short", "true", `"history":2`)).want(201, "")
	w.a.ask("POST", "/v1/jobs", jobJSON("whole", "true")).want(201, "")
	for range 3 {
		w.a.ask("POST", "/v1/jobs/short/run?wait=30s", "").want(200, "")
		w.a.ask("POST", "/v1/jobs/whole/run?wait=30s", "").want(200, "")
	}
	kept := as[[]api.Execution](w.a.ask("GET", "/v1/jobs/short/executions", "").want(200, ""))
	oldest := kept[len(kept)-1].CreatedAt
	for path, cut := range map[string]bool{
		"/v1/jobs/short/executions":                                      true,
		"/v1/jobs/short/executions?limit=1":                              true,
		"/v1/executions":                                                 true,
		"/v1/executions?limit=9":                                         true,
		"/v1/jobs/whole/executions":                                      false,
		"/v1/executions?limit=9&state=failed,lost":                       false,
		"/v1/executions?state=running":                                   false,
		"/v1/executions?limit=9&from=" + oldest.Format(time.RFC3339Nano): false,
	} {
		text := w.b.ask("GET", path, "").want(200, "").header.Get("X-Orrery-Complete-Since")
		if since, err := time.Parse(time.RFC3339Nano, text); (err == nil) != cut || since.After(oldest) {
			t.Errorf("%s: complete since %q; cut: %t, and the oldest run is of %s", path, text, cut, oldest)
		}
	}
}
