//go:build linux

package web_test

import (
	"fmt"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

func TestAHistoryThatIsCutShortSaysSo_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	m := start(t)
	m.ask("POST", "v1/jobs", `{"name":"report","command":"true","history":4,"params":{"customer":{}}}`)
	for customer := range 6 {
		m.ask("POST", "v1/jobs/report/run?wait=30s", fmt.Sprintf(`{"customer":"%d"}`, 40+customer))
	}
	b := open(t, m, "jobs/report")
	b.Says("The history is complete only since")
	b.Says("Earlier executions are not counted")
	b.Picture(*pictures, "history-cut")
	b.Press("More filters and CSV")
	b.Says("4 executions")
	b.Says("The history is complete only since")
	b.Wait(`(() => {
		const input = document.querySelector("[placeholder='name=value']");
		input.value = "customer=43";
		return input.dispatchEvent(new Event("change"));
	})()`)
	b.Wait(`document.querySelectorAll(".all-runs li").length === 1 && document.querySelector(".all-runs").textContent.includes("43")`)
	b.Picture(*pictures, "history-filters")
}
