package orrerytest

import (
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
)

func TestAScopeThatCannotWorkIsSaid_long(t *testing.T) {
	g := newGuarded(t)
	const lacksSecret = "the messages of scope shop cannot be sent: its notify needs the secret hook"
	g.apply(
		`{scope: shop, run_as: [any], members: {team: shop}}`,
		"warning: .*no member can run the jobs of scope shop: .*team=shop",
	)
	g.pipe("", "status", exit.Failed, "no member can run the jobs of scope shop: .*team=shop")
	g.apply(
		`{scope: shop, run_as: [nobody-here]}`,
		"warning: .*no member can run the jobs of scope shop: .*nobody-here",
	)
	g.apply(`{scope: shop, run_as: [any], notify: ["slack secret://hook"]}`, "warning: .*"+lacksSecret)
	g.pipe("", "status", exit.Failed, lacksSecret)

	g.pipe("http://127.0.0.1:1/", "secret set hook --scope shop", exit.OK)
	g.do("status")
	g.do("secret list", "hook .*the notify of shop")
	g.pipe("", "secret delete hook --yes", exit.Conflict, "the notify of scope shop refers to it")
	g.apply(`{scope: other, run_as: [any], notify: ["slack secret://own"]}`)
	g.pipe("x", "secret set hook --scope other", exit.Conflict, "the notify of scope shop refers to it")
	g.pipe("x", "secret set own --scope shop", exit.OK)
	g.do("secret delete own --yes") // another team cannot keep it by naming it
	g.do("secret delete hook --yes --force")
	g.pipe("", "status", exit.Failed, lacksSecret)
}

func TestBookingsAndMovesAreAudited_long(t *testing.T) {
	g := newGuarded(t)
	g.apply(`
- {scope: shop, run_as: [any]}
- {scope: books, run_as: [any]}
- {calendar: sales, scope: shop, dates: [01-01]}
- {name: mail, scope: shop, schedule: "@manually", command: "true"}`)
	g.pipe("x", "secret set key --scope shop", exit.OK)
	g.do("job run mail --key ticket-7")
	g.do("job run mail --at 2h --key later")
	g.do("audit --scope shop", `book_job .*mail.*later`, `book_job .*mail.*ticket-7`)

	g.apply(`[{name: mail, scope: books, schedule: "@manually", command: "true"}, {calendar: sales, scope: books, dates: [01-01]}]`)
	g.pipe("x", "secret set key --scope books", exit.OK)
	g.do(
		"audit --scope shop",
		`move_out .*mail.*to scope books`,
		`move_out .*calendar sales to scope books`,
		`move_out .*secret key to scope books`,
	)
	g.do("audit --scope books", `update_job .*mail`)
}
