package placement

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/option"
)

// shownMembers and shownTags keep a shortfall readable at a glance, however large the cluster.
const (
	shownMembers = 3
	shownTags    = 4
)

// ObstacleKind is what keeps work from a member. The first that applies counts.
type ObstacleKind uint8

const (
	NoObstacle      ObstacleKind = iota
	NoMember                     // none is alive; only in a Shortfall
	MissingTag                   // it lacks a tag of the job
	OutOfScope                   // the job's Confinement does not admit it
	MissingExecutor              // it does not offer the executor
	TooOld                       // its release is older than the state
	TooSmall                     // it has less of a resource than the job uses, even when idle
	Draining                     // it gets no new work
	Full                         // it has too little of a resource free, slots included

	// It is a remote worker, and the job is not meant for it; this is checked after OutOfScope.
	NotNamed
)

// Obstacle is why one candidate cannot run the work now. The zero value means that it can.
type Obstacle struct {
	Kind   ObstacleKind
	Phrase string // follows the member's name, such as "is full"
}

// Shortfall is why no candidates can run the work now. The zero value means that enough can.
type Shortfall struct {
	Kind    ObstacleKind // of the candidates that come closest
	Summary string       // a sentence without its full stop
	Members string       // with MissingExecutor, Draining and Full: the names that Summary ends with
	Closest string       // if tags are missing: what the closest members have instead
}

// String returns Summary, followed by Closest.
func (s Shortfall) String() string {
	if s.Closest == "" {
		return s.Summary
	}
	return s.Summary + "; " + s.Closest
}

// Shortfall explains in one sentence why Choose returns no members: none has the tags (with
// what the closest ones have instead), none of those offers the executor or is in the scope, or
// they are draining or full. It returns "" if Choose finds members.
func (p Placement) Shortfall(candidates []Candidate) string {
	return ShortfallOf(p, candidates).String()
}

// Against returns why a candidate cannot run the work, as a phrase to follow its name, such as
// "is full". It returns "" if the candidate can.
func (p Placement) Against(c Candidate) string { return ObstacleOf(p, c).Phrase }

// enablingKeys has the executors that a member offers only with a key in its configuration.
var enablingKeys = map[string]string{
	option.ExecutorDocker:     "docker",
	option.ExecutorKubernetes: "kubernetes-namespace",
}

// NameExecutor names an executor that members lack, with the key that enables it, if there is one.
func NameExecutor(name string) string {
	if key := enablingKeys[name]; key != "" {
		return name + " (the agent's key " + key + " enables it)"
	}
	return check.Shorten(name)
}

// ShortfallOf is [Placement.Shortfall] for callers that act on the reason.
func ShortfallOf(p Placement, candidates []Candidate) Shortfall {
	if len(candidates) == 0 {
		return Shortfall{Kind: NoMember, Summary: "no member is alive"}
	}
	on := func(kind ObstacleKind, summary string, members []Candidate) Shortfall {
		names := namesOf(members)
		return Shortfall{Kind: kind, Summary: summary + names, Members: names}
	}
	required := p.sortedRequired()
	match := slices.DeleteFunc(slices.Clone(candidates), func(c Candidate) bool {
		has, _ := matchAll(required, c.Tags)
		return !has
	})
	if len(match) == 0 {
		return missingTags(required, candidates)
	}
	named := slices.DeleteFunc(slices.Clone(match), func(c Candidate) bool { return !c.Remote.Takes(p) })
	if len(named) > 0 {
		match = named // the others would hide the reason
	}
	offer := slices.DeleteFunc(slices.Clone(match), func(c Candidate) bool { return !c.offers(p.Executor) })
	if len(offer) == 0 {
		return on(MissingExecutor, "no matching member offers the executor "+NameExecutor(p.Executor)+": ", match)
	}
	if c := p.Confinement; c != nil {
		if offer = slices.DeleteFunc(offer, func(m Candidate) bool { return !c.hasTags(m.Tags) }); len(offer) == 0 {
			s := missingTags(Placement{Tags: c.Members}.sortedRequired(), match)
			s.Kind = OutOfScope
			s.Summary = "in scope " + c.Scope + ", " + s.Summary
			return s
		}
	}
	first := slices.MinFunc(offer, func(a, b Candidate) int { return strings.Compare(a.Member, b.Member) })
	if offer = slices.DeleteFunc(offer, func(c Candidate) bool { return !p.able(&c) }); len(offer) == 0 {
		o := ObstacleOf(p, first)
		return Shortfall{Kind: o.Kind, Summary: "no matching member can run it: " + first.Member + " " + o.Phrase}
	}
	if !slices.ContainsFunc(offer, func(c Candidate) bool { return !c.Drains }) {
		if outdated := slices.DeleteFunc(slices.Clone(offer), func(c Candidate) bool { return !c.Outdated }); len(outdated) > 0 {
			return on(TooOld, "no matching member can run it until these are upgraded: ", outdated)
		}
		return on(Draining, "every matching member is draining: ", offer)
	}
	if p.Choose(candidates, 0) != nil {
		return Shortfall{}
	}
	var lacks []string
	for _, c := range offer {
		lacks = append(lacks, p.Lacks(c)...)
	}
	if len(p.Uses) == 0 || lacks == nil {
		return on(Full, "no free slot on ", offer)
	}
	return on(Full, "not enough free "+check.OrList(slices.Compact(slices.Sorted(slices.Values(lacks))))+" on ", offer)
}

