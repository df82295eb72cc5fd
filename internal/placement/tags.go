package placement

import (
	"slices"
	"strconv"
	"strings"

	"github.com/orrery-scheduler/orrery/internal/check"
)

// Limits of tags, far above normal use.
const (
	maxTags       = 64
	maxTagMembers = 1000 // the n of "value:n"
)

// requiredTag is a tag that a job requires of its members.
type requiredTag struct {
	key   string
	whole string // as written
	value string // whole without the number
	n     int    // member count; 0: none
}

func requireTag(key, tag string) requiredTag {
	value, n, _ := splitTag(tag)
	return requiredTag{strings.TrimSpace(key), strings.TrimSpace(tag), strings.TrimSpace(value), n}
}

func (p Placement) required() []requiredTag {
	required := make([]requiredTag, 0, len(p.Tags))
	for key, tag := range p.Tags {
		required = append(required, requireTag(key, tag))
	}
	return required
}

func (p Placement) sortedRequired() []requiredTag {
	required := p.required()
	slices.SortFunc(required, func(a, b requiredTag) int { return strings.Compare(a.key, b.key) })
	return required
}

// matchedBy reports whether a member with these tags has the required one, and how many members are
// requested. A value may itself end like a count: if a member has "10.0.0.1:80", the text
// matches it without a count.
func (w requiredTag) matchedBy(tags map[string]string) (has bool, n int) {
	got, has := TagOf(tags, w.key)
	switch {
	case has && equalFold(got, w.whole):
		return true, 0
	case has && equalFold(got, w.value):
		return true, w.n
	case equalFold(w.key, "role") && equalFold(w.value, "dkron"):
		return true, w.n
	}
	return !has && equalFold(w.key, "server") && equalFold(w.value, "false"), w.n
}

// matchAll is matchedBy for several tags; n is the smallest count.
func matchAll(required []requiredTag, tags map[string]string) (has bool, n int) {
	for _, w := range required {
		has, asked := w.matchedBy(tags)
		if !has {
			return false, 0
		}
		n = minCount(n, asked)
	}
	return true, n
}

// TagOf finds a tag by name, ignoring case and surrounding spaces.
func TagOf(tags map[string]string, key string) (value string, has bool) {
	if value, has = tags[key]; has {
		return value, true
	}
	found := ""
	for name, v := range tags {
		if equalFold(name, key) && (!has || name < found) { // the first of several, independent of map order
			found = name
			value = v
			has = true
		}
	}
	return value, has
}

// equalFold compares names and values, ignoring case and spaces.
func equalFold(a, b string) bool {
	return a == b || strings.EqualFold(strings.TrimSpace(a), strings.TrimSpace(b))
}

// splitTag splits the value of a tag: "value", or "value:n" for n members. If the text after
// the last colon is not a number, or exceeds any cluster's size, it is part of the value. On an
// error the value is the whole text.
func splitTag(tag string) (value string, n int, err error) {
	i := strings.LastIndexByte(tag, ':')
	if i < 0 {
		return tag, 0, nil
	}
	n, err = strconv.Atoi(strings.TrimSpace(tag[i+1:]))
	switch {
	case err != nil || n > maxTagMembers:
		return tag, 0, nil
	case n < 1:
		return tag, 0, check.Invalidf("%s: expected a number of members from 1 to %d after the last colon",
			check.Quote(tag), maxTagMembers)
	}
	return tag[:i], n, nil
}

// CheckTags checks the tags and targets of a job. The error has code Invalid.
func CheckTags(tags map[string]string, targets Targets) error {
	if len(tags) > maxTags {
		return check.Fieldf("tags", "%d entries: must be at most %d", len(tags), maxTags)
	}
	for _, key := range check.SortedKeys(tags) {
		_, n, err := splitTag(tags[key])
		if err != nil {
			return check.OfValue(check.Key("tags", key), err)
		}
		if n > 0 && targets == TargetsAll {
			return check.Valuef(
				check.Key("tags", key), "%s: a count of %d conflicts with targets all; remove one of them",
				check.Quote(tags[key]), n,
			)
		}
	}
	return targetsNames.Check(targets)
}

// CheckMemberTags checks the tags that select the members of a pause or scope. The error has code Invalid.
func CheckMemberTags(tags map[string]string) error {
	if len(tags) > maxTags {
		return check.Fieldf("members", "%d entries: must be at most %d", len(tags), maxTags)
	}
	for _, key := range check.SortedKeys(tags) {
		if _, n, err := splitTag(tags[key]); n > 0 || err != nil {
			return check.Valuef(
				check.Key("members", key),
				"%s: expected a tag's value without a count; it covers all members that match",
				check.Quote(tags[key]),
			)
		}
	}
	return nil
}
