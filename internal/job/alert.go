package job

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
)

// News is a set of alert events: the problems of a job, and its recovery. The zero value is
// empty.
type News uint8

const (
	NewsFailure  News = 1 << iota // an execution failed or was lost
	NewsRecovery                  // the first success after one of the other events
	NewsMissed                    // an execution did not start in time
	NewsSlow                      // an execution takes longer than it should; reported while it runs

	// A job can no longer be expected to end by its FinishBy; wanted unless the job's When leaves it out.
	NewsLate

	NewsAll = 1<<iota - 1

	// NewsStuck says that an execution is not expected to end by itself. No list can name it or leave it out. Only
	// the members' receivers get it, unless the job has NotifyNever.
	NewsStuck News = NewsAll + 1

	// defaultNews applies if neither the job nor the cluster says otherwise.
	defaultNews = NewsFailure | NewsRecovery
)

// newsNames are the names in job definitions, in bit order.
var newsNames = []string{"failure", "recovery", "missed", "slow", "late"}

// ParseNews parses event names such as failure. Duplicates are allowed.
func ParseNews(names []string) (all News, err error) {
	for _, name := range names {
		i := slices.Index(newsNames, name)
		if i < 0 {
			return 0, check.At(check.Invalidf("%s: expected %s", check.Quote(name), check.OrList(newsNames)), "", name)
		}
		all |= 1 << i
	}
	return all, nil
}

// Names is the inverse of ParseNews; it returns nil for the empty set.
func (n News) Names() (names []string) {
	for i, name := range newsNames {
		if n&(1<<i) != 0 {
			names = append(names, name)
		}
	}
	return names
}

func (n News) String() string {
	names := n.Names()
	if n&NewsStuck != 0 {
		names = append(names, "stuck")
	}
	return strings.Join(names, ", ")
}

// Occasion is a reportable event of an execution: that it ended, did not start, or takes too
// long.
type Occasion struct {
	News     News              // two if both apply: an execution failed because it could not start
	Recovers News              // for a success: earlier problems that it resolves
	Ended    execution.Outcome // OutcomeNone: not about an end
}

// wants reports whether n includes any event in o.
func (n News) wants(o Occasion) bool {
	return n&o.News != 0 || (n&NewsRecovery != 0 && n&o.Recovers != 0)
}

// Audience says which of the members' own receivers are notified.
type Audience uint8

const (
	AudienceAll      Audience = iota
	AudienceRegular           // all except those that only get alerts
	AudienceWatchers          // only those that track every execution themselves
	AudienceNone
)

// StartAudience returns which of the members' receivers are notified of the start of an
// execution, if NotifiesStart says that any are.
func (n Notify) StartAudience() Audience {
	if n.When != 0 {
		return AudienceWatchers
	}
	return AudienceAll
}

// Receivers reports whether the job's own webhook is notified of an occasion, and which of the
// members' receivers are. [Job.Receivers] adds the defaults for missed runs.
func (n Notify) Receivers(c ClusterNotify, o Occasion) (own bool, members Audience) {
	members = AudienceNone
	wants := cmp.Or(n.When, cmp.Or(c.When, defaultNews)|NewsLate).wants(o)
	switch {
	case n.When != 0:
		own = n.After.URL != "" && wants
		switch {
		case wants && (c.After == NotifyEndsAll || (c.After == NotifyEndsFailure && o.News != 0)):
			members = AudienceAll
		case o.Ended != execution.OutcomeNone && c.After == NotifyEndsAll:
			members = AudienceWatchers
		}
	case o.Ended == execution.OutcomeNone:
		late := o.News&NewsLate != 0 && n.On != NotifyNever
		own = late && n.After.URL != ""
		if on := n.On == NotifyDefault || n.On == NotifyAlways || late; on && wants && c.After != NotifyEndsNone {
			members = AudienceAll
		}
	default:
		var toMembers bool
		own, toMembers = n.NotifiesEnd(c, o.Ended)
		if toMembers {
			members = AudienceRegular
			if wants || n.On == NotifyAlways {
				members = AudienceAll
			}
		}
	}
	return own, members
}

// Slow returns how long an execution may run before it is reported as slow; 0 means no limit.
// longest is the duration that most recent executions stayed within, or 0 if unknown; usual
// reports that the result was derived from it.
func (n Notify) Slow(longest time.Duration) (after time.Duration, usual bool) {
	switch {
	case n.SlowAfter > 0:
		return n.SlowAfter, false
	case longest > 0:
		return max((slowFactor * longest).Round(time.Minute), minSlow), true
	}
	return 0, false
}

const (
	// slowFactor is how many times longer than most a slow execution takes. Many jobs grow by
	// half on a busy day, but few double.
	slowFactor = 2

	// minSlow is the minimum, for jobs that take seconds: one run of a minute is not worth an
	// alert.
	minSlow = 10 * time.Minute
)

func (n Notify) checkWhen() error {
	switch {
	case n.When > NewsAll:
		return check.Fieldf("notify.when", "%d is not a valid set of events", uint8(n.When))
	case n.When != 0 && n.On != NotifyDefault:
		return check.Valuef("notify.on", "%s conflicts with notify.when; set only one of them", n.On)
	}
	return nil
}

func (n Notify) warnWhen() string {
	switch {
	case n.When == NewsRecovery:
		return "notify.when: recovery is only sent after another event; add " +
			check.OrList((NewsAll &^ NewsRecovery).Names())
	case n.SlowAfter > 0 && n.When != 0 && n.When&NewsSlow == 0:
		return "notify.slow_after sends no notification: add slow to notify.when"
	}
	return ""
}

// Receivers reports whether the job's own webhook hears of an occasion, and which of the receivers that all jobs share do. It
// adds two rules to [Notify.Receivers]: the defaults for missed runs, and that the shared receivers hear of a stuck run unless
// the job has NotifyNever. j must have its defaults.
func (j Job) Receivers(c ClusterNotify, o Occasion) (own bool, members Audience) {
	own, members = j.chosenReceivers(c, o)
	if (o.News|o.Recovers)&NewsStuck == 0 {
		return own, members
	}
	if j.Notify.When != 0 {
		j.Notify.When |= NewsStuck
	}
	if c.When != 0 {
		c.When |= NewsStuck
	}
	if j.Notify.On == NotifyFailure && o.News == NewsStuck {
		j.Notify.On = NotifyDefault
	}
	_, members = j.chosenReceivers(c, o)
	return own, members
}

// chosenReceivers is [Job.Receivers] without the rule for stuck runs. Without a When:
//
//   - NewsMissed and NewsStuck are among the cluster's events.
//   - A job with a StartDeadline has said that a missed run is as bad as a failure. So its own webhook is
//     notified too, and NotifyFailure includes it.
func (j Job) chosenReceivers(c ClusterNotify, o Occasion) (own bool, members Audience) {
	n := j.Notify
	c.When = cmp.Or(c.When, defaultNews|NewsMissed|NewsStuck)
	if o != (Occasion{News: NewsMissed}) || j.StartDeadline == 0 || n.When != 0 || n.On == NotifyNever {
		return n.Receivers(c, o)
	}
	n.On = NotifyDefault
	_, members = n.Receivers(c, o)
	return n.After.URL != "", members
}
