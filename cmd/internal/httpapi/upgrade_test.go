package httpapi_test

import (
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

func TestOnlyTheCurrentRulesCanBeNamed(t *testing.T) {
	w := newWorld(t)
	w.a.ask("POST", "/v1/jobs", jobJSON("a", "true")).want(201, "")
	if got := w.planOf(jobJSON("a", "true", `"rules":8`)); got.Action != api.ActionNone {
		t.Errorf("rules: 8 changes %v", got.Fields)
	}
	for _, key := range []string{`"rules":7`, `"rules":5`, `"legacy":true`, `"former_rules":{"rules":7,"until":"2027-02-01"}`} {
		w.a.ask("POST", "/v1/jobs", jobJSON("a", "true", key)).want(400, "export")
	}
}

// Release 1.0.0 accepted this entry, which means a single day.
func TestAnUnchangedCalendarStaysValid(t *testing.T) {
	state, err := store.Open()
	if err != nil {
		t.Fatal(err)
	}
	stored := &orrerypb.WriteNamed{
		Named: &orrerypb.Named{Kind: api.KindCalendar, Name: "closed", Dates: []string{"12-24 - 12-31 Shutdown"}},
	}
	state.Apply(1, 1, &orrerypb.Entry{Term: 1, Commands: []*orrerypb.Command{
		{Body: &orrerypb.Command_WriteNamed{WriteNamed: stored}},
	}})
	w := newWorldOn(t, state)
	const file = `{"calendar":"closed","dates":["12-24 - 12-31 Shutdown"]}`
	if got := w.planOf(file); got.Action != api.ActionNone || len(got.Warnings) == 0 {
		t.Errorf("%+v", got)
	}
	w.a.ask("PUT", "/v1/calendars/closed", file).want(200, `"action":"none"`)
	w.a.ask("PUT", "/v1/calendars/closed", edited(file)).want(400, "would be a label")
}

func edited(job string) string { return strings.Replace(job, "{", `{"description":"edited",`, 1) }
