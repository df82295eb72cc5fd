package apply

import (
	"fmt"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

type fire = Command[*Context, *orrerypb.Fire]

func complete() fire {
	return fire{
		AdminOnly: true,
		Apply:     func(*Context, *orrerypb.Fire) *orrerypb.Answer { return Changed() },
		NoAudit:   Internal,
	}
}

func panicOf(do func()) (text string) {
	defer func() { text = fmt.Sprint(recover()) }()
	do()
	return ""
}

func TestADeclarationLeavesNothingToADefault(t *testing.T) {
	permit := func(*Context, *orrerypb.Fire) error { return nil }
	for want, breaks := range map[string][]func(*fire){
		"has no Apply": {func(c *fire) { c.Apply = nil }},
		"needs either Permit or AdminOnly": {
			func(c *fire) { c.AdminOnly = false }, func(c *fire) { c.Permit = permit },
		},
		"needs either Audit or NoAudit": {func(c *fire) { c.NoAudit = 0 }},
	} {
		for _, breakIt := range breaks {
			c := complete()
			breakIt(&c)
			if got := panicOf(func() { Declare(c) }); got != "store: the command *orrerypb.Fire "+want {
				t.Errorf("panic %q, want %q", got, want)
			}
		}
	}
}

func TestACommandIsDeclaredOnce(t *testing.T) {
	rows := []Row[*Context]{Declare(complete())}
	if got := panicOf(func() { NewTable(rows, rows) }); !strings.HasSuffix(got, "is declared twice") {
		t.Errorf("panic %q", got)
	}
}

func TestACommandWithoutARowStopsTheServer(t *testing.T) {
	table := NewTable([]Row[*Context]{Declare(complete())})
	for _, command := range []*orrerypb.Command{nil, {}, {Body: &orrerypb.Command_Seal{}}} {
		row, body := table.Find(command)
		got := panicOf(func() { row.Apply(nil, body) })
		if table.Declares(command) || got != (UnknownCommand{}).Error() {
			t.Errorf("%v: panic %q", command, got)
		}
	}
}

// A function that builds a body may return a nil wrapper beside its error.
func TestAnEmptyBodyHasItsRow(t *testing.T) {
	table := NewTable([]Row[*Context]{Declare(complete())})
	for _, wrapper := range []*orrerypb.Command_Fire{nil, {}} {
		row, body := table.Find(&orrerypb.Command{Body: wrapper})
		if !row.Apply(nil, body).Changed {
			t.Errorf("%#v was not applied", wrapper)
		}
	}
}

func TestAdminOnlyDemandsTheWholeCluster(t *testing.T) {
	row := Declare(complete())
	for scope, want := range map[string]check.Code{"shop": check.Forbidden, access.AllScopes: ""} {
		c := &Context{Rights: access.Rights{scope: access.RoleAdmin}}
		if err := row.Permit(c, &orrerypb.Fire{}); check.CodeOf(err) != want {
			t.Errorf("an admin of %s: %v, want the code %q", scope, err, want)
		}
	}
}
