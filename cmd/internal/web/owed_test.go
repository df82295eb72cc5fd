//go:build linux

package web_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/browsertest"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

// entry is an expression for the row of Now, or the notice of a job, that contains a text.
func entry(text string) string {
	return fmt.Sprintf(`[...document.querySelectorAll(".attention li, .attention-notices li")]`+
		`.findLast((li) => li.textContent.includes(%q))`, text)
}

// pressIn presses a button of an entry.
func pressIn(b *browsertest.Tab, text, label string) {
	b.T.Helper()
	button := fmt.Sprintf(`[...%s?.querySelectorAll("button") ?? []].find((b) => b.textContent === %q)`, entry(text), label)
	b.Wait(button)
	browsertest.JS[bool](b, "("+button+".click(), true)")
}

// marked waits until the badge of an entry has a word.
func marked(b *browsertest.Tab, text, word string) {
	b.T.Helper()
	b.Wait(fmt.Sprintf(`%s?.querySelector(".badge").textContent.includes(%q)`, entry(text), word))
}

func TestOwedWorkHasItsOwnRows_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	dir := t.TempDir()
	fix := func(m *member, customers ...string) {
		for _, customer := range customers {
			if err := os.WriteFile(filepath.Join(dir, customer), nil, 0o600); err != nil {
				m.t.Fatal(err)
			}
		}
	}
	bill := func(m *member, customers ...string) {
		for _, customer := range customers {
			m.ask("POST", "v1/jobs/invoice/run?wait=1m", fmt.Sprintf(`{"customer":%q}`, customer))
		}
	}
	playStories(t, []story{{"each is retried or dismissed alone", func(m *member, _ *browsertest.Tab) {
		m.ask("POST", "v1/jobs:apply", `- {name: invoice, schedule: "@manually", params: {customer: {}}, `+
			`command: "test -e `+dir+`/$customer"}`)
		fix(m, "globex")
		bill(m, "acme", "initech", "hooli", "globex")
		b := openNow(m, "hooli")
		b.Says("3 things need attention.")
		marked(b, "acme", "failed, owed")
		inspect(b, "owed-now")

		pressIn(b, "acme", "Retry") // it fails again, and keeps its row
		b.Press("Retry")
		b.Wait(entry("acme") + `.querySelector(".cause a").hash.endsWith("/5")`)
		marked(b, "acme", "failed")
		fix(m, "acme")
		pressIn(b, "acme", "Retry")
		b.Press("Retry")
		marked(b, "acme", "resolved")

		pressIn(b, "initech", "Dismiss")
		b.Fill("Note", "billed by hand")
		inspect(b, "owed-dismiss")
		b.Press("Dismiss")
		marked(b, "initech", "dismissed")
		marked(b, "hooli", "failed")
		visit(b, "cluster")
		matches(b, ".audit", "dismissed work of.*invoice.*billed by hand")
	}}, {"all of one job are retried", func(m *member, _ *browsertest.Tab) {
		bill(m, "umbrella")
		b := openNow(m, "umbrella")
		fix(m, "hooli", "umbrella")
		b.Press("Retry all 2…")
		matches(b, "dialog", "hooli")
		inspect(b, "owed-retry-all")
		b.Press("Retry")
		b.Says("All is well.")
		b.Says("Past failures")
		b.Check("nothing below is red", `!document.querySelector(".now .bad, .periods:not(.calm)")`)
		inspect(b, "owed-well")
	}}, {"failed bookings are retried too", func(m *member, _ *browsertest.Tab) {
		bill(m, "tyrell")
		m.ask("POST", "v1/jobs", `{"name":"ship","schedule":"@manually","command":"test -e `+dir+`/tyrell"}`)
		m.ask("POST", "v1/jobs/ship/bookings?key=order/1", "")
		m.ask("POST", "v1/jobs/ship/bookings?key=order/2", "")
		m.until("both have failed", func() bool { return len(executionsOf(m, "ship", "state=failed")) == 2 })
		b := openNow(m, "ship")
		fix(m, "tyrell")
		b.Press("Retry all 2…")
		matches(b, "dialog", "Retry 3 executions.*ship bookings")
		inspect(b, "owed-retry-bookings")
		b.Press("Retry")
		b.Says("3 executions retried.")
		b.Says("All is well.")
	}}, {"work that is dismissed meanwhile is not retried", func(m *member, _ *browsertest.Tab) {
		bill(m, "stark", "wayne")
		b := openNow(m, "wayne")
		b.Press("Retry all 2…")
		matches(b, "dialog", "stark")
		m.ask("POST", "v1/jobs/invoice/dismiss", "{}")
		b.Expect("409")
		b.Press("Retry")
		b.Says("0 executions retried. 2 refused.")
		inspect(b, "owed-retry-late")
	}}, {"many are folded, and dismissed together", func(m *member, b *browsertest.Tab) {
		bill(m, "a", "b", "c", "d", "e", "f", "g", "globex")
		visit(b, "jobs")
		matches(b, ".needs", "customer=g.*6 more")
		inspect(b, "owed-list")
		b.Press("6 more")
		b.Says("It has unfinished work.")
		b.Press("3 more")
		inspect(b, "owed-job")
		pressIn(b, "customer=a", "Dismiss")
		b.Press("Also dismiss all other unfinished work of invoice")
		b.Press("Dismiss")
		b.Wait(`!document.querySelector(".attention-notices")`)
	}}, {"a cure fills in its date and values", func(_ *member, b *browsertest.Tab) {
		browsertest.JS[bool](b, `import("/ui/attention.js").then(({ cureButton }) => (cureButton({ job: "invoice",
			cure: { action: "run", job: "invoice", date: "2020-02-03", params: { customer: "acme" } } }).click(), true))`)
		b.Wait(`[...document.querySelectorAll("dialog :is(input, textarea)")].map((i) => i.value).join() === "acme,2020-02-03,,"`)
	}}})
}

