//go:build linux

package web_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/browsertest"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

// TestWritingAndPlanning_long follows a developer and a lead through the pages, on one agent with two slots.
// Twelve jobs start at 02:00 on a distant day, so nothing depends on the time of the test.
func TestWritingAndPlanning_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	agent, browser := start(t, "--slots", "2"), browsertest.Start(t)
	jobs := []string{`{"name":"poll","schedule":"0 0 * 9 3 * 2100","executor":"shell","command":"true","metadata":{"orrery/move":"1s"}}`}
	for i := range 12 {
		jobs = append(jobs, fmt.Sprintf(`{"name":"dump-%02d","schedule":%q,"executor":"shell","command":"true"}`,
			i, crowded))
	}
	agent.ask("POST", "v1/jobs:apply", "["+strings.Join(jobs, ",")+"]")
	for _, story := range []struct {
		name string
		play func(*testing.T, *member, *browsertest.Tab)
	}{
		{"a draft is tested", testsADraft},
		{"the preview fits its column", fitsThePreview},
		{"a quiet minute is offered", takesAQuietMinute},
		{"a crowd is found and moved", movesACrowd},
		{"better times are suggested", takesASuggestion},
		{"a chain is a grid", readsAChain},
	} {
		t.Run(story.name, func(t *testing.T) {
			m := *agent
			m.t = t
			b := browsertest.Open(t, browser, m.page("cluster"), m.url)
			b.Wait(drawn)
			b.Look(1300, 900, false)
			browsertest.JS[bool](b, `(localStorage.setItem("orrery.zone", "UTC"), true)`)
			story.play(t, &m, b)
		})
	}
}

const crowded = "0 0 2 9 3 * 2100"

func goTo(b *browsertest.Tab, path string) {
	b.T.Helper()
	browsertest.JS[bool](b, fmt.Sprintf(`(location.hash = %q, true)`, "#/"+path))
}

// wantCrowded checks how many jobs start at 02:00.
func wantCrowded(m *member, want int) {
	m.t.Helper()
	if got := strings.Count(string(m.ask("GET", "v1/jobs?search=dump&fields=schedule", "")), crowded); got != want {
		m.t.Errorf("%d jobs start at 02:00, want %d", got, want)
	}
}

// wantUsable checks the page as it is now in both themes, and on a phone.
func wantUsable(b *browsertest.Tab) {
	b.T.Helper()
	for _, dark := range []bool{true, false} {
		b.Look(390, 844, dark)
		for _, text := range browsertest.JS[[]string](b, faint) {
			b.T.Errorf("dark %v: contrast is too low: %s", dark, text)
		}
	}
	b.Check("it fits a phone", `document.documentElement.scrollWidth <= 390`)
	for _, nameless := range namelessControls(b) {
		b.T.Errorf("a control has no name: %s", nameless)
	}
	wantWholeWords(b, 900)
	b.Look(1300, 900, false)
}

func testsADraft(t *testing.T, m *member, b *browsertest.Tab) {
	var notified atomic.Int32
	hook := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { notified.Add(1) }))
	defer hook.Close()
	draft := func(command string) string {
		return fmt.Sprintf("name: report\nschedule: \"@manually\"\nexecutor: shell\nexecutor_config:\n  shell: true\n  env: KEY=secret://db\n  command: %q\nnotify: {on: always, after: {url: %q}}\n", command, hook.URL)
	}
	m.ask("PUT", "v1/secrets/db", `{"value":"hidden-word"}`)
	m.ask("POST", "v1/jobs", `{"name":"report","schedule":"@manually","executor":"shell","command":"echo saved"}`)
	m.ask("POST", "v1/jobs", `{"name":"send","parent_job":"report","executor":"shell","command":"true"}`)
	says := func(part, text string) {
		t.Helper()
		b.Wait(fmt.Sprintf(`document.querySelector(".test-run %s")?.innerText.includes(%q)`, part, text))
	}

	goTo(b, "jobs/report/edit")
	b.Fill("Definition", draft(`echo "$ORRERY_JOB has ${#KEY}: $KEY"; exit 3`))
	b.Press("Test run")
	b.Press("Start")
	says(".test-output", "report has 11: [redacted]")
	says(".outcome", "exit code 3")
	b.Check("the output is beside the text", `(([text, output]) => output.left >= text.right && output.top < text.bottom)([".editor", ".test-output"].map((s) => document.querySelector(s).getBoundingClientRect()))`)
	wantUsable(b)

	stopped := filepath.Join(t.TempDir(), "stopped")
	b.Fill("Definition", draft("trap 'touch "+stopped+"; exit' TERM; echo waiting; sleep 600 & wait"))
	says(".test-note", "The definition has changed")
	b.Press("Test run")
	says(".test-output", "waiting") // while it runs
	b.Press("Stop")
	says(".outcome", "stopped")
	m.until("the command is stopped", func() bool { _, err := os.Stat(stopped); return err == nil })

	b.Fill("Definition", draft("seq 1 2500"))
	b.Press("Test run")
	says(".outcome", "succeeded")
	b.Wait(`document.querySelector(".test-output").innerText.trim().split(/\n+/).join() === ["500 earlier lines not shown", ...Array.from({ length: 2000 }, (_, i) => 501 + i)].join()`)
	job, all := string(m.ask("GET", "v1/jobs/report", "")), string(m.ask("GET", "v1/executions", ""))
	if !strings.Contains(job, "echo saved") || all != "[]" || notified.Load() > 0 {
		t.Errorf("the test runs left %d notifications, the job %s and the executions %s", notified.Load(), job, all)
	}

	b.Press("Save")
	b.Wait(`location.hash === "#/jobs/report"`)
	m.run("report", 1)
	m.until("a real run notifies and starts the next job", func() bool {
		return notified.Load() > 0 && strings.Contains(string(m.ask("GET", "v1/jobs/send/executions", "")), "succeeded")
	})
}

