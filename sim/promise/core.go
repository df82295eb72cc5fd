package promise

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// HealCore records that the members of core and the links among them were repaired. Afterwards, each fault that has not
// ended is on members outside Core, or on links with at least one end outside it. A fault that reached further is
// ended, and recorded again with what remains of it. Members that no remaining fault touches are healthy too, and so
// they are part of Core.
//
// stranded reports whether the agent of a member is down or has an old secret.
func (h *History) HealCore(now time.Duration, core []string, stranded func(member string) bool) {
	outside := slices.DeleteFunc(h.memberNames(), func(m string) bool { return slices.Contains(core, m) })
	var touched []string
	for i, f := range h.Faults {
		if f.To >= 0 {
			continue
		}
		rest := f.remainders(outside, stranded)
		for _, r := range rest {
			touched = append(touched, r.Members...)
		}
		if len(rest) == 1 && slices.Equal(rest[0].Members, f.Members) {
			continue
		}
		h.EndFault(i, now)
		for _, r := range rest {
			h.BeginFault(r, now)
		}
	}
	if broken := intersect(outside, touched); len(broken) > 0 {
		h.Core = except(h.memberNames(), broken)
	}
}

// remainders returns what is left of a fault if only the members outside a core, and their links, stay broken.
func (f Fault) remainders(outside []string, stranded func(member string) bool) []Fault {
	left := intersect(f.Members, outside)
	switch f.Verb {
	case "partition", "clog", "narrow":
		one := except(f.Members, f.Others)
		return append(f.between(intersect(one, outside), f.Others),
			f.between(except(one, outside), intersect(f.Others, outside))...)
	case "drop", "duplicate", "delay", "corrupt":
		left = outside
	case "tear", "rolling-restart", "rekey": // they strike no more
		left = slices.DeleteFunc(left, func(m string) bool { return !stranded(m) })
	case harmlessVerb: // any heal removes the other machine
		return nil
	}
	if len(left) == 0 {
		return nil
	}
	if !slices.Equal(left, f.Members) {
		f.Members = left
		f.Text = fmt.Sprintf("%s, only for %s", f.Text, strings.Join(left, ", "))
	}
	return []Fault{f}
}

// between returns a fault of links with other sides, or nothing if one is empty.
func (f Fault) between(one, other []string) []Fault {
	if len(one) == 0 || len(other) == 0 {
		return nil
	}
	cut := "|"
	if strings.Contains(f.Text, ">") {
		cut = ">"
	}
	f.Members = slices.Concat(one, other)
	f.Others = other
	f.Text = fmt.Sprintf("%s %s %s %s", f.Verb, strings.Join(one, ", "), cut, strings.Join(other, ", "))
	return []Fault{f}
}

func (h *History) memberNames() (names []string) {
	for _, m := range h.Members {
		names = append(names, m.Name)
	}
	return names
}

func intersect(all, some []string) []string { return except(all, except(all, some)) }

func except(all, some []string) []string {
	return slices.DeleteFunc(slices.Clone(all), func(name string) bool { return slices.Contains(some, name) })
}
