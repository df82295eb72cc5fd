//go:build linux

package web_test

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/browsertest"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

// night is a cluster with failing jobs, and a browser. Its scenes run in order.
type night struct {
	m       *member
	browser context.Context
	fixed   string // a job succeeds once this folder has a file with its name
}

// TestANightOnCall_long follows a user with a phone through the pages. Twenty of the jobs sync-00 to sync-23
// fail at first, in that order.
func TestANightOnCall_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	n := night{m: start(t), browser: browsertest.Start(t), fixed: t.TempDir()}
	var jobs []string
	for i := range 24 {
		name := fmt.Sprintf("sync-%02d", i)
		command := fmt.Sprintf(
			"test -e %s/%s && exit 0; seq 1 9; echo retry retry retry; echo retry retry: timed out; exit 28",
			n.fixed, name,
		)
		jobs = append(jobs, fmt.Sprintf(`{"name":%q,"schedule":"@manually","timezone":"Asia/Kathmandu","executor":"shell","command":%q,
			"description":"See [the runbook](%srunbook)."}`, name, command, n.m.url))
	}
	jobs = append(jobs, `{"name":"slow","schedule":"@manually","executor":"shell","command":"sleep 600"}`)
	n.m.ask("POST", "v1/jobs:apply", "["+strings.Join(jobs, ",")+"]")
	for i := range 20 {
		n.m.run(fmt.Sprintf("sync-%02d", i), 1)
	}
	t.Run("visits", func(t *testing.T) { visits(t, n.browser, n.m) })
	t.Run("rows stay in place", n.rowsStayInPlace)
	t.Run("a run asks first", n.aRunAsksFirst)
	t.Run("the job says why", n.theJobSaysWhy)
	t.Run("disabling is undone", n.disablingIsUndone)
	t.Run("many runs are cancelled", n.manyRunsAreCancelled)
	t.Run("pauses and drains", n.pausesAndDrains)
	t.Run("the focus is not lost", n.theFocusIsNotLost)
	t.Run("an old overview is not shown", n.anOldOverviewIsNotShown)
}

func (n night) open(t *testing.T, path string) *browsertest.Tab {
	b := browsertest.Open(t, n.browser, n.m.page(path), n.m.url)
	b.Look(390, 844, false)
	b.Wait(drawn)
	browsertest.JS[bool](b, `(window.messages = new Set(), new MutationObserver(() => {
		for (const message of document.querySelectorAll(".message > span")) messages.add(message.textContent);
	}).observe(document.body, { subtree: true, childList: true, characterData: true }), true)`)
	return b
}

// message waits until a message that matches a regular expression has been shown. It may be gone again.
func message(b *browsertest.Tab, pattern string) {
	b.T.Helper()
	b.Wait(`[...messages].some((text) => /` + pattern + `/.test(text))`)
}

func (n night) fix(t *testing.T, job string) {
	if err := os.WriteFile(filepath.Join(n.fixed, job), nil, 0o644); err != nil {
		t.Fatal(err)
	}
}

// list returns the values of a field in a list of the API.
func (n night) list(t *testing.T, path, field string) (values []string) {
	var all []map[string]any
	if err := json.Unmarshal(n.m.ask("GET", path, ""), &all); err != nil {
		t.Fatal(err)
	}
	for _, one := range all {
		values = append(values, fmt.Sprint(one[field]))
	}
	return values
}

// failingRow is the text of a job's row on the overview.
func failingRow(job string) string {
	return fmt.Sprintf(`document.querySelector('.attention [data-key=%q]')?.innerText`, "failed "+job)
}

