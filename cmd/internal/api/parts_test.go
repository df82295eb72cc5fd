package api_test

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text"
	"github.com/orrery-scheduler/orrery/internal/job"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

func TestWarningsHaveParts(t *testing.T) {
	doubtsOf := func(n api.Named) []error {
		return n.Doubts(job.ClusterConfig{}, time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC))
	}
	for _, c := range []struct {
		prefix string
		doubts []error
		want   api.WarningParts
	}{
		{"", doubtsOf(api.Named{Calendar: "c"}), api.WarningParts{
			Warning: "dates: the calendar is empty", Field: "dates", Message: "the calendar is empty",
		}},
		{"", doubtsOf(api.Named{Pause: "p"}), api.WarningParts{
			Warning: "until: missing: the pause lasts until it is resumed", Field: "until", Missing: true,
			Message: "missing: the pause lasts until it is resumed",
		}},
		{"ignored: ", []error{&text.Error{Position: text.Position{Line: 3, Column: 4}, Text: "odd"}}, api.WarningParts{
			Warning: "ignored: line 3, column 4: odd", Line: 3, Column: 4, Message: "ignored: odd",
		}},
	} {
		warnings, parts := api.SplitWarnings(c.prefix, c.doubts...)
		if !slices.Equal(warnings, []string{c.want.Warning}) || !slices.Equal(parts, []api.WarningParts{c.want}) {
			t.Errorf("%q has the parts %+v, want %+v", warnings, parts, c.want)
		}
	}
	if warnings, parts := api.SplitWarnings("", errors.New("for: line 3")); len(warnings) != 1 || parts != nil {
		t.Errorf("a plain text is split: %q, %+v", warnings, parts)
	}
}

func TestABriefScheduleOmitsTheClustersZone(t *testing.T) {
	for want, job := range map[string]job.Job{
		"at 02:30":                {Schedule: "30 2 * * *"},
		"at 02:30, Europe/Berlin": {Schedule: "30 2 * * *", Timezone: "Europe/Berlin"},
		"after a":                 {Needs: []job.Need{{Job: "a"}}},

		"at 02:30, the cluster's zone; waits for a": {Schedule: "30 2 * * *", WaitFor: []job.Need{{Job: "a"}}},
	} {
		view := &orrerypb.JobView{Record: &orrerypb.JobRecord{Job: wire.FromJob(job)}}
		if got := api.BriefSchedule(view); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
