package orrerytest

import (
	"encoding/json"
	"regexp"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
)

// Lifting a pause runs everything only if the user chooses so.
func TestResumeRunsWhatTheUserChooses(t *testing.T) {
	t.Parallel()
	for name, pause := range map[string]string{"named": "deploy", "global": ""} {
		for _, missed := range []string{"skip", "all"} {
			t.Run(name+"/"+missed, func(t *testing.T) {
				s := newMemorySession(t)
				if pause == "" {
					s.do("pause")
				} else {
					s.do("pause set deploy --for 1h --jobs 'ti*'")
					s.do("status", `PAUSE +deploy pauses`)
				}
				s.apply(`{name: tick, schedule: "* * * * * *", command: "true"}`)
				s.until("resume --dry-run "+pause, `tick +([3-9]|\d\d) `)
				var held api.Held
				if err := json.Unmarshal([]byte(s.do("resume -o json --missed "+missed+" "+pause)), &held); err != nil {
					t.Fatal(err)
				}
				s.until("execution list tick --cause scheduled", "succeeded")
				var all []api.Execution
				if err := json.Unmarshal([]byte(s.do("execution list tick --limit 0 -o json")), &all); err != nil {
					t.Fatal(err)
				}
				ran := 0
				for _, x := range all {
					if !x.Due.After(held.Jobs[0].Last) {
						ran++
					}
				}
				if want := map[string]int{"all": held.Due}[missed]; ran != want || held.Runs != want {
					t.Errorf("of %d missed due times, %d were announced and %d ran, want %d",
						held.Due, held.Runs, ran, want)
				}
			})
		}
	}
}

func TestSkipAndDisableUntilAreUndoneByResume(t *testing.T) {
	s := newMemorySession(t)
	zone, date := noonZone()
	s.apply(`{name: daily, schedule: "0 8 * * *", timezone: ` + zone + `, command: "true"}`)
	undo := regexp.MustCompile(`orrery (resume \S+)`)
	for command, skipped := range map[string]int{
		"job skip daily": 1,
		"job disable daily --until " + date(3) + "T00:00": 2,
	} {
		said := s.do(command, undo.String())
		s.do("job list", `daily .* shell +- .* skips the next run|paused .* disable-daily`)
		if next := s.do("job next daily -n 4"); strings.Count(next, "skipped") != skipped {
			t.Errorf("after %s, want %d skipped:\n%s", command, skipped, next)
		}
		if missed := s.do(undo.FindStringSubmatch(said)[1]); missed != "" {
			t.Errorf("nothing was missed after %s, but resume lists:\n%s", command, missed)
		}
		if next := s.do("job next daily -n 4"); strings.Contains(next, "skipped") {
			t.Errorf("after undoing %s:\n%s", command, next)
		}
	}
}
