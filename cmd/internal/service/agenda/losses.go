package agenda

import (
	"fmt"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/pause"
	"github.com/orrery-scheduler/orrery/internal/schedule"
)

// A pause holds due times, but those that are older than their job's misfire_window at its end are dropped. With a
// pause that repeats, that happens again and again, long after anybody has looked at its first window.

const (
	windowsSearched = 60 // of a pause that are searched: a year of weeks
	maxLosses       = 10 // jobs that are named
)

// PauseWarnings names each repeating pause that will drop a run of a job as too old.
func PauseWarnings(k gateway.Catalog, j job.Job) (all []string) {
	for _, p := range k.Pauses.OfJob(j.Name, j.Scope()) {
		if p.Schedule == "" {
			continue
		}
		s, err := schedule.Parse(j.ScheduleSpec(k.Config, time.Now()))
		if err != nil {
			return nil // validation reports it
		}
		if due := firstLoss(p, s, j.MisfirePolicy(k.Config)); !due.IsZero() {
			all = append(all, fmt.Sprintf(
				"the pause %s will delay the execution due at %s beyond misfire_window, so it will be skipped: "+
					"raise misfire_window",
				p.Name, due.In(s.Zone()).Format(minutes),
			))
		}
	}
	return all
}

// LossWarnings names the first jobs of which a repeating pause will drop a run as too old.
func LossWarnings(jobs []Job, def pause.Pause, cfg job.ClusterConfig) (all []string) {
	p, err := pause.Parse(def, cfg)
	if err != nil || p.Schedule == "" {
		return nil
	}
	type alike struct {
		schedule *schedule.Schedule
		policy   schedule.MisfirePolicy
	}
	safe := map[alike]bool{}
	for _, j := range jobs {
		key := alike{j.schedule, j.policy}
		if len(all) == maxLosses || len(safe) == maxCompared ||
			safe[key] || j.head.IsZero() || !p.CoversJob(j.name, j.scope) {
			continue
		}
		if due := firstLoss(p, j.schedule, j.policy); due.IsZero() {
			safe[key] = true
		} else {
			all = append(all, fmt.Sprintf(
				"the pause will delay the execution of job %s due at %s for so long that it will be skipped: "+
					"raise the job's misfire_window",
				j.name, due.In(j.schedule.Zone()).Format(minutes),
			))
		}
	}
	return all
}

const minutes = "Mon 2006-01-02 15:04"

// firstLoss returns the first due time in the first window of a pause that drops a run as too old, or zero.
func firstLoss(p *pause.Plan, s *schedule.Schedule, policy schedule.MisfirePolicy) time.Time {
	at := time.Now()
	for i := 0; i < windowsSearched && p.For > policy.Window; i++ {
		w, left := p.Window(at)
		due := s.Next(w.From.Add(-1))
		if !left || due.IsZero() || w.Until.IsZero() {
			break
		}
		at = due
		if due.Before(w.Until) {
			if _, _, lost := (pause.Pauses{p}).Owed(s, policy, due, w.Until); lost > 0 {
				return due
			}
			at = w.Until
		}
	}
	return time.Time{}
}
