package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/browsertest"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
	"github.com/orrery-scheduler/orrery/sim"
	"github.com/orrery-scheduler/orrery/sim/promise"
	"github.com/orrery-scheduler/orrery/sim/report"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

var pictures = flag.String("pictures", "", "write what the pages look like into this folder")

// reportOf returns the report of a scenario.
func reportOf(t *testing.T, args ...string) []byte {
	t.Helper()
	file := filepath.Join(t.TempDir(), "run.html")
	got := call(t, "", append([]string{"report", "-o", file}, args...)...)
	if got.code != 0 || !strings.Contains(got.out, "run.html: ") {
		t.Fatalf("sim report %v: exit code %d\n%s%s", args, got.code, got.out, got.err)
	}
	page, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return page
}

func TestReportCommand(t *testing.T) {
	cases := map[string]expected{
		"to standard output": {args: []string{tiny, "-o", "-"}, out: "<!DOCTYPE html>"},
		"a broken run is drawn": {
			args: []string{folder + "/caught", "-o", "-"},
			out:  "caught by retries-bounded, as expected",
		},
		"the line to do it again": {
			args: []string{tiny, "--seed", "9", "-o", "-"},
			out:  "go run ./cmd/sim run testdata/tiny --seed 9",
		},
		"no scenario":   {code: 2, err: "name a scenario"},
		"two scenarios": {args: []string{tiny, tiny}, code: 2, err: "name one scenario, not 2\n"},
		"a folder":      {args: []string{folder}, code: 2, err: "contains 2 scenarios: name one"},
		"a file that cannot be": {
			args: []string{tiny, "-o", "nowhere/run.html"},
			code: 2,
			err:  "write the report: open nowhere/run.html: no such file or directory\n",
		},
	}
	checkCalls(t, cases, "report")
}

// TestReportPage_long uses reports in a browser.
func TestReportPage_long(t *testing.T) {
	longtest.Only(t)
	ctx := browsertest.Start(t)
	t.Chdir("../..") // so that the pages show the usual paths
	failover := reportOf(t, "scenarios/leader-failover")
	t.Run("from a file", func(t *testing.T) { viewRun(t, openTab(t, ctx, failover, false)) })
	t.Run("from a server", func(t *testing.T) {
		b := openTab(t, ctx, failover, true)
		b.Check("the run is there", `report.run.n > 100000 && report.run.jobs.length > 5`)
	})
	t.Run("by the keyboard", func(t *testing.T) { usesKeys(t, openTab(t, ctx, failover, false)) })
	t.Run("in the dark", func(t *testing.T) { viewInDarkMode(t, openTab(t, ctx, failover, false)) })
	t.Run("of a broken run", func(t *testing.T) {
		followsEvidence(t, openTab(t, ctx, reportOf(t, "scenarios/must-fail/ignore-lease"), false))
	})
	t.Run("of a large run", func(t *testing.T) { viewLargeRun(t, ctx) })
	t.Run("of no run", func(t *testing.T) {
		b := openTab(t, ctx, fakeReport(t, 0, 0, 0), false)
		b.Keys("]" + kb.ArrowDown + "+e" + kb.Enter)
		b.Check("there is nothing", `report.run.n === 0`)
	})
}

// The test browser must notice console errors and requests to other hosts.
func TestPageErrorsAreDetected_long(t *testing.T) {
	longtest.Only(t)
	page := `<!DOCTYPE html><script>document.documentElement.dataset.ready = "yes"; window.report = { times: { frames: 1 } }; console.error("oh")</script><img src="http://127.0.0.1:9/x.png">`
	b := openTab(t, browsertest.Start(t), []byte(page), false)
	b.Settle()
	seen := strings.Join(b.Troubles(), "\n")
	if !strings.Contains(seen, "console: ") || !strings.Contains(seen, "request: http://127.0.0.1:9/x.png") {
		t.Errorf("seen: %s", seen)
	}
}

