//go:build linux

package web_test

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/browsertest"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

// TestParametersRepairsAndResources_long follows an operator through the pages, on one agent.
func TestParametersRepairsAndResources_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	playStories(t, []story{
		{"a run gets parameters", givesParameters},
		{"a run is booked and cancelled", booksARun},
		{"failed bookings are retried", retriesBookings},
		{"a chain is repaired", repairsAChain},
		{"a run that waits is released", releasesARun},
		{"a resource shows who holds it", sharesAResource},
	})
}

func givesParameters(m *member, b *browsertest.Tab) {
	m.ask("POST", "v1/jobs", `{"name":"report","command":"echo \"$customer $format ${#token}\"","params":{
		"customer":{"type":"number","about":"as on the invoice"},"format":{"choices":["pdf","xml"],"default":"pdf"},"token":{"secret":true}}}`)
	goTo(b, "jobs/report")
	b.Press("Run now")
	b.Press("Run")
	b.Check("required values are asked for", `document.querySelector("dialog[open] :invalid") !== null`)
	b.Fill("customer", "0042")
	b.Fill("token", "hidden-word")
	inspect(b, "run-params")
	b.Press("Run")
	b.Press("See the log")
	b.Says("42 pdf 11")
	b.Says("customer 42 given format pdf the default token [redacted]")
	b.Press("Run again")
	b.Wait(`[...document.querySelectorAll("dialog .params :is(input, select)")].map((field) => field.value).join() === "42,pdf,"`)
	b.Check("the secret is nowhere in the page", `!document.documentElement.outerHTML.includes("hidden-word")`)
	b.Press("Cancel")
	for _, template := range []string{"file", "params"} {
		goTo(b, "cluster")
		b.Says("Snapshot")
		goTo(b, "new?template="+template)
		b.Says("Creates my-job")
	}
	b.Press("Test run")
	b.Fill("Parameters, as lines of name=value", "customer=7")
	b.Press("Start")
	b.Says("a report for 7 as pdf")
}

func booksARun(m *member, b *browsertest.Tab) {
	m.ask("POST", "v1/jobs", `{"name":"remind","timezone":"Europe/Berlin","command":"true","params":{"customer":{}}}`)
	for i := range 11 {
		m.ask(
			"POST", fmt.Sprintf("v1/jobs/remind/bookings?at=2100-04-01T09:%02d&key=later/%d", i, i), `{"customer":"x"}`,
		)
	}
	goTo(b, "jobs/remind")
	b.Press("Run now")
	b.Fill("customer", "42")
	b.Press("For another date, or later")
	pick(b, "Start at, in Europe/Berlin", "2100-03-03T09:00")
	b.Fill("Key (prevents duplicates)", "customer-42")
	inspect(b, "book")
	b.Press("Run")
	b.Says("remind is booked for Wed 3 Mar 2100 08:00")
	b.Says("customer=42")
	b.Says("These are the first 10 of 12.")
	inspect(b, "bookings")
	b.Fill("Find a key", "later/10")
	b.Keys("\r")
	b.Press("Cancel the booking later/10")
	b.Expect("404")
	b.Press("Cancel the booking")
	b.Says("No booking has this key.")
	if runs := executionsOf(m, "remind", ""); len(runs) > 0 {
		m.t.Errorf("it ran before its time: %+v", runs)
	}
}

func retriesBookings(m *member, b *browsertest.Tab) {
	m.ask(
		"POST", "v1/jobs", `{"name":"invoice","command":"test $customer = 42","params":{"customer":{"type":"number"}}}`,
	)
	for i := range 3 {
		m.ask("POST", fmt.Sprintf("v1/jobs/invoice/bookings?key=order-%d", i), `{"customer":7}`)
	}
	goTo(b, "jobs/invoice")
	b.Says("Retry all 3 that failed")
	inspect(b, "bookings-failed")
	b.Press("Retry the booking order-1")
	b.Fill("Parameters to change, as lines of name=value", "customer=many")
	b.Expect("400")
	b.Press("Retry")
	b.Says("expected a number")
	inspect(b, "booking-retry")
	b.Fill("Parameters to change, as lines of name=value", "customer=42")
	b.Press("Retry")
	b.Says("Retry all 2 that failed")
	m.ask("POST", "v1/jobs", `{"name":"invoice","command":"true","params":{"customer":{}}}`)
	b.Press("Retry all 2 that failed")
	b.Says("Retry 2 executions?")
	b.Press("Retry")
	b.Says("2 executions retried.")
	m.until("all have succeeded", func() bool { return len(executionsOf(m, "invoice", "state=succeeded")) == 3 })
}

