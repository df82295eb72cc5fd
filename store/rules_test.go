package store

import (
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Under the rules of 1.0.0, this payroll is due on 30 October 2026, and under those of 1.1.0 a day later. 1.1.0 left
// the stored due time as it was.
func TestAMonthThatBeganUnderFormerRulesEndsUnderThem(t *testing.T) {
	at := func(month time.Month, day int) time.Time { return time.Date(2026, month, day, 2, 0, 0, 0, time.UTC) }
	payroll := job.Job{
		Name:     "payroll",
		Schedule: "0 2 LW * *",
		ForDate:  schedule.ForPrevious,
		Days:     schedule.Days{Except: []string{"SAT,SUN"}},
		Rules:    7,
	}
	def := Define(
		&orrerypb.JobRecord{Job: wire.FromJob(payroll), CreatedNs: 1, DatesMoved: true}, job.ClusterConfig{},
	)
	for name, c := range map[string]struct{ last, stored, head, next time.Time }{
		"it has not fired since":   {at(9, 30), at(10, 30), at(10, 30), at(11, 28)},
		"it has fired once since":  {at(10, 30), at(10, 31), at(11, 28), at(12, 31)},
		"it has fired twice since": {at(10, 31), at(11, 28), at(11, 28), at(12, 31)},
	} {
		var catalog *Catalog
		s, head := catalog.Timeline(def, &orrerypb.JobState{
			LastDecidedNs: wire.Nanos(c.last),
			NextNs:        wire.Nanos(c.stored),
		})
		if !head.Equal(c.head) || !s.Next(head).Equal(c.next) {
			t.Errorf("%s: due at %v and %v, want %v and %v", name, head, s.Next(head), c.head, c.next)
		}
	}
}