func (n night) rowsStayInPlace(t *testing.T) {
	b := n.open(t, "")
	const places = `[...document.querySelectorAll(".attention li")].map((row) => row.dataset.key.split(" ")[1] + " " + Math.round(row.querySelector("button").getBoundingClientRect().top - row.parentNode.getBoundingClientRect().top))`
	b.Says("20 jobs are failing.")
	b.Check("the page does not send the user to a terminal", `!document.body.innerText.includes("orrery job list")`)
	b.Press("Show 12 more")
	before := browsertest.JS[[]string](b, places)
	if len(before) != 20 || !strings.HasPrefix(before[0], "sync-19") || !strings.HasPrefix(before[19], "sync-00") {
		t.Fatalf("the rows are %q", before)
	}

	n.m.run("sync-10", 4)
	n.fix(t, "sync-18")
	for _, job := range []string{"sync-18", "sync-20", "sync-21", "sync-22"} {
		n.m.run(job, 1)
	}
	b.Says("3 new")
	b.Wait(`/since .*\d\d:\d\d, 5 in a row/.test(` + failingRow("sync-10") + `)`)
	b.Wait(`/resolved/.test(` + failingRow("sync-18") + `)`)
	n.m.run("sync-00", 1) // the overview has no room for it any more
	b.Wait(`/since .*, 2 in a row/.test(` + failingRow("sync-00") + `)`)
	if after := browsertest.JS[[]string](b, places); !slices.Equal(after, before) {
		t.Errorf("the buttons have moved from\n%q to\n%q", before, after)
	}

	b.Press("3 new")
	b.Check(
		"the new ones come first, and the resolved one is gone",
		places+`.slice(0, 5).map((row) => row.slice(5, 7)).join() === "22,21,20,19,17"`,
	)
	b.Says("All 22 jobs that need attention")
	b.Wait(`[...document.querySelectorAll(".trend a b")].reduce((sum, b) => sum + Number(b.textContent), 0) === 28`)
	b.Says("Getting worse")
	browsertest.JS[bool](b, `(document.querySelector(".trend a:last-child").click(), true)`)
	b.Says("28 failed")
}

func (n night) aRunAsksFirst(t *testing.T) {
	b := n.open(t, "")
	n.fix(t, "sync-22")
	b.Press("Retry sync-22")
	b.Says("of sync-22?")
	b.Press("Cancel")
	b.Wait(drawn)
	b.Press("Retry sync-22")
	b.Press("Retry")
	message(b, `sync-22 \d+ succeeded`)
	states := n.list(t, "v1/jobs/sync-22/executions?limit=9", "state")
	if !slices.Equal(states, []string{"succeeded", "failed"}) {
		t.Errorf("after one run that was declined and one that was not, the executions are %q", states)
	}
	b.Press("Hide 1 resolved")
	b.Wait(failingRow("sync-22") + ` === undefined`)

	browsertest.JS[bool](b, `(location.hash = "#/jobs/slow", true)`)
	b.Press("Run now")
	b.Press("Run")
	b.Says("Follow the log")
	b.Press("Cancel slow " + n.list(t, "v1/jobs/slow/executions?limit=1", "id")[0])
	message(b, `slow \d+ was cancelled`)
}

func (n night) theJobSaysWhy(t *testing.T) {
	b := n.open(t, "jobs/sync-10")
	b.Says("5 in a row")
	b.Wait(`document.querySelector(".failure pre")?.textContent`) // the output is loaded separately
	b.Check("the last lines are on the first screen", `((pre) => pre.textContent === "7\n8\n9\nretry retry retry\nretry retry: timed out" && pre.getBoundingClientRect().bottom < 500)(document.querySelector(".failure pre"))`)
	b.Check("the runbook is a link", fmt.Sprintf(
		`((a) => a.textContent === "the runbook" && a.href === %q)(document.querySelector(".description a"))`,
		n.m.url+"runbook",
	))

	started, err := time.Parse(time.RFC3339Nano, n.list(t, "v1/jobs/sync-10/executions?limit=1", "started_at")[0])
	if err != nil {
		t.Fatal(err)
	}
	choose := func(zone string) {
		browsertest.JS[bool](b, fmt.Sprintf(`((select) => { select.value = %q; return select.dispatchEvent(new Event("change")); })(document.querySelector(".zone-line select"))`, zone))
	}
	choose("job")
	b.Wait(fmt.Sprintf(`document.querySelector(".history time")?.textContent.endsWith(%q)`,
		started.UTC().Add(5*time.Hour+45*time.Minute).Format("04:05")))
	choose("local")

	b.Press("Full log")
	b.Fill("Search the output, or type a colon and a line number", "retry")
	b.Says("5 of 5")
	b.Press("Previous match")
	b.Says("4 of 5")
	b.Wait(`[...document.querySelectorAll(".log mark")].findIndex((mark) => mark.matches(".current")) === 3`)
}