// rowOf finds the row of a message in the middle of the run that has causes and effects.
const rowOf = `(() => { const r = report.run; for (let i = r.firstAt(r.end / 2); i < r.n; i++)
	if (r.kind[i] === 3 && r.title(i) === "RunAttempt" && r.chain(i).length > 4 && r.effects(i).length) return i; })()`

func viewRun(t *testing.T, b *browsertest.Tab) {
	b.Picture(*pictures, "leader-failover")
	row := browsertest.JS[int](b, rowOf)
	browsertest.JS[bool](b, fmt.Sprintf(
		`(report.view.show(report.run.at[%[1]d] - 12000, report.run.at[%[1]d] + 12000), true)`,
		row,
	))
	b.Settle()
	click(b, "lanes", browsertest.JS[[2]float64](b, fmt.Sprintf(
		`[report.view.x(report.run.at[%[1]d]), report.view.laneY(report.run.lane[%[1]d])]`,
		row,
	)))
	b.Check("a click chooses what is there", `report.view.chosen.type === "event"`)
	browsertest.JS[bool](b, fmt.Sprintf(`(report.choose({ type: "event", i: %d }), true)`, row)) // events may overlap
	b.Check(
		"the panel describes the event",
		`/RunAttempt/.test(panel.querySelector("h2").textContent) && panel.querySelectorAll(".events").length === 2`,
	)
	b.Check("with its message's step", fmt.Sprintf(`panel.textContent.includes(String(report.run.step[%d]))`, row))
	b.Picture(*pictures, "message")
	browsertest.JS[bool](b, `(panel.querySelector(".event").click(), true)`)
	b.Check("a click on the cause goes there", fmt.Sprintf(`report.view.chosen.i === report.run.cause[%d]`, row))
	b.Check("and the address names it", `location.hash === "#step=" + report.run.step[report.view.chosen.i]`)
	b.Keys("}")
	b.Check("and back to an effect", fmt.Sprintf(`report.run.cause[report.view.chosen.i] === report.run.cause[%d]`,
		row))

	before := browsertest.JS[float64](b, `report.view.to - report.view.from`)
	browsertest.JS[bool](b, `(document.getElementById("lanes").dispatchEvent(new WheelEvent("wheel", { deltaY: 300, clientX: 900, clientY: 300, bubbles: true, cancelable: true })), true)`)
	b.Check("the wheel zooms", fmt.Sprintf(`report.view.to - report.view.from > %v * 1.2`, before))
	middle := browsertest.JS[float64](b, `report.view.from`)
	b.Do(chromedp.DragAndDropXY(1000, 300, 700, 300))
	b.Check("a drag pans", fmt.Sprintf(`report.view.from > %v`, middle))
	b.Check("an attempt is drawn and can be chosen", `(() => { report.view.all(); report.choose({ type: "bar", i: 5 }, true); return /^Attempt /.test(panel.querySelector("h2").textContent) && panel.querySelectorAll(".event").length > 1; })()`)
	b.Check("the text needs no script", `document.querySelectorAll(".promises li").length > 10`)
}