func TestSilentTroubleHasACure_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	playStories(t, []story{{"a problem without a job is acknowledged", func(m *member, b *browsertest.Tab) {
		m.ask("POST", "v1/schedule/pause", "")
		defer m.ask("POST", "v1/schedule/resume", "")
		m.ask("PUT", "v1/pauses/move", `{"pause":"move","jobs":["db-*"],"from":"2020-01-01T00:00:00Z"}`)
		defer m.ask("DELETE", "v1/pauses/move", "")
		visit(b, "")
		matches(b, ".problems", `move.*· since `)
		b.Press("Acknowledge: pause:move")
		b.Fill("Note", "until the new rack is there")
		inspect(b, "problems-acknowledge")
		b.Press("Acknowledge")
		matches(b, ".problems .acknowledged", "Acknowledged by .*the new rack")
		inspect(b, "problems-now")
		b.Press("Acknowledge: schedule-paused")
		b.Press("Acknowledge")
		b.Says("Nothing new needs attention.")
		b.Press("Unacknowledge: schedule-paused")
		matches(b, "h1", "The schedule is paused")
	}}, {"stuck, disabled and without a secret", func(m *member, b *browsertest.Tab) {
		m.ask("PUT", "v1/secrets/sftp", `{"value":"a long password"}`)
		m.ask("POST", "v1/jobs:apply", `
- {name: sync, schedule: "@manually", notify: {slow_after: 1s}, command: "sleep 600"}
- {name: export, schedule: "@manually", command: "true"}
- {name: clean, needs: [{job: export}], disabled: true, command: "true"}
- {name: load, needs: [{job: clean}], command: "true"}
- {name: upload, schedule: "@every 1h", executor: shell, executor_config: {command: "true", env: "P=secret://sftp"}}`)
		m.ask("DELETE", "v1/secrets/sftp?force=true", "")
		m.ask("POST", "v1/jobs/sync/run", "")
		m.run("export", 1)
		matches(b, "nav .count", "^3$")
		visit(b, "jobs")
		matches(b, `.jobs-rows li:has(.name > a[href="#/jobs/sync"])`, "running.*stuck.*Cancel")
		inspect(b, "kinds-list")
		visit(b, "")
		b.Says("3 things need attention.")
		inspect(b, "kinds-now")
		b.Press("Cancel sync")
		b.Press("Cancel the execution")
		b.Press("Enable clean")
		b.Press("Set the secret upload")
		b.Fill("Value", "another password")
		b.Press("Save")
		b.Says("All is well.")
	}}})
}

func TestOneButtonEndsAPileOfHangingExecutions_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	playStories(t, []story{{"a check hangs each time", func(m *member, b *browsertest.Tab) {
		m.ask("POST", "v1/jobs:apply", `
- {name: check, schedule: "@every 1s", notify: {slow_after: 1s}, command: "sleep 600"}
- {name: dump, schedule: "@manually", command: "true", tags: {host: db1}}`)
		m.until("the pile is listed", func() bool { return strings.Contains(string(m.ask("GET", "v1/attention", "")), "--all") })
		m.ask("POST", "v1/jobs/check/toggle", "")
		visit(b, "jobs")
		matches(b, `.jobs-rows li:has(.name > a[href="#/jobs/dump"])`, "on host=db1")
		inspect(b, "pile-list")
		visit(b, "")
		b.Press("Cancel all check")
		inspect(b, "pile-cancel")
		b.Press("Cancel them")
		m.until("none runs", func() bool {
			return strings.TrimSpace(string(m.ask("GET", "v1/jobs/check/executions?state=running", ""))) == "[]"
		})
		visit(b, "jobs/check")
		matches(b, ".history", "cancelled")
		inspect(b, "pile-history")
	}}})
}

// openNow opens the overview once it has a text. Later rows would wait behind a button.
func openNow(m *member, last string) *browsertest.Tab {
	m.until(last+" is listed", func() bool { return strings.Contains(string(m.ask("GET", "v1/overview", "")), last) })
	return open(m.t, m, "")
}

func TestDoubtfulResultsAreAskedAbout_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	playStories(t, []story{{"a chain is continued, and redone", func(m *member, b *browsertest.Tab) {
		m.ask("POST", "v1/jobs:apply", `
- {name: count, schedule: "@manually", command: "echo rows=5 >> $ORRERY_RESULTS; false"}
- {name: load, needs: [{job: count}], params: {rows: {}}, command: "echo loaded $rows"}`)
		m.ask("POST", "v1/jobs/count/run?wait=1m", "")
		goTo(b, "executions/1")
		b.Expect("409")
		b.Press("Mark as done")
		b.Says("The execution counts as a success without running")
		b.Press("Mark as done")
		b.Says("has written for rows")
		inspect(b, "done-question")
		b.Press("Continue")
		b.Wait(`location.hash.endsWith("/2")`)
		m.until("load has succeeded", func() bool { return len(executionsOf(m, "load", "state=succeeded")) > 0 })
		goTo(b, "executions/3")
		b.Press("Redo in its chain")
		b.Says("All jobs after it run again too")
		inspect(b, "redo")
		b.Press("Redo")
		b.Says("to redo execution 3")
		b.Says("loaded 5")
	}}})
}
