package orrerytest

import (
	"fmt"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

func TestAMistypedNameGetsASuggestion_long(t *testing.T) {
	s := newSession(t)
	s.apply(`[{name: backup, schedule: "@manually", command: "true"}, {calendar: holidays, dates: [01-01]},
		{resource: database, capacity: 1}]`)
	s.do("pause set deploy --for 1h")
	s.pipe("a long value", "secret set password", exit.OK)
	for _, command := range []string{
		"job get", "job run", "run", "job history", "job delete", "job enable backup", "job next", "job export",
		"job retry", "job attention", "job versions", "execution why", "execution logs", "execution cancel",
		"execution done", "booking list", "logs",
	} {
		if _, err := s.try("", command+" bakcup", exit.NotFound, `did you mean backup\?\n$`); err != nil {
			t.Error(err)
		}
	}
	for command, want := range map[string]string{
		"calendar get holiday": "holidays", "resource queue databse": "database",
		"resume deplyo": "deploy", "member drain n1": "m1", "secret delete pasword": "password",
		"run list": "orrery execution list", "get events": "orrery audit",
	} {
		if _, err := s.try("", command, exit.NotFound, "did you mean "+want); err != nil {
			t.Error(err)
		}
	}

	var many strings.Builder
	for i := range 600 {
		fmt.Fprintf(&many, "- {name: a%d, schedule: '@manually', command: 'true'}\n", i)
	}
	s.apply(many.String())
	s.pipe("", "job get bakcup", exit.NotFound, "did you mean backup")
	s.pipe("", "execution get a99", exit.NotFound, `has no executions\n$`)
}

func TestNoNameOfAnotherScopeIsSuggested_long(t *testing.T) {
	longtest.Only(t)
	m, _, admin := withTwoUsers(t)
	admin.start(m)
	admin.apply("[{scope: shop, run_as: [any]}, {scope: finance, run_as: [any]}]")
	admin.apply(twoTeams)
	admin.pipe("", "job get payrol", exit.NotFound, "did you mean payroll")
	token := " --token " + admin.id("token create ci --role read --scope shop")
	shop := session{t, m.URL(), admin.dir}
	shop.pipe("", "job get shop-fed"+token, exit.NotFound, "did you mean shop-feed")
	shop.pipe("", "job get payrol"+token, exit.NotFound, `"payrol"\n$`)
	shop.pipe("", "scope get shpo"+token, exit.NotFound, "did you mean shop")
	shop.pipe("", "scope get financ"+token, exit.NotFound, `"financ"\n$`)
}