func fitsThePreview(_ *testing.T, m *member, b *browsertest.Tab) {
	m.ask("POST", "v1/jobs", `{"name":"wide","schedule":"@manually","executor":"shell","command":"echo one\necho two"}`)
	goTo(b, "jobs/wide/edit")
	b.Fill(
		"Definition",
		"name: wide\nschedule: 0 0 12 9 3 * 2100\ntimezone: America/Argentina/Buenos_Aires\nexecutor: shell\ncommand: |\n  echo one\n  pg_dump "+strings.Repeat("--table=orders_of_last_year ", 8)+"\n",
	)
	b.Wait(`document.querySelector(".effect .difference") && document.querySelector(".effect .dues")`)
	for _, width := range []int64{1300, 390} {
		b.Look(width, 900, false)
		b.Check(fmt.Sprint("nothing is cut off at ", width), `[...document.querySelectorAll(".effect *")].every((part) => part.getBoundingClientRect().right <= document.querySelector(".effect").getBoundingClientRect().right)`)
	}
}

func takesAQuietMinute(_ *testing.T, _ *member, b *browsertest.Tab) {
	goTo(b, "new")
	b.Fill("Definition", "name: another\nschedule: "+crowded+" # at night\nexecutor: shell\ncommand: \"true\"\n")
	b.Says("12 other jobs start at 02:00, plus 1 frequent job; 02:42 is quiet.")
	wantUsable(b)
	b.Press("Use 02:42")
	b.Says("Runs at 02:42")
	b.Check(
		"only the schedule has changed, and the hint is gone",
		`document.querySelector("textarea").value.includes('\nschedule: "0 42 2 9 3 * 2100" # at night\n') && document.querySelector(".crowd").hidden`,
	)
}

func movesACrowd(_ *testing.T, m *member, b *browsertest.Tab) {
	goTo(b, "calendar?from=2100-03-09")
	b.Says("12 job starts. The busiest hour is Tue 9 Mar 2100, 02:00, with 12 starts.")
	b.Press("Include 1 job that runs hourly or more often")
	b.Says("36 job starts.")
	b.Press("Include jobs that run hourly or more often")
	b.Press("6 more")
	b.Says("dump-10, dump-11")

	b.Press("Move the jobs of 02:00")
	// The page behind it has a link of the same name.
	b.Wait(`document.querySelector("dialog[open] .moved tbody") !== null`)
	b.Press("dump-05")
	b.Wait(`document.querySelector(".moved tbody")?.innerText.includes("02:59") && document.querySelector("dialog footer").innerText.includes("10 jobs")`) // the first stays, too
	wantUsable(b)
	b.Press("Move 10 jobs")
	b.Says("10 jobs moved.")
	b.Wait(`document.querySelectorAll(".minutes > li").length === 11`)
	wantCrowded(m, 2)
	b.Press("Undo")
	b.Wait(`document.querySelectorAll(".minutes > li").length === 1`)
	wantCrowded(m, 12)
}

func takesASuggestion(_ *testing.T, m *member, b *browsertest.Tab) {
	goTo(b, "rehearse?day=2100-03-09&from=01:00&hours=3&takes=3")
	b.Press("Run the rehearsal")
	b.Says("11 of 15 runs start more than 1m late")
	b.Fill("Jobs that may move", "dump-*")
	b.Press("Suggest better times")
	b.Says("That is better than without the suggestion")
	wantUsable(b)
	wantCrowded(m, 12)
	b.Press("Move 11 jobs")
	b.Wait(`!document.querySelector(".suggested") && document.querySelector(".found").innerText.startsWith("All 15 runs start within")`) // rehearsed again
	wantCrowded(m, 1)
	b.Press("Undo")
	b.Says("11 of 15 runs start more than 1m late")
	wantCrowded(m, 12)
}

func readsAChain(t *testing.T, m *member, b *browsertest.Tab) {
	broken := filepath.Join(t.TempDir(), "broken")
	clean, _ := json.Marshal("test ! -e " + broken + " || { echo disk full; exit 1; }")
	m.ask("POST", "v1/jobs:apply", `[{"name":"fetch","schedule":"@manually","executor":"shell","command":"true"},
		{"name":"clean","parent_job":"fetch","executor":"shell","command":`+string(clean)+`},
		{"name":"load","parent_job":"clean","executor":"shell","command":"true"}]`)
	const grid = `[...document.querySelectorAll(".run-grid tbody tr")].map((row) => [...row.cells].map((cell) => cell.textContent || cell.firstChild.className).join(" ")).join(", ")`
	goTo(b, "jobs/load")
	b.Says("The chain has not run yet.")
	m.run("fetch", 1)
	b.Wait(grid + ` === "fetch ✓, clean ✓, load ✓"`)
	if err := os.WriteFile(broken, nil, 0o644); err != nil {
		t.Fatal(err)
	}
	m.run("fetch", 1)
	b.Wait(grid + ` === "fetch ✓ ✓, clean ✓ ✕, load ✓ gap"`)
	b.Says("1 of 2 starts had a failure, in clean.")
	matches(b, `.chain [data-key="load"] .state`, "has not run")
	matches(b, ".job-head", "Its last success was")
	wantUsable(b)
	browsertest.JS[bool](b, `(document.querySelector(".run-grid .is-failed").click(), true)`)
	b.Wait(`document.querySelector(".log")?.innerText.includes("disk full")`)
}
