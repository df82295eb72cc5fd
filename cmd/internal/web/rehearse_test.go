//go:build linux

package web_test

import (
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/browsertest"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

// TestTryAChangeBeforeItIsSaved_alone is the way from a job to what a change would do tomorrow: with a mistake,
// then without, and back from a link.
func TestTryAChangeBeforeItIsSaved_alone(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	m := start(t)
	b := open(t, m, "rehearse")
	b.Press("Run the rehearsal")
	b.Says("Nothing is due.")

	m.ask("POST", "v1/jobs", `{"name":"ship","schedule":"0 */5 * * * *","executor":"shell","command":"true"}`)
	b.Press("Jobs")
	b.Press("ship")
	b.Press("What happens tomorrow?")
	b.Press("Run the rehearsal")
	b.Says("All 288 runs start within 1m.")
	b.Press("Jobs")
	b.Press("ship")
	b.Press("Edit")
	b.Wait(`document.querySelector("textarea")`)
	b.Expect("400") // which the browser logs
	b.Fill("Definition", "name: ship\nschedule: \"61 * * * *\"\nexecutor: shell\ncommand: \"true\"\n")
	b.Press("Rehearse it")
	b.Says("line 2")
	b.Check("the line is marked", `document.querySelectorAll(".wrong").length === 1`)
	b.Fill("Definition", "name: ship\nschedule: \"*/5 * * * *\"\nexecutor: shell\ncommand: \"true\"\ntags: {gpu: \"yes\"}\nstart_deadline: 1m\n")
	b.Press("Run the rehearsal")
	b.Says("288 of 288 runs never start.")
	b.Says("That is worse than without the change: All 288 runs start within 1m.")
	b.Says("288 missed of 288")
	b.Look(390, 800, false)
	b.Check("the comparison fits a phone", `(({ scrollWidth, clientWidth }) => scrollWidth <= clientWidth)(document.querySelector(".beside .body")) && document.documentElement.scrollWidth <= 390`)
	b.Look(1200, 800, false)
	browsertest.JS[bool](b, `(document.querySelector(".stacked a").click(), true)`)
	b.Says("Due next")
	browsertest.JS[bool](b, `(history.back(), true)`)
	b.Says("288 missed of 288") // without another rehearsal
	b.Check("nothing is asked again", `document.querySelector(".under-way").hidden`)
}

// TestWhatThePageOffersCanBeRehearsed_alone rehearses each kind of failure that the form offers.
func TestWhatThePageOffersCanBeRehearsed_alone(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	m := start(t)
	m.ask("POST", "v1/jobs", `{"name":"beat","schedule":"* * * * *","executor":"shell","command":"true"}`)
	browser := browsertest.Start(t)
	form := browsertest.Open(t, browser, m.page("rehearse"), m.url)
	form.Wait(drawn)
	kinds := browsertest.JS[[]string](
		form, `[...document.querySelector("[name=kind]").options].map(({ value }) => value)`,
	)
	if len(kinds) < 7 {
		t.Errorf("the page offers %v", kinds)
	}
	for _, kind := range kinds {
		t.Run(kind, func(t *testing.T) {
			b := browsertest.Open(t, browser, m.page("rehearse?hours=1&fails=all&at=00:10&lasts=10&kind="+kind), m.url)
			b.Wait(drawn)
			b.Press("Run the rehearsal")
			b.Says("without the failure")
		})
	}
}

// TestARehearsalCanBeCancelled_alone: it would take long, and the next one does not wait for it.
func TestARehearsalCanBeCancelled_alone(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	m := start(t)
	m.ask("POST", "v1/jobs", `{"name":"beat","schedule":"* * * * * *","executor":"shell","command":"true"}`)
	b := open(t, m, "rehearse?hours=168")
	b.Press("Run the rehearsal")
	b.Wait(`document.querySelector("progress").value > 0`)
	b.Press("Cancel")
	b.Check(
		"it is no longer under way", `document.querySelector(".under-way").hidden && !document.querySelector(".found")`,
	)
	b.Fill("Hours", "1")
	b.Press("Run the rehearsal")
	b.Says("runs start within 1m.")
}
