//go:build linux

package web_test

import (
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

// Each page shows something that it can only take from a field beside one of the API's texts.
func TestTextsAreShownByTheirFields_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	m := start(t)
	m.ask("POST", "v1/jobs", `{"name":"ship","schedule":"0 0 9 1 1 * 2100","timezone":"Asia/Tokyo",`+
		`"command":"sh -c 'echo boom; exit 3'"}`)
	m.run("ship", 1)
	m.ask("PUT", "v1/calendars/none", `{"calendar":"none","dates":[]}`)
	m.ask("PUT", "v1/pauses/nights", `{"pause":"nights","jobs":["other"],"schedule":"0 1 * * *","for":"1h",`+
		`"days":{"except":["none"]}}`)
	m.ask(
		"PUT", "v1/pauses/newyear", `{"pause":"newyear","from":"2099-12-31T23:00:00Z","until":"2100-01-01T03:00:00Z"}`,
	)

	b := open(t, m, "executions/1")
	b.Says("It failed on")
	b.Picture(*pictures, "fields-execution")

	b = open(t, m, "jobs/ship")
	b.Wait(`document.querySelector(".failure pre")?.textContent.startsWith("boom")`)
	b.Says("paused until 03:00 (newyear)") // 12:00 in the job's zone
	b.Press("Did it run?")
	b.Wait(`document.querySelector("p > time[datetime^='2100-01-01T00:00']")`)
	b.Picture(*pictures, "fields-job")

	b = open(t, m, "calendar")
	b.Wait(`[...document.querySelectorAll("p.amber")].some((p) => p.textContent === "the calendar is empty")`)
	b.Wait(`[...document.querySelectorAll(".why a")].some((a) => a.textContent === "pause nights" && ` +
		`a.hash.includes("pauses/nights"))`)
	b.Picture(*pictures, "fields-calendar")

	b = open(t, m, "new")
	b.Wait(`document.querySelector("textarea")`)
	b.Fill("Definition", "name: other\nschedule: '@daily'\ncommand: 'true'\ncolour: red\n")
	b.Says(`ignored: unknown field "colour"`)
	b.Check("the line is marked", `document.querySelectorAll("pre .odd").length === 1`)
	b.Picture(*pictures, "fields-editor")

}
