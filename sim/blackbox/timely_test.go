package blackbox_test

import (
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/internal/schedule"
	"github.com/orrery-scheduler/orrery/sim"
	"github.com/orrery-scheduler/orrery/sim/blackbox"
	"github.com/orrery-scheduler/orrery/sim/promise"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

func zone(name string) *time.Location {
	zone, err := schedule.LoadZone(name)
	if err != nil {
		panic(err)
	}
	return zone
}

func parse(t *testing.T, text string) *scenario.Scenario {
	t.Helper()
	s, err := scenario.Parse(t.Name(), []byte(text))
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func run(t *testing.T, s *scenario.Scenario, seed uint64) *promise.History {
	t.Helper()
	r, err := sim.Run(s, seed, sim.Options{})
	if err != nil {
		t.Fatal(err)
	}
	return r.History
}

// Each case delays the processes that start in the last ten seconds of a run by three seconds.
func TestWhenStartsAreDemanded(t *testing.T) {
	for name, c := range map[string]struct {
		lines    string
		demanded bool
	}{
		"without faults":                    {"", true},
		"the scenario allows more":          {"promise timely within 4s", false},
		"long after a fault":                {"at 20s crash leader for 5s", true},
		"just after one":                    {"at 2m crash follower for 5s", false},
		"just after one of a single worker": {"at 2m crash m5 for 5s", true},
		"a follower is gone for good":       {"at 20s crash follower", true},
		"a follower is slow for good":       {"at 20s slow follower to 1%", true},
		"two servers are apart for good":    {"at 20s partition m1 | m2", true},
		"all links lose frames for good":    {"at 20s drop 1%", false},
		"most servers have the wrong time":  {"at 20s skew m1, m2 ahead 1h", false},
		"after the time was stepped":        {"at 10s skew all ahead 1h for 30s", true},
		"after an upgrade":                  {"at 10s upgrade all", true},
	} {
		t.Run(name, func(t *testing.T) {
			s := parse(t, "members 3 servers, 2 agents\nlasts 150s\njob a every 5s takes 4s\n"+c.lines)
			h, limit := run(t, s, 1), time.Duration(0)
			for _, p := range s.Promises {
				limit = p.Within
			}
			if v := blackbox.Timely(s, h, limit, zone); !v.Kept() {
				t.Fatal(v.Evidence[0].Text)
			}
			for i, p := range h.Processes {
				if s.Lasts-10*time.Second < p.Started && p.Started < s.Lasts-2*time.Second {
					h.Processes[i].Started += 3 * time.Second
				}
			}
			v := blackbox.Timely(s, h, limit, zone)
			if v.Kept() == c.demanded ||
				(c.demanded && !strings.Contains(v.Evidence[0].Text, "had to start its process")) {
				t.Errorf("got %v, want demanded: %v", v.Evidence, c.demanded)
			}
		})
	}
}

// In each case a member claims that it was too late for an attempt, and starts no process.
func TestAMemberMaySkipOnlyALateFirstAttempt(t *testing.T) {
	s := parse(t, "members 1 server\nlasts 30s\n"+
		"job a at 5s takes 100ms fails first 1 retries 1 backoff 8s start-deadline 5s")
	for attempt, want := range []string{"had to skip it as too late at 00:00:10", "had no start deadline"} {
		h := run(t, s, 1)
		fence := uint64(h.Processes[attempt].Fence)
		h.Processes = h.Processes[:attempt]
		for _, c := range h.Commits {
			for _, command := range c.Entry.GetCommands() {
				for _, item := range command.GetFinish().GetItems() {
					if item.GetAttempt().GetFence() == fence {
						item.Result.Reason = "start_deadline"
					}
				}
			}
		}
		wantBreach(t, s, h, want)
	}
}

func TestAScheduleThatTheReferenceCannotReadIsNamed(t *testing.T) {
	s := parse(t, "members 1 server\nlasts 1m\njob a cron \"@after 2026-01-05T00:00:30Z <PT2H\"")
	v := blackbox.Timely(s, run(t, s, 1), 0, zone)
	if len(v.Notes) != 1 || !strings.Contains(v.Notes[0], `job a: the reference scheduler cannot read "@after`) {
		t.Errorf("notes: %q", v.Notes)
	}
}
