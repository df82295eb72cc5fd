package orrerytest

import (
	"fmt"
	"regexp"
	"testing"
)

func TestADateThatWasRunInAPauseIsNotMissedAfterAnEdit(t *testing.T) {
	s := newMemorySession(t)
	s.do("pause")
	s.apply(fmt.Sprintf(`
- {name: done, %[1]s, command: "true"}
- {name: done-dated, %[1]s, for_date: previous, command: "true"}
- {name: done-disabled, %[1]s, for_date: previous, command: "true"}
- {name: left, %[1]s, command: "true"}`, dailyDueSoon()))
	s.until("resume --dry-run", "4 due times")
	for _, job := range []string{"done", "done-dated", "done-disabled"} {
		s.do("job run " + job)
		s.until("execution list "+job, "succeeded")
	}
	s.do("job disable done-disabled")
	s.apply(`
- {name: done, schedule: "0 0 2 * * * 2024,2100", command: "true"}
- {name: done-dated, schedule: "0 0 2 * * * 2024,2100", for_date: previous, command: "true"}
- {name: left, schedule: "0 0 2 * * * 2024,2100", command: "true"}`)
	if listed := s.do("job attention", `(?m)^left\b`); regexp.MustCompile(`(?m)^done\b`).MatchString(listed) {
		t.Errorf("a date that has succeeded needs attention:\n%s", listed)
	}
}
