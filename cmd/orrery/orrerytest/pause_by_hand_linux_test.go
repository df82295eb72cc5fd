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

func TestResumeCountsNoCatchUpThatAPersonHasMadeUpFor(t *testing.T) {
	s := newMemorySession(t)
	s.do("pause set hold --for 1h")
	s.apply(fmt.Sprintf(`
- {name: done, %[1]s, command: "true"}
- {name: failed, %[1]s, command: "false"}
- {name: left, %[1]s, command: "true"}
- {name: running, %[1]s, command: hang}`, dailyDueSoon()))
	s.until("resume hold --dry-run", "4 will run")
	for job, state := range map[string]string{"done": "succeeded", "failed": "failed", "running": "running"} {
		s.do("job run " + job)
		s.until("execution list "+job+" --state "+state, state)
	}
	s.do("resume hold --dry-run", `done .* once +0\n`, `failed .* once +1\n`, `running .* once +0\n`, "2 will run")
}

func TestAPauseThatSkipsPartOfAManualChainListsIt(t *testing.T) {
	s := newMemorySession(t)
	s.apply(`
- {name: export, schedule: "@manually", command: "true"}
- {name: send, needs: [export], command: "true"}`)
	s.do("pause set hold --for 1h --missed skip")
	s.do("job run export")
	s.until("execution list send --skipped", "skipped")
	s.do("job attention", "send", `orrery execution retry \d+`)
}
