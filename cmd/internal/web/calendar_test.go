//go:build linux

package web_test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/browsertest"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

// TestCalendarsPausesAndDates_long follows an operator through the pages, on one agent.
func TestCalendarsPausesAndDates_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	playStories(t, []story{
		{"a calendar is written and moves a job", editsACalendar},
		{"a calendar runs out", warnsOfACalendar},
		{"a pause is planned", plansAPause},
		{"a pause is ended", endsAPause},
		{"a job is skipped and disabled", skipsAJob},
		{"a backfill is cancelled", cancelsABackfill},
		{"a run keeps its date", runsForADate},
		{"a rehearsal misses finish_by", rehearsesFinishBy},
		{"a chain has latest starts", readsLatestStarts},
	})
}

// executionsOf returns a job's executions that match a query, latest first.
func executionsOf(m *member, job, query string) (all []api.Execution) {
	m.t.Helper()
	if err := json.Unmarshal(m.ask("GET", "v1/jobs/"+job+"/executions?limit=100&"+query, ""), &all); err != nil {
		m.t.Fatal(err)
	}
	return all
}

// expectGone allows 404 for a definition that is deleted while its page is open. Pages reload after each change, so
// a request can cross the deletion, and the browser logs that although the page handles it.
func expectGone(m *member, b *browsertest.Tab, path string) {
	b.Expect("404 (Not Found) " + m.url + path)
}

func editsACalendar(m *member, b *browsertest.Tab) {
	goTo(b, "calendar")
	b.Press("New calendar")
	b.Says("Creates holidays") // the template is valid
	b.Expect("400")
	b.Fill("Definition", "calendar: feasts\ndates:\n- 2100-05-32\n")
	b.Says("There is a mistake")
	b.Fill("Definition", "calendar: feasts\ndates:\n- 2100-05-09 Founding day\n")
	b.Press("Save")
	b.Says("Not used")
	m.ask("POST", "v1/jobs", `{"name":"invoices","schedule":"0 0 8 6 5 * 2100","days":{"except":["feasts"],"instead":"next"},"command":"true"}`)
	b.Says("Used by invoices")

	b.Press("feasts")
	b.Fill("Definition", "calendar: feasts\ndates:\n- 2100-05-06 Ascension\n")
	b.Says("invoices Thu 6 May 2100 08:00 Fri 7 May 2100 08:00")
	inspect(b, "calendar-edit")
	m.ask("PUT", "v1/calendars/feasts", `{"calendar":"feasts","dates":["2100-05-10 Jubilee"]}`)
	b.Expect("412")
	b.Says("feasts has changed since you opened it")
	b.Press("Save")
	b.Says("Jubilee")
	b.Press("Overwrite with mine")
	b.Wait(`location.hash === "#/calendar"`) // the message of the first save may still be shown
	b.Says("feasts saved.")

	goTo(b, "calendar?from=2100-05-05")
	b.Says("Thu 6 May 2100 Ascension feasts")
	b.Wait(
		`[...document.querySelectorAll(".heat .holiday")].map((day) => day.firstChild.textContent).join() === "Thu 6"`,
	)
	goTo(b, "jobs/invoices")
	b.Says("instead of Thu (Ascension)")

	goTo(b, "calendars/feasts/edit")
	b.Says("Edit feasts")
	b.Expect("409")
	b.Press("Delete")
	b.Press("Delete")
	b.Wait(`document.querySelector(".message.bad")?.innerText.includes("invoices")`)
	m.ask("DELETE", "v1/jobs/invoices", "")
	expectGone(m, b, "v1/calendars/feasts")
	b.Press("Delete")
	b.Press("Delete")
	b.Says("There are no calendars.")
}

func warnsOfACalendar(m *member, b *browsertest.Tab) {
	m.ask("POST", "v1/jobs:apply", `[{"calendar":"old","dates":["2020-05-01"]},{"name":"stale","schedule":"@yearly","days":{"except":["old"]},"command":"true"}]`)
	goTo(b, "")
	b.Wait(`document.querySelector(".problems")?.innerText.includes("old")`)
	goTo(b, "jobs/stale")
	b.Wait(`document.querySelector(".outlook .amber")?.innerText.includes("old")`)
	expectGone(m, b, "v1/jobs/stale")
	m.ask("DELETE", "v1/jobs/stale", "")
	m.ask("DELETE", "v1/calendars/old", "")
}

