//go:build linux

package web_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/browsertest"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

// otherDefaults makes the server seem to have other defaults, so that a form which repeats one shows the wrong value.
// It also keeps the body of the last PUT as window.put.
const otherDefaults = `((real) => {
	window.fetch = async (url, o) => {
		if (o?.method === "PUT") window.put = o.body;
		const response = await real(url, o);
		if (!url.endsWith("/v1/defaults")) return response;
		const other = { notify_when: ["slow"], notify_when_unset: [], acknowledge_for: "7h0m0s",
			token_expires: "264h0m0s", backfill_parallel: 3, rehearsal_takes: "13m0s" };
		const names = Object.keys(await response.json()).join();
		if (names !== Object.keys(other).join()) console.error("the test must replace " + names);
		return Response.json(other);
	};
	return true;
})(fetch)`

func TestFormsStartFromTheValuesInForce_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	ticked := func(b *browsertest.Tab, want string) {
		b.T.Helper()
		b.Wait(fmt.Sprintf(
			`[...document.querySelectorAll(".edit-news :checked:enabled")].map((box) => box.name).join(" ") === %q`, want))
	}
	holds := func(b *browsertest.Tab, selector, want string) {
		b.T.Helper()
		b.Wait(fmt.Sprintf(`document.querySelector(%q)?.value === %q`, selector, want))
	}
	stored := func(m *member, path, want string) {
		m.t.Helper()
		m.until(path+" has "+want, func() bool { return strings.Contains(string(m.ask("GET", path, "")), want) })
	}
	savesNoList := func(m *member, b *browsertest.Tab, button string) {
		b.T.Helper()
		b.Press(button)
		b.Says("Settings saved.")
		if config := string(m.ask("GET", "v1/cluster/config", "")); strings.Contains(config, "notify_when") {
			b.T.Errorf("the settings are %s", config)
		}
	}
	const all = `["failure","recovery","missed","slow","late"]`
	playStories(t, []story{{"a tick adds to the events of a job", func(m *member, b *browsertest.Tab) {
		m.ask("POST", "v1/jobs", `{"name":"report","schedule":"0 0 2 * * * 2024,2100","command":"false"}`)
		visit(b, "jobs/report/edit")
		ticked(b, "failure recovery missed late")
		inspect(b, "defaults-editor")
		b.Press("it takes too long")
		b.Press("it takes too long")
		b.Check("a tick that is taken back leaves no list", `!document.querySelector("textarea").value.includes("notify")`)
		ticked(b, "failure recovery missed late")
		b.Press("it takes too long")
		b.Press("Save")
		stored(m, "v1/jobs/report", `"when":`+all)
	}}, {"another setting leaves the events at their default", func(m *member, b *browsertest.Tab) {
		m.ask("POST", "v1/jobs", `{"name":"report","schedule":"0 0 2 * * * 2024,2100","command":"false"}`)
		b.Press("Change the settings")
		b.Fill("Time zone for jobs that set no timezone", "Asia/Tokyo")
		b.Press("Save")
		b.Says("this changes the due times of 1 job")
		inspect(b, "settings-confirm-zone")
		savesNoList(m, b, "Change anyway")
		visit(b, "jobs/report")
		b.Says("Tokyo") // without a reload
	}}, {"a setting asks before it deletes history", func(m *member, b *browsertest.Tab) {
		b.Press("Change the settings")
		b.Wait(`document.querySelector("dialog [name=history_max_age]") !== null`)
		browsertest.JS[bool](b, `(document.querySelector("[name=history_max_age]").value = "72h", true)`)
		b.Press("Save")
		b.Says("executions will be kept for 3 days instead of 30 days")
		inspect(b, "settings-confirm")
		stored(m, "v1/cluster/config", `"history_max_age":"720h`)
		b.Press("Change anyway")
		stored(m, "v1/cluster/config", `"history_max_age":"72h`)
		b.Says("history_max_age from 720h0m0s to 72h0m0s")
	}}, {"a tick adds to the events of the cluster", func(m *member, b *browsertest.Tab) {
		b.Says("failure, recovery, missed, late")
		b.Press("Change the settings")
		b.Press("slow")
		browsertest.JS[bool](b, `(document.querySelector("dialog footer").scrollIntoView(), true)`)
		inspect(b, "defaults-cluster")
		b.Press("Save")
		stored(m, "v1/cluster/config", `"notify_when":`+all)
	}}, {"no script repeats a default", func(m *member, b *browsertest.Tab) {
		b.Expect("400") // the backfill has no due times
		browsertest.JS[bool](b, otherDefaults)
		b.Press("Change the settings")
		holds(b, "[name=notify_when]:checked", "slow")
		visit(b, "rehearse")
		holds(b, "[name=takes]", "13")
		m.run("report", 1)
		visit(b, "jobs/report")
		b.Press("Backfill…")
		holds(b, "dialog [type=number]", "3")
		b.Press("Cancel")
		b.Press("Acknowledge: report")
		matches(b, "dialog option:checked", "7 h")
		b.Press("Acknowledge")
		b.Wait(`window.put === '{"note":""}'`) // with for, it would outlast a success
		b.Press("Unacknowledge: report")
		b.Press("Acknowledge: report")
		holds(b, "dialog select", "")
		browsertest.JS[string](b, `document.querySelector("dialog select").value = "24h"`)
		b.Press("Acknowledge")
		b.Wait(`window.put === '{"note":"","for":"24h","lasting":true}'`)
	}}, {"the default events are stored as no list", func(m *member, b *browsertest.Tab) {
		b.Press("Change the settings")
		b.Press("slow")
		savesNoList(m, b, "Save")
	}}})

	o := newOffice(t)
	o.as(t, "the ticks follow the scope in the text", rootToken, "new", func(t *testing.T, b *browsertest.Tab) {
		o.ask("PUT", "v1/scopes/shop", `{"scope":"shop","run_as":["any"],"notify_when":["missed"]}`)
		ticked(b, "failure recovery missed late")
		b.Fill("Definition", "name: cart\nscope: shop\nschedule: '@manually'\ncommand: 'true'\n")
		ticked(b, "missed late")
		b.Press("it fails")
		b.Press("Save")
		b.Says("cart saved.")
		stored(o.member, "v1/jobs/cart", `"when":["failure","missed","late"]`)
	})
	o.as(t, "a token lasts as long as the server says", rootToken, "tokens", func(t *testing.T, b *browsertest.Tab) {
		browsertest.JS[bool](b, otherDefaults)
		b.Press("New token")
		holds(b, "dialog label:last-child select", "11d")
	})
}
