//go:build linux

package web_test

import (
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/browsertest"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

func TestATeamSeesItsQuotasFill_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	o := newOffice(t)
	o.ask("POST", "v1/jobs:apply", `
- {scope: shop, description: The web shop, run_as: any, write: [shop-devs], quotas: {jobs: 12, runs: 1, bookings: 5000, tokens: 1}}
- {name: shop-slow, scope: shop, schedule: "@manually", overlap: allow, command: sleep 600}
`)
	o.as(t, "write", o.issue("shop", "write"), "scopes", func(_ *testing.T, b *browsertest.Tab) {
		b.Says("4 of 12 jobs")
		b.Says("0 of 1 executions")
		o.ask("POST", "v1/jobs/shop-slow/run", "")
		o.ask("POST", "v1/jobs/shop-slow/run", "")
		b.Says("1 of 1 executions, 1 waiting")
		b.Check("the full ones stand out", `document.querySelectorAll(".quotas .amber").length === 2`)
		inspect(b, "team-quotas")
	})
}