// repairsAChain: a retry keeps its parameters, and the jobs after one that is marked as done follow.
func repairsAChain(m *member, b *browsertest.Tab) {
	fixed := filepath.Join(m.t.TempDir(), "fixed")
	m.ask("POST", "v1/jobs:apply", `[{"name":"fetch","params":{"file":{}},"command":"test -e \"$file\" && echo rows=12 >> \"$ORRERY_RESULTS\""},
		{"name":"load","parent_job":"fetch","params":{"rows":{}},"command":"false"},
		{"name":"mail","parent_job":"load","params":{"loaded":{}},"command":"echo loaded $loaded"},
		{"name":"bill","parent_job":"load","params":{"sum":{}},"command":"true"}]`)
	m.ask("POST", "v1/jobs/fetch/run?wait=1m", fmt.Sprintf(`{"file":%q}`, fixed))
	if err := os.WriteFile(fixed, nil, 0o644); err != nil {
		m.t.Fatal(err)
	}
	failed := executionsOf(m, "fetch", "")[0].ID
	goTo(b, "executions/"+failed)
	b.Press("Retry")
	b.Says("The job runs again, with the same parameters")
	inspect(b, "retry")
	b.Press("Retry")
	b.Says("Repairs fetch " + failed)
	b.Says("Results rows 12")

	m.until("load fails", func() bool { return len(executionsOf(m, "load", "state=failed")) > 0 })
	goTo(b, "executions/"+executionsOf(m, "load", "")[0].ID)
	b.Says("rows 12 from fetch")
	inspect(b, "execution-values")
	b.Press("Mark as done")
	b.Fill("Results for dependent jobs, as lines of name=value", "eleven")
	b.Press("Mark as done")
	b.Says("Expected name=value")
	inspect(b, "mark-done")
	inspect(b, "mark-done")
	b.Fill("Results for dependent jobs, as lines of name=value", "loaded=11\n")
	b.Press("Mark as done")
	b.Says("Cause Marked as done")
	b.Says("orrery execution retry ID -p sum=VALUE")
	inspect(b, "marked-done")
	m.until("mail follows", func() bool { return len(executionsOf(m, "mail", "state=succeeded")) > 0 })
	goTo(b, "executions/"+executionsOf(m, "mail", "")[0].ID)
	b.Says("loaded 11 from load")

	goTo(b, "executions/"+failed)
	b.Says("Repaired by fetch")
	b.Check(
		"it is not repaired twice",
		`![...document.querySelectorAll("main button")].some((button) => button.textContent === "Retry")`,
	)
}

// releasesARun: a run that waits for another job starts anyway, and as a backfill's it is not late.
func releasesARun(m *member, b *browsertest.Tab) {
	m.ask("POST", "v1/jobs:apply", `[{"name":"import","schedule":"0 0 6 1 1 * 2024,2100","tags":{"rack":"none"},"command":"true"},
		{"name":"digest","schedule":"0 0 8 1 1 * 2024,2100","wait_for":[{"job":"import"}],"command":"true"}]`)
	m.ask("POST", "v1/backfills", `{"jobs":["import","digest"],"from":"2024-01-01","to":"2024-01-01"}`)
	goTo(b, "executions/"+executionsOf(m, "digest", "waiting=true")[0].ID)
	b.Says("It is waiting for import")
	inspect(b, "execution-waiting")
	b.Press("Start anyway")
	b.Says("It has not started because it waits for import of 2024-01-01")
	inspect(b, "execution-release")
	b.Press("Start it")
	b.Says("It succeeded")
	b.Says("A user has released it")
	b.Check("it is not late", `!/\blate\b|Waited for a leader/.test(document.querySelector("main").innerText)`)
	inspect(b, "execution-released")
}

func sharesAResource(m *member, b *browsertest.Tab) {
	b.Press("New resource")
	b.Says("Creates db1")
	b.Press("Save")
	b.Says("Not used")
	for _, job := range []string{"backup", "reindex"} {
		m.ask("POST", "v1/jobs", fmt.Sprintf(
			`{"name":%q,"schedule":"@manually","uses":{"db1":1},"command":"sleep 600"}`,
			job,
		))
		m.ask("POST", "v1/jobs/"+job+"/run", "")
		b.Says("Held by backup")
	}
	b.Says("Waiting: reindex")
	inspect(b, "resources")
	for _, job := range []string{"backup", "reindex"} {
		b.Says("Held by " + job)
		m.ask("POST", "v1/jobs/"+job+"/executions/"+executionsOf(m, job, "")[0].ID+"/cancel", "")
	}
}
