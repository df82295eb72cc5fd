package store

import (
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/internal/pause"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
)

// A state paused under version 2 is raised with both pauses, linked: a client that knows only one
// way to resume ends both, and other clients see no difference.
func TestThePauseOfVersion2IsTakenOver(t *testing.T) {
	for name, test := range map[string]struct {
		lines            []string // between the raise and the question
		schedule, writes bool     // paused
	}{
		"it holds":                             {nil, true, true},
		"the end of the pause of writes":       {[]string{"unpause writes"}, false, false},
		"the end of the pause of the schedule": {[]string{"unpause"}, false, false},
		"writes are paused again":              {[]string{"pause writes"}, true, true},
		"and that is ended":                    {[]string{"pause writes", "unpause writes"}, false, false},
		"the schedule is stopped by its name":  {[]string{"pause", "unpause writes"}, true, false},
		"once ended it is forgotten": {
			[]string{"unpause", "pause", "pause writes", "unpause writes"}, true, false,
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newScript()
			defer func() { _ = s.state.Close() }()
			for _, line := range append([]string{"raise-version 2", "pause", "raise-version 3"}, test.lines...) {
				s.run(line)
			}
			status := s.state.Answer(&orrerypb.Request{
				Body: &orrerypb.Request_Status{Status: &orrerypb.StatusRequest{}},
			})
			if status.Paused != test.schedule || status.WritesPaused != test.writes {
				t.Errorf("schedule paused: %t, writes paused: %t; want %t, %t",
					status.Paused, status.WritesPaused, test.schedule, test.writes)
			}
			if got := s.run("put a"); strings.Contains(got, WritesPausedText) != test.writes {
				t.Errorf("a write got %q", got)
			}
		})
	}
}

func TestASkipMovesWithItsJobToAnotherScope(t *testing.T) {
	s := shopAndData(t, "put a scope=shop")
	want := map[string]string{"skip-a": "data", "disable-a": "data", "freeze": "shop"}
	for name := range want {
		p := pause.Pause{
			Name: name, Jobs: []string{"a"}, Scope: "shop", Missed: pause.MissedSkip,
			From: epoch.Add(time.Hour), Until: epoch.Add(2 * time.Hour),
		}
		begins(t, s.send(nil, writeNamed(options{}, wire.FromPause(p), &orrerypb.WriteNamed{})), "done")
	}
	s.do(t, "put a scope=data")
	for name, scope := range want {
		if got := defs.Current(s.state.data.Catalog, defs.RefOf(wire.KindPause, name)).Named.Pause.Scope; got != scope {
			t.Errorf("the pause %s is in the scope %s, want %s", name, got, scope)
		}
	}
}
