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
		jobs = append(jobs, fmt.Sprintf(`{"name":"job-%03d","schedule":"@manually","executor":"shell","command":"true"}`, i))
	}
	m.ask("POST", "v1/jobs:apply", "["+strings.Join(jobs, ",")+"]")
	b := open(t, m, "jobs")
	const row = `[...document.querySelectorAll(".jobs-rows .name a")].find((a) => a.textContent === "job-070")`
	const inSight = `(() => { const at = ` + row + `?.getBoundingClientRect(); return at && at.top > 0 && at.bottom < innerHeight; })()`
	b.Wait(row)
	browsertest.JS[bool](b, `(`+row+`.scrollIntoView({ block: "center" }), true)`)
	b.Wait(inSight)
	b.Press("job-070")
	b.Says("It has never run.")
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
