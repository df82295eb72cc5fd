package search

import (
	"errors"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/orrery-scheduler/orrery/sim/scenario"
	"github.com/orrery-scheduler/orrery/sim/script"
)

// TestExtrasOnlyAddToARandomScenario also checks that all their words are drawn, and that some scenarios have none.
func TestExtrasOnlyAddToARandomScenario(t *testing.T) {
	const salts = 200
	var all strings.Builder
	extended := 0
	for salt := range uint64(salts) {
		s, plain := Random(salt, script.CheckJobs), randomBase(salt, script.CheckJobs)
		all.Write(scenario.Print(s))
		if len(s.Jobs) > len(plain.Jobs) {
			extended++
			s.Starts, s.Users, s.Definitions, s.Jobs, s.Steps = plain.Starts, nil, nil, s.Jobs[:len(plain.Jobs)], s.Steps[:len(plain.Steps)]
		}
		if diff := cmp.Diff(string(scenario.Print(plain)), string(scenario.Print(s))); diff != "" {
			t.Fatalf("salt %d (-without extras +with):\n%s", salt, diff)
		}
	}
	if extended < 5*salts/6 || extended == salts {
		t.Errorf("%d of %d scenarios have extras", extended, salts)
	}
	for _, words := range []string{
		"days only", "instead next", "instead previous", "for-date", "waits for", "finish-by", "scope", "members role", "missed all", "put calendar",
		"delete calendar", "put pause", "resume pause", "delete pause", " date 2026", "latest-first", "parallel 2", "cancel backfill",
		"uses db", "pause-after", "watches", "listens", "key k-*", " due ", "cancel booking", "repair sink", " done", "put resource", "put file", "put message",
		"users", "run-as any", "su admin", "put scope", "elsewhere", "ping remote start", "exit 3", "rid r-*",
	} {
		if !strings.Contains(all.String(), words) {
			t.Errorf("no scenario has %q", words)
		}
	}
}

func TestRandomEndsIfTheCheckRefusesExtras(t *testing.T) {
	for salt := range uint64(6) {
		s := Random(salt, func(s *scenario.Scenario) error {
			if len(s.Definitions) > 0 {
				return errors.New("this engine has no calendars")
			}
			return nil
		})
		if len(s.Definitions) > 0 {
			t.Errorf("salt %d has calendars", salt)
		}
	}
}
