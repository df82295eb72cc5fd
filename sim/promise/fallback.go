package promise

// The reference scheduler needs a scenario and an empty state to begin with. Recordings and histories that a program
// has built lack one of these. It also leaves out the runs after a step of the time. There, the files fallback_*.go
// check the basic rules from the log alone. They must accept a new feature, but need not judge it.

// fallback stands in for the reference's share of a promise.
type fallback struct {
	check     func(*checker)
	wholePast bool // it needs a history that begins with an empty state
}

// fallbacks has them by the names of the promises.
var fallbacks = map[string]fallback{
	"waits":             {check: waits},
	"backfilled":        {check: backfilled},
	"heard":             {check: pingedOrMissed},
	"mended":            {check: repairsOnlyFailures},
	"no-overlap":        {check: fullQueues},
	"targets-respected": {check: enoughTargets},
	"paused":            {check: pausedAfterFailures, wholePast: true},
	"handed":            {check: parametersPassed, wholePast: true},
}

// fallBack checks a share without the reference, and reports whether it could.
func (t *checker) fallBack(name string) bool {
	f, ok := fallbacks[name]
	if !ok || (f.wholePast && t.Opening != nil) {
		return false
	}
	f.check(t)
	return true
}
