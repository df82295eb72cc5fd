package job

import (
	"cmp"
	"strconv"
	"strings"

	"github.com/orrery-scheduler/orrery/internal/check"
)

// Parallel says how many items or members of a run are in progress at once. The zero value is all.
type Parallel struct {
	N       int
	Percent bool // N is a percentage, 1 to 100
}

// Of returns how many of a total may be in progress. A percentage is rounded down, but not below 1.
func (p Parallel) Of(total int) int {
	switch {
	case p.N == 0:
		return total
	case p.Percent:
		return max(1, total*p.N/100)
	}
	return min(p.N, total)
}

// String returns the value as a definition writes it: 8 or 25%.
func (p Parallel) String() string {
	if p.Percent {
		return strconv.Itoa(p.N) + "%"
	}
	return strconv.Itoa(p.N)
}

// ParseParallel is the inverse of [Parallel.String]. It rejects 0, which would read as "none". The error
// has code Invalid.
func ParseParallel(text string) (Parallel, error) {
	digits, percent := strings.CutSuffix(text, "%")
	n, err := strconv.Atoi(digits)
	if err != nil || n < 1 || (percent && n > 100) {
		return Parallel{}, check.Valuef("parallel", "%s: expected a number from 1, or a percentage from 1%% to 100%%",
			check.Quote(text))
	}
	return Parallel{N: n, Percent: percent}, nil
}

// FansOut reports whether the job has each, parallel or stop_after. The slots of its runs then become due in order.
func (j Job) FansOut() bool { return !j.Each.IsZero() || j.Parallel != Parallel{} || j.stops() }

// LeavesHeadroom reports whether the job's items must leave some slots free for other work. That applies to a job with
// "each" but no "parallel" limit.
func LeavesHeadroom(j *Job) bool { return !j.Each.IsZero() && j.Parallel.N == 0 }

// NamesIndex reports whether an option of the job names ORRERY_INDEX or ORRERY_TOTAL. A variable that only a script
// reads is not seen.
func NamesIndex(j *Job) bool {
	for _, text := range j.ExecutorConfig {
		if strings.Contains(text, "ORRERY_INDEX") || strings.Contains(text, "ORRERY_TOTAL") {
			return true
		}
	}
	return false
}

// FansOutOver reports whether a job fans out over members, or else over items.
func FansOutOver(j *Job, members bool) bool { return j.FansOut() && j.Each.IsZero() == members }

func (j Job) stops() bool { return j.StopAfter != 0 || j.StopAfterPercent != 0 }

// Window returns how many of a total may be in progress, once some have succeeded. canary says that they are the rest
// of a step of the job's Canary.
func Window(j *Job, total, succeeded int) (size int, canary bool) {
	end := 0
	for _, step := range j.Canary {
		end += step.Of(total)
		if succeeded < end {
			return end - succeeded, true
		}
	}
	return j.Parallel.Of(total), false
}

// FailureLimit returns after how many failures among a total no more start, or 0 for never. A percentage is rounded up.
func FailureLimit(j *Job, total int) int {
	return cmp.Or(j.StopAfter, (total*j.StopAfterPercent+99)/100)
}

// checkFanOut checks parallel and stop_after.
func (j Job) checkFanOut(cfg ClusterConfig) error {
	if !j.FansOut() {
		return nil
	}
	field := "stop_after"
	if j.Parallel != (Parallel{}) {
		field = "parallel"
		if _, err := ParseParallel(j.Parallel.String()); err != nil {
			return err
		}
	}
	if !j.Each.IsZero() {
		field = "each"
	} else if j.Placement(cfg).Count() == 1 {
		return check.Fieldf(field, "requires each, or several members as with targets: all; for runs of the job, see max_parallel and pause_after")
	}
	if s, err := DraftSchedule(j, cfg); err == nil && s.OnBoot() {
		return check.Fieldf(field, "with @reboot, each boot has its own run on one member: remove it")
	}
	return cmp.Or(check.Count("parallel", j.Parallel.N, maxFanOut), check.Count("stop_after", j.StopAfter, maxFanOut))
}

// maxFanOut bounds parallel and stop_after. It is above any number of items or members.
const maxFanOut = 100_000

// maxCanarySteps is enough to double from one member to a thousand.
const maxCanarySteps = 10

func (j Job) checkCanary(ClusterConfig) error {
	switch {
	case len(j.Canary) > maxCanarySteps:
		return check.Fieldf("parallel", "%d steps: must be at most %d", len(j.Canary)+1, maxCanarySteps+1)
	case len(j.Canary) > 0 && j.Parallel == Parallel{}:
		return check.Fieldf("parallel", "a canary needs a last step for the rest, as in [1, 25%%]")
	}
	for _, step := range j.Canary {
		_, err := ParseParallel(step.String())
		if err := cmp.Or(err, check.Count("parallel", step.N, maxFanOut)); err != nil {
			return err
		}
	}
	return nil
}

func (j Job) checkStopAfterPercent(ClusterConfig) error {
	switch {
	case j.StopAfterPercent < 0 || j.StopAfterPercent > 100:
		return check.Valuef("stop_after", "%d%%: expected a percentage from 1%% to 100%%", j.StopAfterPercent)
	case j.StopAfterPercent != 0 && j.StopAfter != 0:
		return check.Fieldf("stop_after", "expected a number or a percentage, not both")
	}
	return nil
}
