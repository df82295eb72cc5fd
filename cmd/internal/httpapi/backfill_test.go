package httpapi_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
)

// halfADayAway is a daily schedule that is not due while a test runs.
func halfADayAway() string { return fmt.Sprintf("0 %d * * *", (time.Now().UTC().Hour()+12)%24) }

func (m *member) awaitBackfill(job, want string) {
	m.t.Helper()
	eventually(m.t, "the backfill of "+job+" has "+want, func() bool {
		return strings.Contains(m.ask("GET", "/v1/jobs/"+job+"/backfill", "").want(200, "").body, want)
	})
}

func TestBackfillRunsPastDates(t *testing.T) {
	w := newWorld(t)
	w.a.ask("POST", "/v1/jobs", scheduled("import", halfADayAway(), `"days":{"except":"SAT,SUN"}`)).want(201, "")
	w.a.ask("POST", "/v1/jobs", scheduled(
		"report", halfADayAway(), `"days":{"except":"SAT,SUN"}`, `"wait_for":[{"job":"import"}]`,
	)).want(201, "")
	const request = `{"jobs":["report","import"],"from":"2021-03-04","to":"2021-03-08","latest_first":true}`
	for edit, want := range map[[2]string]string{
		{"03-04", "13-04"}:                       "from ",
		{"03-08", "03-01"}:                       "reversed",
		{"2021-03-04", "2011-03-04"}:             "fits",
		{`"report","import"`, ""}:                "jobs: 0 names",
		{`"latest_first":true`, `"parallel":-1`}: "parallel -1",
	} {
		w.a.ask("POST", "/v1/backfills", strings.Replace(request, edit[0], edit[1], 1)).want(400, want)
	}
	w.a.ask("POST", "/v1/backfills", strings.Replace(request, "import", "none", 1)).want(404, "none")
	w.a.ask("POST", "/v1/backfills?dry_run", request).want(200, `"total":3,"first":"2021-03-04T`)
	w.a.ask("GET", "/v1/jobs/report/backfill", "").want(200, `"total":0`)

	id := as[[]api.BackfillJob](w.b.ask("POST", "/v1/backfills", request, "Idempotency-Key: k").want(200, ""))[0].ID
	w.b.ask("POST", "/v1/backfills", request, "Idempotency-Key: k").want(200, `"id":"`+id+`"`)
	w.a.awaitBackfill("report", `"succeeded":3`)
	var dates []string
	for _, x := range as[[]api.Execution](w.a.ask("GET", "/v1/jobs/import/executions?_order=ASC", "").want(200, "")) {
		dates = append(dates, x.Date+" "+x.Backfill)
	}
	wantList(t, "dates", dates, "2021-03-08 "+id, "2021-03-05 "+id, "2021-03-04 "+id)
}

func TestACancelledBackfillStrandsNoRun(t *testing.T) {
	w := newWorld(t)
	w.a.ask("POST", "/v1/jobs", strings.Replace(scheduled("a", halfADayAway()), `"true"`, `"hang"`, 1)).want(201, "")
	w.a.ask("POST", "/v1/backfills", `{"jobs":["a"],"from":"2021-03-01","to":"2021-03-05","parallel":2}`).want(200, "")
	w.a.awaitBackfill("a", `"waiting":3,"running":2`)
	w.a.ask("GET", "/v1/jobs/a/outlook", "").want(200, `"waiting":3`)
	w.a.ask("GET", "/v1/overview", "").want(200, `{"why":"it is not yet its turn in the backfill","count":3}`)
	w.b.ask("DELETE", "/v1/jobs/a/backfill", "").
		want(200, `"waiting":0,"running":2,"succeeded":0,"failed":0,"cancelled":3`)
	w.b.ask("DELETE", "/v1/jobs/a/backfill?running", "").want(200, "")
	w.a.awaitBackfill("a", `"running":0,"succeeded":0,"failed":0,"cancelled":5`)
	w.a.ask("DELETE", "/v1/jobs/none/backfill", "").want(404, "")
}

func TestDatesAndPromisesAreShown(t *testing.T) {
	w := newWorld(t)
	hour := (time.Now().UTC().Hour() + 12) % 24
	for _, name := range []string{"a", "b"} {
		w.a.ask("POST", "/v1/jobs", scheduled(name, halfADayAway())).want(201, "")
	}
	w.a.ask("POST", "/v1/jobs", scheduled(
		"report",
		halfADayAway(),
		`"wait_for":[{"job":"a"},{"job":"b"}]`,
		fmt.Sprintf(`"finish_by":"%02d:30"`, hour),
	)).want(201, "waits for a and b")
	first, start := w.a.dueTimes("report", 1)[0].Date, fmt.Sprintf("must start by %02d:30", hour)

	w.a.ask("POST", "/v1/jobs/a/run?date=tomorrow", "").want(400, "date ")
	w.a.ask("POST", "/v1/jobs/a/run?wait=1m&date="+first, "").want(200, "")
	w.a.ask("GET", "/v1/jobs/a/executions", "").want(200, `"date":"`+first+`"`)
	wantList(t,
		"notes",
		[]string{w.a.notesOn("report", first), w.a.notesOn("report", inDays(5)), w.a.notesOn("b", first)},
		"waits for b; "+start,
		"waits for a, b; "+start,
		start,
	)

	chain := as[api.Chain](w.b.ask("GET", "/v1/jobs/b/chain", "").
		want(200, `{"from":"b","to":"report","on":"success","waits":true}`))
	f := chain.Finish
	if f == nil || f.Job != "report" || f.Late || f.By.Minute() != 30 || len(f.Unknown) == 0 ||
		!chain.Nodes[0].LatestStart.Equal(f.By) || !chain.Nodes[1].Critical {
		t.Errorf("the chain is %+v, with the forecast %+v", chain, f)
	}
}
