//go:build linux

package web_test

import (
	"fmt"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

func TestTheFailedDatesOfABackfillAreFoundAndRepaired_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	m := start(t, "--timezone", "Asia/Tokyo")
	m.ask("POST", "v1/jobs", `{"name":"load","schedule":"0 0 2 * * * 2024,2100","command":"true"}`)
	m.ask("POST", "v1/jobs", `{"name":"check","needs":[{"job":"load"}],"command":"test $ORRERY_DATE = 2024-03-02"}`)
	m.ask("POST", "v1/backfills", `{"jobs":["load"],"from":"2024-03-01","to":"2024-03-04"}`)
	b := open(t, m, "executions?when=last-month")
	b.Says("last month (Asia/Tokyo)")
	b.Wait(`performance.getEntriesByType("resource").some(({name}) => /from=[\d-]+T15%3A00Z/.test(name))`)
	b.Press("Last month")
	b.Press("Not repaired")
	b.Says("3 unrepaired failures")
	b.Picture(*pictures, "history-unrepaired")
	b.Look(390, 800, false)
	b.Wait(`document.documentElement.scrollWidth <= 390`)
	b.Picture(*pictures, "history-unrepaired-phone")
	b.Look(1280, 800, false)
	m.ask("POST", "v1/jobs/check/dismiss", `{"date":"2024-03-04"}`)
	b.Says("2 unrepaired failures")

	b.Wait(`(() => {
		const create = URL.createObjectURL;
		URL.createObjectURL = (file) => {
			file.arrayBuffer().then((bytes) => window.saved = new TextDecoder("utf-8", {ignoreBOM: true}).decode(bytes));
			return create(file);
		};
		return true;
	})()`)
	b.Press("CSV for Excel")
	b.Wait(fmt.Sprintf(`window.saved === %q`, m.ask("GET", "v1/executions:export?state=unrepaired&excel", "")))

	b.Wait(`Boolean(location.hash = "#/jobs/load")`)
	b.Says("The backfill failed for 2 dates: 2024-03-01, 2024-03-03")
	b.Picture(*pictures, "history-failed-dates")
	m.ask("POST", "v1/jobs", `{"name":"check","needs":[{"job":"load"}],"command":"true"}`)
	b.Press("Retry these dates…")
	b.Press("Retry")
	b.Says("2 executions retried")
	b.Wait(`!document.querySelector("[data-key=failed-dates]")`)
}
