package storetest

import (
	"fmt"
	"time"

	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// Daily returns a state with jobs that are due once a day, at one of the 720 minutes from six hours after now. Each
// has succeeded a day before that. There is no history.
func Daily(jobs int, now time.Time) (*store.State, error) {
	s, err := store.Open()
	if err != nil {
		return nil, err
	}
	b := busy{state: s, at: now}
	b.apply(&orrerypb.Command{
		Body: &orrerypb.Command_RaiseVersion{RaiseVersion: &orrerypb.RaiseVersion{Version: store.Version}},
	})
	// Or a leader examines all jobs first.
	b.apply(
		&orrerypb.Command{Body: &orrerypb.Command_MoveDue{MoveDue: &orrerypb.MoveDue{Zones: schedule.ZoneRelease()}}},
	)
	list := new(orrerypb.WriteJobs)
	for i := range jobs {
		j, due := job(i, 0), now.UTC().Truncate(time.Minute).Add(6*time.Hour+time.Duration(i%720)*time.Minute)
		j.Schedule = fmt.Sprintf("0 %d %d * * *", due.Minute(), due.Hour())
		j.Retry = nil
		ran := &orrerypb.Tally{Successes: 1, LastSuccessNs: wire.Nanos(due.AddDate(0, 0, -1))}
		list.Puts = append(list.Puts, &orrerypb.PutJob{Job: j, NextNs: wire.Nanos(due), Tally: ran})
		if len(list.Puts) == batch || i == jobs-1 {
			b.apply(&orrerypb.Command{Body: &orrerypb.Command_WriteJobs{WriteJobs: list}})
			list = new(orrerypb.WriteJobs)
		}
	}
	return s, nil
}
