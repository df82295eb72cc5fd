package orrerytest

import (
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
)

// This follows docs/access/teams.md.
func TestATeamGetsItsScope_long(t *testing.T) {
	admin := newGuarded(t)
	admin.pipe("scope: shop", "job apply -f -", exit.Usage, "run_as: missing")
	admin.apply(`scope: "*"`)
	admin.apply(
		"[{scope: shop, run_as: any, write: [shop-devs]}, {name: payroll, schedule: '@manually', command: 'true'}]",
	)
	admin.do("scope list", `shop`)
	admin.do("scope get shop", `shop-devs`)

	ci := admin.session
	token := strings.TrimSpace(admin.do(
		"token create ci --scope shop --role write --expires 30d", "role write in scope shop",
	))
	ci.addr = strings.Replace(admin.url, "://", "://x:"+token+"@", 1)
	ci.do("whoami", `write in shop`)
	ci.apply("{name: invoices, schedule: '@manually', command: 'echo sent'}")
	ci.do("job export invoices", `scope: shop`)
	ci.pipe("", "job get payroll", exit.NotFound)
	if listed := ci.do("job list", "invoices"); strings.Contains(listed, "payroll") {
		t.Errorf("a foreign job is listed:\n%s", listed)
	}
	admin.until("token list", `ci +shop +write +admin .* \d{4}-\d\d-\d\d\n`)
	admin.pipe("", "scope delete shop --yes", exit.Conflict, "job invoices", "token ci")

	admin.do("token delete ci --scope shop", "deleted ci")
	ci.pipe("", "job list", exit.Denied, "does not know the token")
}