func plansAPause(m *member, b *browsertest.Tab) {
	m.ask("POST", "v1/jobs:apply", `[{"calendar":"feasts","dates":["2100-03-11 Founding day"]},
		{"name":"sync","schedule":"0 0 1-4 9-12 3 * 2100","days":{"except":["feasts"]},"command":"true"}]`)
	for _, template := range []string{"days", "waits&job=sync", "weekly", "pause"} {
		goTo(b, "cluster")
		b.Says("Pauses")
		goTo(b, "new?template="+template)
		b.Says("Creates ")
	}
	b.Fill(
		"Definition",
		"pause: move\nfrom: 2100-03-09T01:30:00Z\nuntil: 2100-03-09T04:00:00Z\njobs: [sync]\nmissed: skip\n",
	)
	b.Says("Holds back 2 due times of 1 job")
	inspect(b, "pause-edit")
	b.Press("Save")
	b.Says("move saved.")
	goTo(b, "calendar?from=2100-03-09&frequent=1")
	b.Wait(`[...document.querySelectorAll(".heat .paused")].map((cell) => new URLSearchParams(cell.hash).get("hour")).join() === "1,2,3"`)
	inspect(b, "calendar")
	m.ask("DELETE", "v1/pauses/move", "")
	b.Says("There are no pauses.")
}

// endsAPause: lifting a pause runs what was missed only if the operator says so.
func endsAPause(m *member, b *browsertest.Tab) {
	for choice, runs := range map[string]bool{"Skip them": false, "Run them all": true} {
		job := fmt.Sprint("beat-", runs)
		m.ask("POST", "v1/jobs:apply", fmt.Sprintf(`[{"pause":"works","jobs":["beat-*"],"missed":"once"},{"name":%q,"schedule":"@every 1s","overlap":"allow","command":"true"}]`, job))
		b.Says("Paused without an end")
		m.until("three due times are held", func() bool {
			var held api.Held
			return json.Unmarshal(m.ask("GET", "v1/pauses/works/held", ""), &held) == nil && held.Due >= 3
		})
		b.Press("Resume works")
		b.Wait(fmt.Sprintf(`document.querySelector("dialog .moved")?.innerText.includes(%q)`, job))
		inspect(b, "resume")
		browsertest.JS[bool](b, fmt.Sprintf(
			`([...document.querySelectorAll(".choice")].find((l) => l.textContent === %q).click(), true)`,
			choice,
		))
		b.Press("Resume")
		b.Wait(`!document.querySelector(".banner, dialog")`)
		m.until("it runs on schedule again", func() bool {
			return len(executionsOf(m, job, "cause=scheduled&state=succeeded")) > 0
		})
		if n := len(executionsOf(m, job, "cause=catch_up&skipped=false")); (runs && n < 3) || (!runs && n > 0) {
			m.t.Errorf("%s: %d missed due times ran", choice, n)
		}
		m.ask("DELETE", "v1/jobs/"+job, "")
		m.ask("DELETE", "v1/pauses/works", "")
		b.Wait(`!document.querySelector(".banner")`)
	}
}

func skipsAJob(m *member, b *browsertest.Tab) {
	m.ask(
		"POST",
		"v1/jobs",
		`{"name":"mail","schedule":"0 0 8 1-5 3 * 2100","timezone":"Europe/Berlin","command":"true"}`,
	)
	goTo(b, "jobs/mail")
	b.Press("Skip next")
	b.Says("mail: Skips Mon 1 Mar 2100 07:00.")
	b.Wait(`document.querySelector(".dues .turned")?.innerText.includes("skipped")`)
	b.Press("Undo")
	b.Wait(`!document.querySelector(".dues .turned, .outlook .banner")`)

	b.Press("Disable until…")
	b.Expect("400")
	pick(b, "Until, in UTC", "2020-01-01T00:00")
	b.Press("Disable")
	b.Wait(`document.querySelector("dialog[open] .mistakes")`)
	pick(b, "Until, in UTC", "2100-03-03T11:00")
	b.Press("Disable")
	b.Says("Disabled until Wed 3 Mar 2100 11:00")
	m.ask("PUT", "v1/pauses/everything", `{"pause":"everything"}`)
	b.Says("all jobs (everything). Resume")
	b.Wait(`document.querySelector(".outlook").innerText.includes("disable-mail")`)
	inspect(b, "job-paused")
	m.ask("DELETE", "v1/pauses/everything", "")
	b.Press("Undo")
	b.Wait(`!document.querySelector(".banner")`)
}