func usesKeys(t *testing.T, b *browsertest.Tab) {
	whole := browsertest.JS[float64](b, `report.view.to - report.view.from`)
	b.Keys("++++++")
	b.Check("plus zooms", fmt.Sprintf(`report.view.to - report.view.from < %v / 15`, whole))
	from := browsertest.JS[float64](b, `report.view.from`)
	b.Keys(kb.ArrowRight)
	b.Check("an arrow pans", fmt.Sprintf(`report.view.from > %v`, from))
	b.Keys(kb.ArrowDown + kb.ArrowDown)
	b.Check("arrows choose a lane", `report.run.lanes[report.view.lane].name === "m2"`)
	b.Keys("]]")
	b.Check(
		"brackets choose its events",
		`report.run.lanes[report.run.lane[report.view.chosen.i]].name === "m2" && !panel.hidden`,
	)
	b.Check(
		"a screen reader announces the event",
		`says.textContent === panel.querySelector("h2").textContent && says.textContent !== ""`,
	)
	b.Keys("[" + kb.Enter)
	b.Check("enter goes into the panel", `panel.contains(document.activeElement)`)
	b.Keys(kb.Escape)
	b.Check("escape lets go", `panel.hidden && document.activeElement === lanes`)
	b.Keys("/")
	b.Check("a slash searches", `document.activeElement === search`)
	browsertest.JS[bool](b, `(search.value = "", true)`) // a real key would not have typed it
	b.Keys("became leader" + kb.Enter)
	b.Check(
		"what it finds is chosen",
		`report.view.found.length > 3 && report.run.title(report.view.chosen.i).startsWith("became leader")`,
	)
	b.Picture(*pictures, "search")
	b.Keys(kb.Escape + kb.Home)
	b.Check("home shows all", fmt.Sprintf(`report.view.to - report.view.from === %v`, whole))
	b.Keys("t")
	b.Wait(`rows.children.length > 100`)
	b.Check("the table says what it lists", `/events from 00:00:00.000/.test(caption.textContent)`)
	b.Do(chromedp.EmulateViewport(1000, 640))
	b.Check("another size is drawn in full", `report.view.height.lanes === lanes.getBoundingClientRect().height && report.view.width === lanes.getBoundingClientRect().width`)
	b.Keys("t?")
	b.Check("a question mark helps", `help.open`)
	b.Keys(kb.Escape)
	b.Check("and escape closes it", `!help.open`)
}

func viewInDarkMode(t *testing.T, b *browsertest.Tab) {
	light := browsertest.JS[string](b, `report.paint.bg`)
	b.Look(1340, 900, true)
	b.Check("the page follows the system", fmt.Sprintf(`report.paint.bg !== %q`, light))
	b.Picture(*pictures, "dark")
	b.Keys("d")
	b.Check("the light theme can be selected", fmt.Sprintf(`report.paint.bg === %q`, light))
}

func followsEvidence(t *testing.T, b *browsertest.Tab) {
	browsertest.JS[bool](b, `(document.querySelector("[data-evidence]").click(), true)`)
	b.Check("its moment is in sight", `(() => { const e = report.run.evidence[0]; return report.view.from < e.at && e.at < report.view.to && report.view.to - report.view.from <= 20e6; })()`)
	b.Check("its members and its job are marked", `report.view.named.lanes.map((l) => report.run.lanes[l].name).join() === "m4,m5" && report.run.jobs[report.view.named.jobs[0]].name === "long"`)
	b.Check("its attempt is chosen", `report.view.chosen.type === "bar" && /long 1\.0\.2/.test(panel.textContent)`)
	browsertest.JS[bool](b, `(report.view.show(30e6, 150e6), true)`)
	b.Picture(*pictures, "broken")
	b.Keys(kb.Escape + kb.Home + "e")
	b.Check("the key finds it, too", `report.view.to - report.view.from <= 20e6`)
}

// viewLargeRun checks that a report of 200 members over ten minutes, with more records than a page holds,
// opens and scrolls quickly. It logs the times; the limits are generous, because the machine may be busy.
func viewLargeRun(t *testing.T, ctx context.Context) {
	started := time.Now()
	page := fakeReport(t, 205, 10*time.Minute, 1_200_000)
	built := time.Since(started)
	b := openTab(t, ctx, page, false)
	b.Check("all members have a lane", `report.view.shown.length === 205`)
	b.Check("what was left out is said", `/\d+ gossip packets/.test(story.textContent)`)
	b.Picture(*pictures, "large")
	first := browsertest.JS[float64](b, `report.times.first`)
	whole := browsertest.JS[float64](b, steps(`view.pan(0.02)`, 20))
	browsertest.JS[bool](b, `(report.view.show(300e6, 310e6), true)`)
	b.Settle()
	near := browsertest.JS[float64](b, steps(`view.pan(0.1)`, 20))
	browsertest.JS[bool](b, `(report.view.show(300e6, 300.2e6), true)`)
	b.Settle()
	b.Picture(*pictures, "large-near")
	t.Logf("%d events in %.1f MB, built in %v; first frame after %.0f ms, the slowest of 20 pan steps at best %.0f ms over all, %.0f ms over 10 s",
		browsertest.JS[int](b, `report.run.n`), float64(len(page))/1e6,
		built.Round(time.Millisecond), first, whole, near)
	if first > 30_000 || whole > 1000 || near > 1000 {
		t.Error("the page freezes")
	}
}

