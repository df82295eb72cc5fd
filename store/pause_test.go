package store

import (
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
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
