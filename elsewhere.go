package orrery

import (
	"crypto/sha256"
	"fmt"
	"regexp"
	"strings"
	"time"
)

// ExecutorElsewhere is the executor of a job that something else runs, such as the cron of another
// machine. No member starts it: its runs report by pings. Each due time becomes an execution that
// waits for a ping, and is missed if none comes by the job's StartDeadline or its next due time.
const ExecutorElsewhere = "elsewhere"

var elsewhereSet = &OptionSet{
	Name: ExecutorElsewhere, About: "runs nothing: something else runs the job and reports by pings", together: checkUUID,
	Options: []Option{{Name: optionUUID, About: "lets anyone who knows it report runs at /ping/UUID, without a key"}},
}

const optionUUID = "uuid"

const (
	// defaultPingWithin is the StartDeadline of a job elsewhere. Healthchecks waits as long.
	defaultPingWithin = time.Hour

	// defaultEndWithin is its Deadline. It must have one, as the end of a run may never be reported.
	defaultEndWithin = 24 * time.Hour

	// maxClaimAhead is how far the clock of the machine that runs the job may be ahead.
	maxClaimAhead = time.Minute
)

// Elsewhere reports whether something else runs the job: see [ExecutorElsewhere].
func (j Job) Elsewhere() bool { return j.Executor == ExecutorElsewhere }

// UUIDHash returns [HashUUID] of the UUID by which pings may name the job, or "" if it has none.
func (j Job) UUIDHash() string {
	if !j.Elsewhere() || j.ExecutorConfig[optionUUID] == "" {
		return ""
	}
	return HashUUID(j.ExecutorConfig[optionUUID])
}

// HashUUID returns the form in which a UUID, in either case, is looked up. The UUID itself is a credential.
func HashUUID(uuid string) string {
	return fmt.Sprintf("%.16x", sha256.Sum256([]byte(strings.ToLower(uuid))))
}

var uuidForm = regexp.MustCompile(`^[[:xdigit:]]{8}(-[[:xdigit:]]{4}){3}-[[:xdigit:]]{12}$`)

// IsUUID reports whether a text has the form of a UUID, in either case.
func IsUUID(text string) bool { return uuidForm.MatchString(text) }

func checkUUID(v *OptionValues) error {
	if v.Has(optionUUID) && !IsUUID(v.Text(optionUUID)) {
		return Invalidf("uuid: expected 32 hexadecimal digits in groups of 8-4-4-4-12, as uuidgen prints them")
	}
	return nil
}

// withElsewhereDefaults skips missed due times: while there was no leader, nobody could ping.
func (j Job) withElsewhereDefaults() Job {
	setDefault(&j.StartDeadline, defaultPingWithin)
	setDefault(&j.Deadline, defaultEndWithin)
	setDefault(&j.Misfire, MisfireSkip)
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
		{"tags", len(j.Tags) > 0}, {"targets", j.Targets != plain.Targets}, {"uses", len(j.Uses) > 0}, {"priority", j.Priority != 0},
		{"overlap", j.Overlap != plain.Overlap}, {"max_parallel", j.MaxParallel != 0},
		{"misfire", j.Misfire != plain.Misfire}, {"misfire_window", j.MisfireWindow != plain.MisfireWindow}, {"misfire_max", j.MisfireMax != plain.MisfireMax},
		{"retry", j.Retry != plain.Retry}, {"on_lost", j.OnLost != plain.OnLost}, {"delivery", j.Delivery != plain.Delivery},
		{"timeout", j.Timeout != 0}, {"kill_grace", j.KillGrace != plain.KillGrace},
		{"needs", len(j.Needs) > 0}, {"wait_for", len(j.WaitFor) > 0}, {"params", len(j.Params) > 0}, {"triggers", len(j.Triggers) > 0},
		{"pause_after", j.PauseAfter != 0}, {"ephemeral", j.Ephemeral}, {"processors", len(j.Processors) > 0},
	} {
		if field.set {
			return Invalidf("%s: has no effect with executor elsewhere, as the cluster does not run the job: remove it", field.name)
		}
	}
	if s, err := j.draftSchedule(cfg); err == nil && s.OnBoot() {
		return Invalidf("schedule: with executor elsewhere, the cluster cannot know when @reboot is due: write @manually to record the runs")
	}
	return nil
}

// ClaimsEarly reports whether a run elsewhere that starts at a time is that of a later due time of s,
// because its machine's clock is ahead: due is at most a minute away, and nearer than the previous one.
func (s *Schedule) ClaimsEarly(due, at time.Time) bool {
	ahead := due.Sub(at)
	return ahead > 0 && ahead <= maxClaimAhead && ahead < at.Sub(s.Prev(at))
}
