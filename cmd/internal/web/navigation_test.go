//go:build linux

package web_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/browsertest"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

// TestBackRestoresTheScrollPosition_long in a long list, though its rows load after the page.
func TestBackRestoresTheScrollPosition_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	m := start(t)
	var jobs []string
	for i := range 300 {
		jobs = append(jobs, fmt.Sprintf(
			`{"name":"job-%03d","schedule":"@manually","executor":"shell","command":"true"}`,
			i,
		))
	}
	m.ask("POST", "v1/jobs:apply", "["+strings.Join(jobs, ",")+"]")
	b := open(t, m, "jobs")
	const row = `[...document.querySelectorAll(".jobs-rows .name a")].find((a) => a.textContent === "job-070")`
	const inSight = `(() => { const at = ` + row +
		`?.getBoundingClientRect(); return at && at.top > 0 && at.bottom < innerHeight; })()`
	b.Wait(row)
	browsertest.JS[bool](b, `(`+row+`.scrollIntoView({ block: "center" }), true)`)
	b.Wait(inSight)
	b.Press("job-070")
	b.Says("This job has never run.")
	browsertest.JS[bool](b, `(history.back(), true)`)
	b.Wait(inSight)

	// Enter opens the match for the text as typed, not an earlier result.
	browsertest.JS[bool](b, `(document.querySelector(".finder").click(), true)`)
	b.Wait(`document.querySelector(".find li")`)
	browsertest.JS[bool](b, `(() => {
		const input = document.querySelector(".find input");
		input.value = "job-123";
		input.dispatchEvent(new Event("input"));
		input.dispatchEvent(new KeyboardEvent("keydown", { key: "Enter", cancelable: true }));
		return true;
	})()`)
	b.Wait(`location.hash === "#/jobs/job-123"`)
}

// TestALateAnswerOpensNoPage_long: an action that would open another page does not, once the user has gone elsewhere.
func TestALateAnswerOpensNoPage_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	playStories(t, []story{
		{"save", func(m *member, b *browsertest.Tab) {
			goTo(b, "calendar/new?template=calendar")
			b.Fill("Definition", "calendar: feasts\ndates: [2100-05-09]\n")
			b.Says("Creates feasts")
			leaveDuring(b, "PUT .*/calendars/feasts", "Save", "feasts saved.")
		}},
		{"delete", func(m *member, b *browsertest.Tab) {
			m.ask("POST", "v1/jobs", `{"name":"old","schedule":"@manually","command":"true"}`)
			goTo(b, "jobs/old")
			expectGone(m, b, "v1/jobs/old")
			b.Press("Delete")
			b.Fill("Name of the job", "old")
			leaveDuring(b, "DELETE .*/jobs/old", "Delete", "old deleted.")
		}},
		{"retry", func(m *member, b *browsertest.Tab) {
			m.ask("POST", "v1/jobs", `{"name":"export","schedule":"@manually","command":"false"}`)
			m.run("export", 1)
			goTo(b, "executions/"+executionsOf(m, "export", "")[0].ID)
			b.Press("Retry")
			b.Wait(`document.querySelector("dialog[open]")`)
			leaveDuring(b, "POST .*/retry", "Retry", "export")
		}},
	})
}

// leaveDuring presses a button, and opens the cluster's page before the request that matches a regular expression is
// answered. That page must stay open after a message has shown the outcome.
func leaveDuring(b *browsertest.Tab, request, button, message string) {
	b.T.Helper()
	browsertest.JS[bool](b, fmt.Sprintf(`((send) => {
		window.fetch = async (url, options) => {
			if (new RegExp(%q).test(options?.method + " " + url)) await new Promise((resolve) => { window.release = resolve; });
			return send(url, options);
		};
		return true;
	})(fetch)`, request))
	b.Press(button)
	b.Wait(`window.release`)
	goTo(b, "cluster")
	b.Says("Pauses")
	browsertest.JS[bool](b, `(release(), true)`)
	shows(b, ".message", message)
	b.Settle()
	b.Check("the page stays", `location.hash === "#/cluster"`)
}
