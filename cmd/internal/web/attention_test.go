//go:build linux

package web_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/browsertest"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

// troubles has a job for each kind of attention. The failures end once DIR has the file up.
const troubles = `
- {name: export, schedule: "@manually", command: "true"}
- {name: clean, needs: [{job: export}], command: "true"}
- {name: enrich, owner: Shop team, needs: [{job: export}], command: "test -e DIR/up || { echo 'crm.Timeout: no answer after 30s'; exit 1; }"}
- {name: load, needs: [{job: clean}, {job: enrich}], command: "true"}
- {name: dashboard, needs: [{job: load}], command: "true"}
- {name: timesheets, owner: Finance team, schedule: "SOON", timezone: UTC, command: "test -e DIR/up"}
- {name: payroll, owner: Finance team, schedule: "SOON", timezone: UTC, wait_for: [{job: timesheets}], finish_by: "LATER", command: "true"}
- {name: statements, schedule: "@every 1s", pause_after: 2, command: "test -e DIR/up || exit 60"}
- {name: nas-backup, schedule: "SOON", timezone: UTC, executor: elsewhere, start_deadline: 1s}
- {name: train, schedule: "SOON", timezone: UTC, tags: {gpu: "yes"}, start_deadline: 1s, command: "true"}
- {name: reindex, schedule: "@manually", overlap: queue, command: "until [ -e DIR/up ]; do sleep 1; done"}
- {name: upload, triggers: [{file: "DIR/missing/*.csv"}], params: {path: {}}, command: "true"}
- {name: report, schedule: "@manually", notify: {after: {url: "HOOK"}}, command: "true"}`

func TestFromTroubleToItsCure_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	dir, refuses := t.TempDir(), httptest.NewServer(http.NotFoundHandler())
	defer refuses.Close()
	up := func() {
		if err := os.WriteFile(filepath.Join(dir, "up"), nil, 0o600); err != nil {
			t.Error(err)
		}
	}
	row := func(key string) string { return fmt.Sprintf(".attention [data-key^=%q]", key) }
	playStories(t, []story{{"each kind is shown everywhere", func(m *member, b *browsertest.Tab) {
		due := time.Now().UTC().Add(4 * time.Second)
		m.ask("POST", "v1/jobs:apply", strings.NewReplacer(
			"DIR", dir, "SOON", due.Format("5 4 15 * * *"), "LATER",
			due.Add(2*time.Hour).Format("15:04"), "HOOK", refuses.URL).Replace(troubles))
		for _, job := range []string{"export", "reindex", "reindex", "report"} {
			m.ask("POST", "v1/jobs/"+job+"/run", "")
		}
		kinds := []struct{ kind, job, says string }{
			{"late", "payroll", "late.*cannot be met, since timesheets has failed.*Retry timesheets"},
			{"failed", "statements", "paused by failures.*Exit code 60.*Retry"},
			{"failed", "enrich", "failed.*Exit code 1.*Retry"},
			{"missed", "nas-backup", "missed.*No ping arrived in time.*See why"},
			{"unplaced", "train", "no member.*gpu.*Edit"},
			{"stranded", "load", "stranded.*stopped at enrich.*Retry enrich"},
			{"trigger", "upload", "trigger broken.*missing.*Edit"},
			{"notification", "report", "not notified.*404.*Edit"},
			{"waiting", "reindex", "waits too long.*See why"},
		}
		for _, k := range kinds {
			visit(b, "jobs/"+k.job)
			matches(b, ".job-head", k.job+".*"+k.says)
			if k.kind == "late" {
				inspect(b, "attention-job")
			}
		}
		visit(b, "jobs?status=attention")
		for _, k := range kinds {
			matches(b, fmt.Sprintf(`.jobs-rows li:has(.name > a[href="#/jobs/%s"])`, k.job), k.says)
		}
		inspect(b, "attention-list")
		visit(b, "")
		b.Says("9 things need attention.")
		matches(b, "nav .count", "^9$")
		b.Press("Show 1 more")
		b.Check("the count equals the rows", `document.querySelectorAll(".attention .rows > li").length === 9`)
		for _, k := range kinds {
			if k.kind != "stranded" {
				matches(b, row(k.kind+" "+k.job), k.says)
			}
		}
		matches(b, row("failed enrich"), "Dependent jobs that cannot run: load, dashboard")
		inspect(b, "attention-now")
	}}, {"the backup is silent", func(_ *member, b *browsertest.Tab) { // 2 clicks
		visit(b, "")
		b.Press("Acknowledge: nas-backup")
		b.Fill("Note", "the NAS is being moved")
		inspect(b, "attention-acknowledge")
		b.Press("Acknowledge")
		matches(b, row("missed nas-backup"), "Acknowledged by .*the NAS is being moved.*Unacknowledge")
		matches(b, "nav .count", "^8$")
		b.Press("Undo")
		matches(b, "nav .count", "^9$")
	}}, {"a run alone leaves the join stranded", func(_ *member, b *browsertest.Tab) {
		up()
		visit(b, "jobs/enrich")
		b.Press("Run now")
		b.Says("This will not start load, dashboard.")
		inspect(b, "attention-run")
		b.Press("Run")
		matches(b, ".job-head", "Succeeded.*stranded.*stopped at enrich")
	}}, {"a chain is repaired", func(m *member, b *browsertest.Tab) { // 2 clicks
		visit(b, "")
		// The overview may be a second old, and still have the failure. Its new rows then wait behind a button.
		b.Wait(`(document.querySelector(".attention [aria-live] button")?.click(),
			document.querySelector('` + row("stranded load") + `') !== null)`)
		b.Press("Mark as done enrich") // a retry would repeat what the run alone has done
		b.Press("Mark as done")
		m.until("dashboard has run", func() bool {
			return strings.Contains(string(m.ask("GET", "v1/jobs/dashboard", "")), `"success_count":1`)
		})
		visit(b, "jobs/load")
		matches(b, ".job-head", "Succeeded")
	}}, {"payroll is late", func(m *member, b *browsertest.Tab) { // 2 clicks, for two jobs
		visit(b, "")
		b.Press("Retry all 2…")
		matches(b, "dialog", "statements.*timesheets|timesheets.*statements")
		b.Press("Retry")
		matches(b, row("late payroll"), "resolved")
		matches(b, row("failed statements"), "resolved")
		matches(b, "main", "Hide [0-9] resolved")
		if job := string(m.ask("GET", "v1/jobs/payroll", "")); !strings.Contains(job, `"success_count":1`) {
			b.T.Errorf("payroll is %s", job)
		}
	}}, {"work that is done is not retried", func(m *member, b *browsertest.Tab) {
		visit(b, "executions?state=failed&job=statements")
		b.Wait(`document.querySelectorAll(".all-runs input").length === 1`) // the other was repaired
		browsertest.JS[bool](b, `(document.querySelector(".all-runs input").click(), true)`)
		b.Expect("409")
		b.Press("Retry 1 execution")
		b.Press("Retry")
		b.Says("0 executions retried. 1 refused.")
	}}})
}
