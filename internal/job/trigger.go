package job

import (
	"crypto/sha256"
	"encoding/hex"
	"maps"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/option"
)

// Trigger books runs of a job when something happens outside the cluster.
type Trigger struct {
	Kind    string            // TriggerCall, TriggerFile, or the executor of a broker
	Options map[string]string // see option.OfTrigger
}

const (
	// BookingKept is how long after its run a booking still answers for its key.
	BookingKept = 7 * 24 * time.Hour

	// MaxBookingKey is the maximum length of a key in bytes: a million are held in memory.
	MaxBookingKey = 200

	maxTriggers = 16 // of one job
)

// CheckBookingKey checks the key of a booking. The error has code Invalid.
func CheckBookingKey(key string) error {
	if key == "" || len(key) > MaxBookingKey || key == "." || key == ".." ||
		!utf8.ValidString(key) || strings.ContainsFunc(key, unicode.IsControl) {
		return check.Invalidf("key %s: expected 1 to %d bytes of printable text, such as customer-42",
			check.Quote(key), MaxBookingKey)
	}
	return nil
}

const (
	fileKeyPrefix = "file-"
	fileKeyBytes  = 16
)

// FileKey returns the key under which the file with an identity is booked.
func FileKey(identity []byte) string {
	sum := sha256.Sum256(identity)
	return fileKeyPrefix + hex.EncodeToString(sum[:fileKeyBytes])
}

// IsFileKey reports whether a key has the form that [FileKey] returns.
func IsFileKey(key string) bool {
	digits, found := strings.CutPrefix(key, fileKeyPrefix)
	sum, err := hex.DecodeString(digits)
	return found && err == nil && len(sum) == fileKeyBytes
}

// Equal reports whether two triggers are written alike.
func (t Trigger) Equal(other Trigger) bool {
	return t.Kind == other.Kind && maps.Equal(t.Options, other.Options)
}

// String names the trigger without credentials: file /srv/in/*.csv, kafka orders.
func (t Trigger) String() string {
	if set, known := option.OfTrigger(t.Kind); known && t.Kind != option.TriggerCall {
		return t.Kind + " " + t.Options[set.Options[0].Name]
	}
	return t.Kind
}

// SecretNames returns the cluster secrets that the trigger refers to, sorted and unique.
func (t Trigger) SecretNames() []string {
	return Job{Executor: t.Kind, ExecutorConfig: t.Options}.SecretNames()
}

// CallSecrets returns the names of the secrets with which callers may start the job.
func (j Job) CallSecrets() (names []string) {
	for _, t := range j.Triggers {
		if t.Kind == option.TriggerCall {
			names = append(names, t.SecretNames()...)
		}
	}
	return names
}

func (j Job) checkTriggers(ClusterConfig) error {
	if len(j.Triggers) > maxTriggers {
		return check.Fieldf("triggers", "%d entries: must be at most %d", len(j.Triggers), maxTriggers)
	}
	for i, t := range j.Triggers {
		set, known := option.OfTrigger(t.Kind)
		switch {
		case !known:
			return check.Valuef("triggers", "%s: expected call, file, kafka, nats or rabbitmq", check.Quote(t.Kind))
		case slices.ContainsFunc(j.Triggers[:i], t.Equal):
			return check.Fieldf("triggers", "%s: listed twice", t)
		case Job{ExecutorConfig: t.Options}.TakesParams():
			return check.Fieldf("triggers", "%s: cannot refer to a parameter: only runs have values", t.Kind)
		}
		if err := set.Check(t.Options); err != nil && check.FieldOf(err).Head() == t.Kind { // its main option
			return check.Within("triggers", err)
		} else if err != nil {
			return check.Within("triggers", check.Within(t.Kind, err))
		}
		for _, name := range j.Params.Names() {
			p := j.Params[name]
			if t.Kind == option.TriggerFile && p.Default == nil &&
				!slices.Contains([]string{"path", "size", wholeBody}, p.path(name)) {
				return check.Missingf("params."+name+".default", "a file only gives the values path and size")
			}
		}
	}
	return nil
}

// mapTriggers returns a copy of triggers with changed options.
func mapTriggers(triggers []Trigger, change func(name, value string) string) []Trigger {
	triggers = slices.Clone(triggers)
	for i, t := range triggers {
		triggers[i].Options = option.MapValues(t.Options, change)
	}
	return triggers
}
