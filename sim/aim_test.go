package sim

import (
	"slices"
	"strings"
	"testing"
	"time"
)

// twoRunners has report on m4 from 10s to 30s, and backup on m5 from 15s to 45s.
const twoRunners = `
members 3 servers, 2 workers
lasts   50s
tag m4 role=web
tag m5 role=db
job report at 10s takes 20s on role=web
job backup at 15s takes 30s on role=db
`

func TestFaultsHitWhatTheyAimAt(t *testing.T) {
	const s = time.Second
	for lines, want := range map[string]struct {
		fault    string
		from, to time.Duration
	}{
		"at 20s crash runner of report":                          {"crash m4", 20 * s, 20 * s},
		"at 20s clog m1 > runner of backup":                      {"clog m1 > m5", 20 * s, 20 * s},
		"at 40s crash runner":                                    {"crash m5", 40 * s, 40 * s},
		"at assigning backup crash that-member":                  {"crash m5", 14 * s, 16 * s},
		"at 8s after starting crash that-member":                 {"crash m4", 17 * s, 19 * s},
		"at finishing backup clog m1 | that-member":              {"clog m1 | m5", 44 * s, 46 * s},
		"at leasing backup pause that-member":                    {"pause m5", 15 * s, 21 * s},
		"at 5s crash m2 for 3s\nat restarting pause that-member": {"pause m2", 8 * s, 9 * s},
	} {
		t.Run(lines, func(t *testing.T) {
			faults := run(t, load(t, twoRunners+lines), 1, Options{}).Schedule
			if len(faults) != strings.Count(lines, "\n")+1 {
				t.Fatalf("injected %v, want one fault for each line", faults)
			}
			got := faults[len(faults)-1]
			if at := got.When.Span.Lo; got.String() != want.fault || at < want.from || at > want.to {
				t.Errorf("%v at %v, want %s from %v to %v", got, at, want.fault, want.from, want.to)
			}
		})
	}
}

func TestLeadingIsAboutTheNewLeader(t *testing.T) {
	r := run(t, load(t, twoRunners+"at 5s crash leader\nat 2nd leading pause that-member for 1s"), 1, Options{})
	leader, pause := r.History.Leaders[1], r.Schedule[1]
	if string(pause.Targets[0]) != leader.Member || pause.When.Span.Lo != leader.From {
		t.Errorf("%v at %v, but %s leads from %v", pause, pause.When.Span.Lo, leader.Member, leader.From)
	}
}

func TestAFaultThatMissesIsInTheTrace(t *testing.T) {
	var said []string
	watch := func(r Record) {
		if r.Kind == Faulted {
			said = append(said, r.What)
		}
	}
	run(t, load(t, twoRunners+"at 40s crash runner of report"), 1, Options{Watch: watch})
	if want := []string{"skipped: crash runner of report finds no member", "heal"}; !slices.Equal(said, want) {
		t.Errorf("the trace has %q, want %q", said, want)
	}
}
