package placement

import (
	"maps"
	"slices"
	"strings"
	"unicode"

	"github.com/orrery-scheduler/orrery/internal/check"
)

const (
	// MaxRemoteWorkers is how many remote workers a cluster admits.
	MaxRemoteWorkers = 1000

	// maxWorkerTagBytes is what gossip carries for other members.
	maxWorkerTagBytes = 512

	// anyScope is the name of the whole cluster as a scope.
	anyScope = "*"
)

// Remote is what a remote worker was admitted for. The worker cannot change it. The zero value is that
// of other members.
type Remote struct {
	Admission uint64            // tells apart the workers that have had a name
	Scope     string            // whose jobs it may get; "*": those of any scope, or of none
	Tags      map[string]string // of its token; must not be modified
}

// IsZero reports whether the member is not a remote worker.
func (r Remote) IsZero() bool { return r.Admission == 0 }

// Takes reports whether work is meant for the worker, whichever tags it gives itself: the job is of its scope, and
// the job or its scope names one of the token's tags and contradicts none. The zero Remote takes all work.
func (r Remote) Takes(p Placement) bool { return r.IsZero() || (r.serves(p.Scope) && r.namedBy(p)) }

func (r Remote) serves(scope string) bool { return r.Scope == anyScope || r.Scope == scope }

func (r Remote) namedBy(p Placement) (named bool) {
	var ofScope map[string]string
	if p.Confinement != nil {
		ofScope = p.Confinement.Members
	}
	for _, wanted := range [...]map[string]string{p.Tags, ofScope} {
		for key, tag := range wanted {
			w := requireTag(key, tag)
			if _, ofToken := TagOf(r.Tags, w.key); !ofToken || w.implicit() {
				continue
			}
			if named, _ = w.matchedBy(r.Tags); !named {
				return false
			}
		}
	}
	return named
}

// implicit reports whether the tag matches members that do not have it, and so names none.
func (w requiredTag) implicit() bool {
	has, _ := w.matchedBy(nil)
	return has
}

// against is like [Placement.Against], for work that the worker does not take.
func (r Remote) against(p Placement) string {
	if !r.serves(p.Scope) {
		return "is a remote worker, only for jobs of scope " + r.Scope
	}
	var tags []string
	for _, key := range slices.Sorted(maps.Keys(r.Tags)) {
		tags = append(tags, check.Shorten(key)+"="+check.Shorten(r.Tags[key]))
	}
	return "is a remote worker, only for jobs with the tag " + check.OrList(tags[:min(len(tags), shownTags)])
}

// WithTags returns the tags of a worker that reports its own. It can neither override those of its token, however
// it spells them, nor pass for a server. The result is never nil.
func (r Remote) WithTags(own map[string]string) map[string]string {
	all := make(map[string]string, len(r.Tags)+len(own))
	for key, value := range own {
		if _, ofToken := TagOf(r.Tags, key); !ofToken && !equalFold(key, "server") {
			all[key] = value
		}
	}
	maps.Copy(all, r.Tags)
	return all
}

// CheckWorkerTags checks the tags of a token for remote workers. The error has code Invalid.
func CheckWorkerTags(tags map[string]string) error {
	if len(tags) == 0 {
		return check.Fieldf(
			"tags",
			"missing: a remote worker gets only jobs that name a tag of its token; expected one such as site=berlin",
		)
	}
	size, seen := 0, map[string]string{}
	for _, key := range slices.Sorted(maps.Keys(tags)) {
		value, field := tags[key], check.Key("tags", key)
		_, twice := TagOf(seen, key)
		switch size += len(key) + len(value); {
		case size > maxWorkerTagBytes:
			return check.Fieldf("tags", "too long: must be at most %d bytes in all", maxWorkerTagBytes)
		case strings.TrimSpace(key) == "" ||
			strings.TrimSpace(value) == "" ||
			strings.ContainsFunc(key+value, unicode.IsControl):
			return check.Valuef(field, "%s: expected a printable name and value, such as site=berlin",
				check.Quote(value))
		case equalFold(key, "server") || requireTag(key, value).implicit():
			return check.Valuef(
				field, "%s: this tag has a meaning for all members; expected one of your own, such as site=berlin",
				check.Quote(value),
			)
		case twice:
			return check.Valuef(field, "%s: the name is given twice, as case is ignored; remove one",
				check.Quote(value))
		}
		seen[key] = value
	}
	return nil
}
