package job

import (
	"time"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/internal/schedule"
)

const (
	// defaultPingWithin is the StartDeadline of a job elsewhere. Healthchecks waits as long.
	defaultPingWithin = time.Hour

	// defaultEndWithin is its Deadline. It must have one, as the end of a run may never be reported.
	defaultEndWithin = 24 * time.Hour
)

// Elsewhere reports whether something else runs the job: see [option.ExecutorElsewhere].
func (j Job) Elsewhere() bool { return j.Executor == option.ExecutorElsewhere }

// UUIDHash returns [option.HashUUID] of the UUID by which pings may name the job, or "" if it has none.
func (j Job) UUIDHash() string {
	if !j.Elsewhere() || j.ExecutorConfig[option.UUID] == "" {
		return ""
	}
	return option.HashUUID(j.ExecutorConfig[option.UUID])
}

// withElsewhereDefaults skips missed due times: while there was no leader, nobody could ping.
func (j Job) withElsewhereDefaults() Job {
	setDefault(&j.StartDeadline, defaultPingWithin)
	setDefault(&j.Deadline, defaultEndWithin)
	setDefault(&j.Misfire, schedule.MisfireSkip)
	return j
}

// checkElsewhere rejects the fields that say where, how or after what the cluster runs a job.
func (j Job) checkElsewhere(cfg ClusterConfig) error {
	if !j.Elsewhere() {
		return nil
	}
	plain := Job{Executor: j.Executor, Compat: j.Compat}.WithDefaults(cfg)
	for _, field := range []struct {
		name string
		set  bool
	}{
		{"tags", len(j.Tags) > 0},
		{"targets", j.Targets != plain.Targets},
		{"uses", len(j.Uses) > 0},
		{"priority", j.Priority != 0},
		{"overlap", j.Overlap != plain.Overlap},
		{"max_parallel", j.MaxParallel != 0},
		{"misfire", j.Misfire != plain.Misfire},
		{"misfire_window", j.MisfireWindow != plain.MisfireWindow},
		{"misfire_max", j.MisfireMax != plain.MisfireMax},
		{"retry", j.Retry != plain.Retry},
		{"on_lost", j.OnLost != plain.OnLost},
		{"delivery", j.Delivery != plain.Delivery},
		{"timeout", j.Timeout != 0},
		{"kill_grace", j.KillGrace != plain.KillGrace},
		{"needs", len(j.Needs) > 0},
		{"wait_for", len(j.WaitFor) > 0},
		{"params", len(j.Params) > 0},
		{"triggers", len(j.Triggers) > 0},
		{"each", !j.Each.IsZero()},
		{"parallel", j.Parallel != Parallel{}},
		{"stop_after", j.stops()},
		{"approval", j.Approval.Required},
		{"pause_after", j.PauseAfter != 0},
		{"ephemeral", j.Ephemeral},
		{"processors", len(j.Processors) > 0},
	} {
		if field.set {
			return check.Fieldf(
				field.name, "has no effect with executor elsewhere, as the cluster does not run the job: remove it",
			)
		}
	}
	if s, err := DraftSchedule(j, cfg); err == nil && s.OnBoot() {
		return check.Fieldf(
			"schedule",
			"with executor elsewhere, the cluster cannot know when @reboot is due: write @manually to record the runs",
		)
	}
	return nil
}