func (n night) disablingIsUndone(t *testing.T) {
	disabled := func() []string { return n.list(t, "v1/jobs?disabled=true&fields=name", "name") }
	b := n.open(t, "jobs/sync-03")
	b.Press("Disable")
	b.Press("Undo")
	message(b, "sync-03 enabled")
	b.Wait(drawn)
	b.Press("Disable")
	b.Says("sync-03 disabled.")

	browsertest.JS[bool](b, `(location.hash = "#/jobs?search=sync", true)`)
	b.Says("24 jobs match")
	b.Press("Select all jobs shown")
	b.Press("Disable")
	b.Press("Disable 24 jobs")
	b.Says("23 jobs disabled; 1 already was.")
	if got := disabled(); len(got) != 24 {
		t.Errorf("disabled are %q", got)
	}
	b.Press("Cluster") // the way back stays open
	b.Press("Undo")
	message(b, "23 jobs enabled again")
	if got := disabled(); !slices.Equal(got, []string{"sync-03"}) {
		t.Errorf("disabled are %q, want only the one that was before", got)
	}
}

func (n night) manyRunsAreCancelled(t *testing.T) {
	b := n.open(t, "jobs?search=slow")
	b.Says("1 job matches")
	b.Press("Select all jobs shown")
	b.Press("Run")
	b.Press("Run 1 job")
	b.Press("Close")
	b.Press("Cancel them")
	n.m.until("it is cancelled", func() bool {
		return n.list(t, "v1/jobs/slow/executions?limit=1", "state")[0] == "cancelled"
	})
}

func (n night) pausesAndDrains(t *testing.T) {
	n.m.ask("POST", "v1/schedule/pause", "")
	b := n.open(t, "cluster")
	b.Press("Resume: Schedule")
	b.Says("Resume the schedule?")
	b.Press("Resume")
	b.Wait(`!document.querySelector(".banner")`)

	name := n.list(t, "v1/members", "Name")[0]
	b.Press("Drain " + name)
	b.Says("Drain " + name + "?")
	b.Press("Drain " + name)
	b.Says(name + " gets no new work.")
	b.Press("Undo")
	message(b, "gets new work again")
	n.m.run("sync-18", 1)
}

func (n night) theFocusIsNotLost(t *testing.T) {
	b := n.open(t, "jobs")
	browsertest.JS[bool](b, `(document.querySelector(".jobs-rows a").focus(), true)`)
	for range 36 { // a dozen rows, which is more than a screen
		b.Do(chromedp.KeyEvent(kb.Tab))
		b.Wait(`document.activeElement.getBoundingClientRect().bottom <= document.querySelector("nav").getBoundingClientRect().top`)
	}

	var running []string
	for range 2 {
		n.m.ask("POST", "v1/jobs/slow/run", "")
		running = append(running, n.list(t, "v1/jobs/slow/executions?limit=1", "id")[0])
	}
	link := func(id string) string {
		return fmt.Sprintf(`document.querySelector('.columns .panel [data-key=%q] a')`, id)
	}
	browsertest.JS[bool](b, `(location.hash = "#/", true)`)
	b.Wait(`document.querySelector(".now .columns .panel")?.querySelectorAll("li").length === 2`)
	browsertest.JS[bool](b, `(`+link(running[0])+`.focus(), true)`)
	n.m.ask("POST", "v1/jobs/slow/executions/"+running[0]+"/cancel", "")
	b.Wait(`!` + link(running[0]) + ` && document.activeElement === ` + link(running[1]))
	n.m.ask("POST", "v1/jobs/slow/executions/"+running[1]+"/cancel", "")
	b.Wait(`document.activeElement.innerText === "Nothing is running."`)
}

// A phone that is unlocked after an hour shows the page as it was left.
func (n night) anOldOverviewIsNotShown(t *testing.T) {
	b := n.open(t, "")
	said := browsertest.JS[string](b, `(() => {
		const now = Date.now;
		Date.now = () => now() + 3600_000;
		document.dispatchEvent(new Event("visibilitychange"));
		Date.now = now;
		return document.querySelector(".verdict").innerText + document.querySelectorAll(".figure, .attention li").length;
	})()`)
	if said != "Checking…0" {
		t.Errorf("before the new overview has come, the page says %q", said)
	}
	b.Says("jobs are failing")
}