// ObstacleOf is [Placement.Against] for callers that act on the reason.
func ObstacleOf(p Placement, c Candidate) Obstacle {
	required := p.sortedRequired()
	var unmet []string
	for _, w := range required {
		if has, _ := w.matchedBy(c.Tags); !has {
			unmet = append(unmet, check.Shorten(w.key)+"="+check.Shorten(w.value))
		}
	}
	switch short := p.exceeds(&c); {
	case len(unmet) > 0:
		return Obstacle{
			MissingTag,
			"lacks the tag " + check.AndList(unmet[:min(len(unmet), shownTags)]) +
				"; it has " + actualTags(required, c.Tags),
		}
	case !p.Confinement.Admits(c):
		return Obstacle{OutOfScope, p.Confinement.Against(c)}
	case !c.Remote.Takes(p):
		return Obstacle{NotNamed, c.Remote.against(p)}
	case !c.offers(p.Executor):
		return Obstacle{MissingExecutor, "lacks the executor " + check.Shorten(p.Executor)}
	case c.Outdated:
		return Obstacle{TooOld, "gets no work until it is upgraded"}
	case short != "":
		has, _ := c.amounts(short)
		return Obstacle{
			TooSmall,
			"has " + FormatAmount(short, has) + " of " + short +
				", and the job uses " + FormatAmount(short, p.Uses[short]),
		}
	case c.Drains:
		return Obstacle{Draining, "is draining"}
	case c.slotsFull(HolderOf(&p)):
		return Obstacle{Full, "is full"}
	case p.full(&c):
		return Obstacle{Full, "has too little free " + check.AndList(p.Lacks(c))}
	}
	return Obstacle{}
}

// namesOf lists the names of the first members.
func namesOf(candidates []Candidate) string {
	var names []string
	for _, c := range candidates {
		names = append(names, c.Member)
	}
	slices.Sort(names)
	if more := len(names) - shownMembers; more > 0 {
		names = append(names[:shownMembers], fmt.Sprintf("%d more", more))
	}
	return check.AndList(names)
}

// missingTags describes the tags that no member has (all tags, if each exists on some member), and
// what the closest members have instead.
func missingTags(required []requiredTag, candidates []Candidate) Shortfall {
	unmet := slices.DeleteFunc(slices.Clone(required), func(w requiredTag) bool {
		return slices.ContainsFunc(candidates, func(c Candidate) bool { has, _ := w.matchedBy(c.Tags); return has })
	})
	if len(unmet) == 0 {
		unmet = required
	}
	var wanted []string
	for _, w := range unmet[:min(len(unmet), shownTags)] {
		wanted = append(wanted, check.Shorten(w.key)+"="+check.Shorten(w.value))
	}
	var have []string
	for _, c := range closestMembers(required, unmet, candidates) {
		have = append(have, c.Member+" has "+actualTags(required, c.Tags))
	}
	return Shortfall{
		Kind:    MissingTag,
		Summary: "no member has " + check.AndList(wanted),
		Closest: strings.Join(have, "; "),
	}
}

// closestMembers returns the candidates that match most tags, then those whose values are similar to
// the requested ones, then those that have such a tag at all.
func closestMembers(required, unmet []requiredTag, candidates []Candidate) []Candidate {
	meant := make([]string, min(len(unmet), shownTags)) // the most similar existing value for each unmet tag
	for i := range meant {
		values := map[string]bool{}
		for _, c := range candidates {
			if value, has := TagOf(c.Tags, unmet[i].key); has && len(value) <= check.MaxShortened {
				values[value] = true
			}
		}
		meant[i] = check.Nearest(unmet[i].value, slices.Sorted(maps.Keys(values)))
	}
	type near struct {
		Candidate
		met, alike, other int
	}
	var all []near
	for _, c := range candidates {
		n := near{Candidate: c}
		for _, w := range required {
			if has, _ := w.matchedBy(c.Tags); has {
				n.met++
			} else if _, other := TagOf(c.Tags, w.key); other {
				n.other++
			}
		}
		for i, value := range meant {
			if got, has := TagOf(c.Tags, unmet[i].key); has && got == value {
				n.alike++
			}
		}
		all = append(all, n)
	}
	slices.SortFunc(all, func(a, b near) int {
		return cmp.Or(b.met-a.met, b.alike-a.alike, b.other-a.other, strings.Compare(a.Member, b.Member))
	})
	var best []Candidate
	for _, n := range all[:min(len(all), shownMembers)] {
		if len(best) == 0 || (n.met == all[0].met && n.alike == all[0].alike && n.other == all[0].other) {
			best = append(best, n.Candidate)
		}
	}
	return best
}

// actualTags lists a member's values for the requested tags, mismatches first.
func actualTags(required []requiredTag, tags map[string]string) string {
	var wrong, right []string
	for _, w := range required {
		name, value := w.key, ""
		value, known := TagOf(tags, name)
		if !known {
			if name = check.Nearest(w.key, slices.Sorted(maps.Keys(tags))); name != "" {
				value, known = tags[name], true
			}
		}
		switch met, _ := w.matchedBy(tags); {
		case !known:
			wrong = append(wrong, "no "+check.Shorten(w.key))
		case met:
			right = append(right, check.Shorten(name)+"="+check.Shorten(value))
		default:
			wrong = append(wrong, check.Shorten(name)+"="+check.Shorten(value))
		}
	}
	all := append(wrong, right...)
	return strings.Join(all[:min(len(all), shownTags)], ", ")
}
