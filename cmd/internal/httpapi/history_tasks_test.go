package httpapi_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/internal/attention"
)

func TestAFailureIsUnrepairedUntilItsWorkIsDone(t *testing.T) {
	w := newWorld(t)
	left := func(want int) {
		t.Helper()
		for _, path := range []string{"/v1/executions", "/v1/jobs/bill/executions"} {
			found := as[[]api.Execution](w.a.ask("GET", path+"?limit=99&state=unrepaired", "").want(200, ""))
			if len(found) != want {
				t.Fatalf("%s has %d unrepaired failures, want %d", path, len(found), want)
			}
		}
	}
	const dates = attention.FewUndone + 2 // more than the list of all jobs has
	w.a.ask("POST", "/v1/jobs", jobJSON("bill", "false")).want(201, "")
	for day := range dates {
		w.a.ask("POST", fmt.Sprintf("/v1/jobs/bill/run?wait=30s&date=2020-03-%02d", day+1), "")
	}
	for _, key := range []string{"one", "two"} {
		w.a.ask("POST", "/v1/jobs/bill/bookings?key="+key, "")
		eventually(t, "the booking fails", func() bool {
			return w.a.ask("GET", "/v1/executions?limit=1&state=failed&key="+key, "").body != "[]"
		})
	}
	left(dates + 2)
	w.a.ask("POST", "/v1/executions/1/done", "")
	left(dates + 1)
	w.a.ask("POST", "/v1/jobs/bill/dismiss", `{"date":"2020-03-02"}`)
	left(dates)
	w.a.ask("POST", "/v1/jobs/bill/dismiss", fmt.Sprintf(`{"execution":"%d"}`, dates+1))
	left(dates - 1)
	w.a.ask("POST", "/v1/jobs", jobJSON("bill", "true"))
	w.a.ask("POST", "/v1/jobs/bill/run?wait=30s&date=2020-03-03", "").want(200, "")
	left(dates - 2)
	w.a.ask("GET", "/v1/executions?state=unrepaired", "").want(400, "expected limit")
	w.a.ask("GET", "/v1/executions?limit=1&state=unrepaired,running", "").want(400, "no other state")
}

func TestTheCSVHasTheFiltersOfTheList(t *testing.T) {
	w := newWorld(t)
	w.a.ask("POST", "/v1/jobs", jobJSON("report", "true", `"history":2,"params":{"customer":{}}`)).want(201, "")
	for _, customer := range []string{"gone", "=1+1", "0042"} {
		w.a.ask("POST", "/v1/jobs/report/run?wait=30s", `{"customer":"`+customer+`"}`).want(200, "")
	}
	all := w.a.ask("GET", "/v1/executions:export", "").want(200, ",'=1+1")
	if all.header.Get("X-Orrery-Complete-Since") == "" {
		t.Error("the file does not say that it lacks an execution")
	}
	w.a.ask("GET", "/v1/executions:export?excel", "").want(200, `"=""0042"""`)
	month := as[[]api.Execution](w.a.ask("GET", "/v1/executions", ""))[0].CreatedAt.Format("2006-01")
	for query, rows := range map[string]int{
		"job=report": 2, "state=success": 2, "state=waiting": 0,
		"during=2020-01": 0, "param[customer]=0042&during=" + month: 1,
	} {
		if body := w.a.ask("GET", "/v1/executions:export?"+query, "").want(200, "").body; strings.Count(body, ",report,") != rows {
			t.Errorf("%s: want %d rows in\n%s", query, rows, body)
		}
	}
	w.a.ask("GET", "/v1/executions?during=2020-01", "").want(200, "[]")
	w.a.ask("GET", "/v1/executions?during=March", "").want(400, "last-month")
	w.a.ask("GET", "/v1/executions:export?during=today&from=2020-01-01", "").want(400, "neither from nor to")
}

func TestFailuresThatAJobHasNoRoomForAreNotCalledGone(t *testing.T) {
	w := newWorld(t)
	w.a.ask("POST", "/v1/jobs", jobJSON("bill", "false", `"params":{"c":{}}`)).want(201, "")
	for c := range attention.MaxUndone + 1 {
		w.a.ask("POST", "/v1/jobs/bill/run", fmt.Sprintf(`{"c":"%d"}`, c))
	}
	eventually(t, "a warning counts the oldest failure", func() bool {
		answer := w.a.ask("GET", "/v1/jobs/bill/executions?limit=1&state=unrepaired", "").want(200, "")
		return strings.Contains(fmt.Sprint(answer.header), "lacks 1 older failure")
	})
}
