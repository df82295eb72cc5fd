package status

import (
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
)

func TestUnsentOutput(t *testing.T) {
	for name, c := range map[string]struct {
		unsent           *api.UnsentOutput
		problem, warning string
	}{
		"none":         {},
		"a short wait": {unsent: &api.UnsentOutput{Waiting: 3, Waited: api.Duration(14 * time.Minute)}},
		"a long wait": {
			unsent:  &api.UnsentOutput{Waiting: 3, Waited: api.Duration(80 * time.Minute)},
			problem: "output has waited on w1 for 1h20m to be archived (attempts affected: 3)",
		},
		"it is dropped": {
			unsent:  &api.UnsentOutput{Dropped: 2},
			warning: "w1 has dropped output before it was archived (attempts affected: 2)",
		},
	} {
		var s api.Status
		checkOutput(&s, []api.Member{{Name: "w1"}}, []api.Health{{Unsent: c.unsent}})
		word(&s)
		problem, _, _ := strings.Cut(strings.Join(s.Problems, ""), ": its")
		warning, _, _ := strings.Cut(strings.Join(s.Warnings, ""), ": its")
		if problem != c.problem || warning != c.warning {
			t.Errorf("%s: problems %q, warnings %q", name, s.Problems, s.Warnings)
		}
	}
}

func TestUnsentSnapshot(t *testing.T) {
	problems := func(failing time.Duration, withCause bool) string {
		var s api.Status
		checkSnapshot(&s, gateway.Standing{
			SnapshotError:   "s3://acme is full",
			SnapshotFailing: time.Now().Add(-failing),
		}, withCause)
		word(&s)
		return strings.Join(s.Problems, "")
	}
	if early := problems(time.Minute, true); early != "" {
		t.Errorf("after a minute: %s", early)
	}
	admin, team := problems(time.Hour, true), problems(time.Hour, false)
	if !strings.HasSuffix(admin, ": s3://acme is full") || team == "" || strings.Contains(team, "acme") {
		t.Errorf("after an hour: %q, and without the cause %q", admin, team)
	}
}
