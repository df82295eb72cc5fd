package api

import (
	"fmt"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/schedule"
)

// Releases read some definitions differently from earlier ones, so a write may change more of a job than
// its text shows.

// MayNeedCaution reports whether [Job.Cautions] may return anything, or the job sets a history that may be lower
// than its present one. It needs no stored job.
func (j *Job) MayNeedCaution() bool {
	w, _ := j.convert(job.ClusterConfig{})
	hasUnzonedTime := j.StartsAt.Location() == unzoned || j.ExpiresAt.Location() == unzoned
	mayLoseLegacy := !w.Legacy && w.LegacyChanges() != nil
	mayGetOtherRules := len(job.RuleChanges(w, schedule.Rules6)) > 0
	return j.explicitZeros() != nil || j.History != 0 || hasUnzonedTime || mayLoseLegacy || mayGetOtherRules
}

// Cautions describes the changes that j would make to a stored job only because j is read differently than it
// used to be, and how to avoid them. w is the result of [Job.ToDomain].
func (j *Job) Cautions(stored, w job.Job, cfg job.ClusterConfig) (all []string) {
	for _, zero := range j.explicitZeros() {
		if zero.changes(stored.WithDefaults(cfg), w.WithDefaults(cfg)) {
			all = append(all, fmt.Sprintf("%s: 0 %s; to get the default, omit the field", zero.field, zero.effect))
		}
	}
	for _, t := range []struct {
		field         string
		written       Time
		before, after time.Time
	}{
		{"starts_at", j.StartsAt, stored.StartsAt, w.StartsAt},
		{"expires_at", j.ExpiresAt, stored.ExpiresAt, w.ExpiresAt},
	} {
		if t.before.Equal(t.written.In(time.UTC)) && !t.before.Equal(t.after) {
			before := t.before.UTC().Format(time.RFC3339)
			all = append(all, fmt.Sprintf("%s: moves from %s to %s, because a time without an offset is in the job's time zone, %s; to keep it, write %[2]s",
				t.field, before, t.after.UTC().Format(time.RFC3339), zoneOf(w, cfg)))
		}
	}
	if stored.Legacy && !w.Legacy {
		had := stored.LegacyChanges()
		for _, change := range w.LegacyChanges() {
			if slices.Contains(had, change) {
				all = append(all, fmt.Sprintf("%s: changes its meaning: %s; to keep the meaning that it had before release 1.0.0, write legacy: true", change.Option, change.Now))
			}
		}
	}
	return append(all, ruleCautions(stored, w)...)
}

// ruleCautions returns warnings for an edit of a stored job that still has the rules (the semantics) of an earlier
// release. w is the edited job. If the edit implicitly switches the job to the current rules, the warnings name the
// keys whose meaning changes. If the job keeps its rules, they name the added keys, which get the earlier meaning.
func ruleCautions(stored, w job.Job) (all []string) {
	if !job.KeepsRules(stored) {
		return nil
	}
	had := job.RuleChanges(stored, stored.Rules)
	for _, change := range job.RuleChanges(w, stored.Rules) {
		isNew := !slices.ContainsFunc(had, func(c job.RuleChange) bool { return c.Now == change.Now })
		switch {
		case w.Rules == 0 && !isNew:
			keep := fmt.Sprintf("rules: %d", stored.Rules)
			if change.Keep != "" {
				keep = change.Keep + ", or " + keep
			}
			all = append(all, fmt.Sprintf("%s: gets the current rules: %s; to keep its meaning, write %s",
				change.Key, change.Now, keep))
		case w.Rules == stored.Rules && isNew:
			all = append(all, fmt.Sprintf("%s: is read by the job's rules %d; only with rules: %d, %s",
				change.Key, w.Rules, change.Since, change.Now))
		}
	}
	return all
}

// zeroField is a field in which 0 used to select the default.
type zeroField struct {
	field, effect string
	changes       func(before, after job.Job) bool // both with their defaults
}

// explicitZeros returns the zeroFields that the job sets to 0.
func (j *Job) explicitZeros() (all []zeroField) {
	add := func(isZero bool, field, effect string, changes func(before, after job.Job) bool) {
		if isZero {
			all = append(all, zeroField{field, effect, changes})
		}
	}
	const noTime = DurationOrDefault(schedule.NoTime)
	add(j.History.IsNone(), "history",
		"deletes the job's history except its latest failure, and keeps none from now on",
		func(before, after job.Job) bool { return before.History != after.History })
	add(j.KillGrace == noTime, "kill_grace", "kills the job without time to clean up",
		func(before, after job.Job) bool { return before.KillGrace != after.KillGrace })
	add(j.MisfireWindow == noTime, "misfire_window", "stops catching up on missed due times",
		func(before, after job.Job) bool { return before.MisfireWindow != after.MisfireWindow })
	add(j.MisfireMax.IsNone(), "misfire_max", "turns misfire all into skip, so missed due times no longer run",
		func(before, after job.Job) bool {
			return before.Misfire == schedule.MisfireAll && j.Misfire == before.Misfire.String()
		})
	add(j.QueueLimit.IsNone(), "queue_limit",
		"turns overlap queue into skip, so executions are skipped instead of queued",
		func(before, after job.Job) bool {
			return before.Overlap == job.OverlapQueue && j.Overlap == before.Overlap.String()
		})
	if j.Retry != nil && j.Retry.Backoff != nil {
		const effect = "removes the delay between attempts"
		hadDelay := func(before, _ job.Job) bool { return before.Retry.Backoff.Initial != schedule.NoTime }
		add(j.Retry.Backoff.Initial == noTime, "retry.backoff.initial", effect, hadDelay)
		add(j.Retry.Backoff.Max == noTime, "retry.backoff.max", effect, hadDelay)
	}
	return all
}