func cancelsABackfill(m *member, b *browsertest.Tab) {
	m.ask("POST", "v1/jobs", `{"name":"ledger","schedule":"0 0 2 * * * 2024,2100","executor":"shell","executor_config":{"shell":"true","command":"test $ORRERY_DATE != 2024-03-03 || sleep 600"}}`)
	goTo(b, "jobs/ledger")
	b.Expect("400") // it was not due last week
	b.Press("Backfill…")
	pick(b, "First date", "2024-03-01")
	pick(b, "Last date", "2024-03-14")
	b.Says("14 executions of ledger, due Fri 1 Mar 2024 02:00 to Thu 14 Mar 2024 02:00")
	inspect(b, "backfill")
	b.Press("Backfill")
	b.Says("Backfill: 2 of 14 ended, 1 running")
	inspect(b, "job-backfill")
	b.Press("Cancel the backfill…")
	b.Press("Also stop the running ones")
	b.Press("Cancel the backfill")
	b.Says("The backfill failed for 1 date: 2024-03-03") // it was stopped half way
	m.until("no run is left", func() bool {
		return len(executionsOf(m, "ledger", "state=queued,running,cancelling")) == 0
	})
}

// runsForADate: a run that failed is repeated for its own date, which releases the job that waits for it.
func runsForADate(m *member, b *browsertest.Tab) {
	arrived := filepath.Join(m.t.TempDir(), "arrived")
	m.ask("POST", "v1/jobs", fmt.Sprintf(`{"name":"import","schedule":"@manually","command":"test -e %s"}`, arrived))
	goTo(b, "jobs/import")
	b.Press("Run now")
	b.Press("For another date, or later")
	pick(b, "For the date", "2024-02-29")
	b.Press("Run")
	b.Says("for 2024-02-29")
	b.Press("Full log")
	b.Says("For date 2024-02-29")
	if err := os.WriteFile(arrived, nil, 0o644); err != nil {
		m.t.Fatal(err)
	}
	b.Press("Run again")
	b.Wait(`document.querySelector("dialog[open]")`)
	inspect(b, "run")
	b.Press("Run")
	m.until("it succeeds for that date", func() bool {
		all := executionsOf(m, "import", "state=succeeded")
		return len(all) == 1 && all[0].Date == "2024-02-29"
	})
}

func rehearsesFinishBy(m *member, b *browsertest.Tab) {
	m.ask("POST", "v1/jobs", `{"name":"payroll","schedule":"0 0 6 1 6 * 2100","finish_by":"06:20","command":"true"}`)
	goTo(b, "rehearse?day=2100-06-01&from=05:00&hours=3&takes=30")
	b.Press("Run the rehearsal")
	b.Says("payroll 1 past finish_by of 1")
	b.Wait(`document.querySelector(".found .bad")`)
}

func readsLatestStarts(m *member, b *browsertest.Tab) {
	finish := time.Now().UTC().Add(3 * time.Hour).Format("15:04")
	m.ask("POST", "v1/jobs:apply", fmt.Sprintf(`[{"name":"orders","schedule":"@daily","command":"sleep 0.3"},{"name":"rates","schedule":"@daily","command":"true"},
		{"name":"report","schedule":"@daily","wait_for":[{"job":"orders"},{"job":"rates"}],"command":"true"},
		{"name":"publish","needs":[{"job":"report"}],"finish_by":%q,"command":"true"},
		{"name":"poll","schedule":"@every 2s","wait_for":[{"job":"import","on":"lost"}],"command":"true"}]`, finish))
	m.run("orders", 5)
	goTo(b, "jobs/publish")
	matches(b, ".chain-date", "For") // orders has run for today; until midnight, the promise is for tomorrow
	browsertest.JS[bool](b, `(document.querySelector(".chain-date button")?.click(), true)`)
	b.Says("publish must finish by")
	b.Says(finish)
	b.Wait(`document.querySelectorAll(".chain .waits").length === 2 && document.querySelectorAll(".chain .start-by").length === 4`)
	b.Check("the critical path is drawn", `document.querySelector(".forecast").innerText.split("→").length - 1 === document.querySelectorAll(".chain .line.critical").length && !!document.querySelector(".chain .line.critical")`)
	inspect(b, "chain")

	goTo(b, "")
	b.Wait(`[...document.querySelectorAll(".rows.stacked li")].some((row) => /^poll\b.*import/s.test(row.innerText))`)
	waiting := executionsOf(m, "poll", "state=queued")
	if len(waiting) == 0 || !strings.Contains(waiting[0].WaitsFor, "import") {
		m.t.Errorf("poll does not wait: %+v", waiting)
	}
}