// steps returns the drawing time of the slowest of n steps, in the best of five rounds. A slow page is slow in
// every round; a busy machine is not.
func steps(step string, n int) string {
	return fmt.Sprintf(`(() => { const { view } = report; let best = Infinity;
		for (let round = 0; round < 5; round++) {
			let worst = 0;
			for (let i = 0; i < %d; i++) { const began = performance.now(); %s; report.draw(); worst = Math.max(worst, performance.now() - began); }
			best = Math.min(best, worst);
		}
		return best; })()`, n, step)
}

// fakeReport returns the report of a fake run whose members gossip, send heartbeats and run a job.
func fakeReport(t *testing.T, members int, lasts time.Duration, records int) []byte {
	t.Helper()
	h := &promise.History{Start: time.Date(2026, 1, 5, 0, 0, 0, 0, time.UTC), End: lasts}
	for i := range members {
		h.Members = append(h.Members, promise.Member{Name: fmt.Sprint("m", i+1), Server: i < 5})
	}
	trace := report.NewRecorder()
	for i := range members / 10 {
		from := lasts / time.Duration(members/10) * time.Duration(i)
		h.Crashes = append(h.Crashes, promise.Crash{Member: h.Members[i].Name, At: from})
		h.Faults = append(h.Faults, promise.Fault{
			Verb:    "crash",
			Text:    "crash " + h.Members[i].Name,
			Members: []string{h.Members[i].Name},
			From:    from,
			To:      from + 20*time.Second,
		})
	}
	if members > 0 {
		h.Leaders = []promise.Leadership{{Member: "m2", Term: 1, To: -1}}
	}
	step := uint64(0)
	for i := range records / 3 {
		at := lasts * time.Duration(i) / time.Duration(records/3)
		for _, f := range h.Faults {
			if f.To > at-lasts/time.Duration(records/3) && f.To <= at {
				step++
				trace.Take(sim.Record{
					Step:   step,
					At:     at,
					Kind:   sim.Noted,
					Member: f.Members[0],
					What:   "started, incarnation 2",
				})
			}
		}
		from, to := h.Members[i*7%members].Name, h.Members[(i*7+i%13+1)%members].Name
		what := []string{"gossip packet", "raft frame", "Heartbeat", "RunAttempt"}[min(3, i%9)%4]
		trace.Take(sim.Record{Step: step + 1, At: at, Kind: sim.Sent, Member: from, Actor: to, What: what})
		trace.Take(sim.Record{
			Step:   step + 2,
			Cause:  step + 1,
			At:     at + time.Millisecond,
			Kind:   sim.Arrived,
			Member: to,
			Actor:  from,
			What:   what,
		})
		trace.Take(sim.Record{
			Step:   step + 3,
			Cause:  step + 2,
			At:     at + time.Millisecond,
			Kind:   sim.Delivered,
			Member: to,
			Actor:  "executor",
			What:   what,
		})
		step += 3
	}
	page, err := report.Page(report.Run{
		Scenario: &scenario.Scenario{Name: "made-up"}, Result: &sim.Result{History: h, Virtual: lasts}, Trace: trace,
		Title: "made-up", Word: "kept", Good: true,
	})
	if err != nil {
		t.Fatal(err)
	}
	return page
}
