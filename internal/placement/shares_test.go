package placement

import (
	"strconv"
	"testing"
)

func TestOneJobKeepsNoOtherFromDefaultSlots(t *testing.T) {
	type held map[string][]int // the slots of each attempt, by job
	for name, c := range map[string]struct {
		held     held
		job      string
		uses     int64
		isStrict bool
		starts   bool
	}{
		"another job":                    {held: held{"hangs": {1, 1, 1, 1}}, job: "dump", starts: true},
		"the job itself":                 {held: held{"hangs": {1, 1, 1, 1}}, job: "hangs"},
		"a number that the operator set": {held: held{"hangs": {1, 1, 1, 1}}, job: "dump", isStrict: true},
		"two jobs hang":                  {held: held{"a": {1, 1}, "b": {1, 1}}, job: "dump", starts: true},
		"a second attempt of the other":  {held: held{"hangs": {1, 1, 1, 1}, "dump": {1}}, job: "dump"},
		"as many jobs as slots":          {held: held{"hangs": {1, 1, 1, 1}, "a": {1}, "b": {1}, "c": {1}}, job: "dump"},
		"a job has asked for all slots":  {held: held{"alone": {4}}, job: "dump"},
		"the other asks for three":       {held: held{"hangs": {1, 1, 1, 1}}, job: "dump", uses: 3, starts: true},
		"the other asks for all":         {held: held{"hangs": {1, 1, 1, 1}}, job: "dump", uses: 4},
		"attempts of unknown jobs":       {held: held{"": {1, 1, 1, 1}}, job: "dump"},
	} {
		m := Candidate{Member: "m1", Slots: 4 * SlotCost, shares: &Shares{}}
		for job, attempts := range c.held {
			for _, slots := range attempts {
				m.Running += slots * SlotCost
				m.shares.Add(Holder{Job: job}, slots*SlotCost)
			}
		}
		if c.isStrict {
			m.shares = nil
		}
		p := Placement{Job: c.job}
		if c.uses > 0 {
			p.Uses = map[string]int64{ResourceSlots: c.uses * SlotCost}
		}
		if starts := p.Choose([]Candidate{m}, 1) != nil; starts != c.starts {
			t.Errorf("%s: starts is %t", name, starts)
		}
	}
}

func TestOneHostKeepsNoOtherWorkFromDefaultSlots(t *testing.T) {
	manyJobs := func(i int) Holder { return Holder{strconv.Itoa(i), "hangs"} }
	oneJob := func(int) Holder { return Holder{"list", "hangs"} }
	manyHosts := func(i int) Holder { return Holder{strconv.Itoa(i), strconv.Itoa(i)} }
	for name, c := range map[string]struct {
		holder func(call int) Holder
		next   Placement
		starts bool
	}{
		"a command":                         {manyJobs, Placement{Job: "dump"}, true},
		"a call to another host":            {manyJobs, Placement{Job: "ping", Host: "other"}, true},
		"one more call to the host":         {manyJobs, Placement{Job: "ping", Host: "hangs"}, false},
		"only one job of the host hangs":    {oneJob, Placement{Job: "ping", Host: "hangs"}, true},
		"a job that is named like the host": {manyJobs, Placement{Job: "hangs"}, true},
		"the member is simply busy":         {manyHosts, Placement{Job: "dump"}, false},
	} {
		m := Candidate{Member: "m1", Slots: 4 * SlotCost, Running: 4 * SlotCost, shares: &Shares{}}
		for call := range m.Running {
			m.shares.Add(c.holder(call), 1)
		}
		if starts := c.next.Choose([]Candidate{m}, 1) != nil; starts != c.starts {
			t.Errorf("%s: starts is %t", name, starts)
		}
	}
}

func TestARegularSlotGoesBeforeASpareOne(t *testing.T) {
	small := Candidate{Member: "small", Slots: 2 * SlotCost, Running: 2 * SlotCost, shares: &Shares{}}
	small.shares.Add(Holder{Job: "hangs"}, SlotCost)
	small.shares.Add(Holder{Job: "hangs"}, SlotCost)
	large := Candidate{Member: "large", Slots: 64 * SlotCost, Running: 20 * SlotCost}
	if chosen := (Placement{Job: "dump"}).Choose([]Candidate{small, large}, 1); chosen[0] != "large" {
		t.Errorf("it goes to %v", chosen)
	}
	small.shares.Remove(Holder{Job: "hangs"}, SlotCost)
	small.shares.Remove(Holder{Job: "hangs"}, SlotCost)
	if len(small.shares.byJob.shares)+len(small.shares.byHost.shares) > 0 || small.shares.spare(Holder{}) != 0 {
		t.Errorf("after both have ended: %+v", small.shares)
	}
}

func TestOnlyAJobThatNamesRootGetsIt(t *testing.T) {
	users := Users{}
	users.Add(Confinement{Scope: "shop", User: "shop"})
	m := Candidate{RunAs: "shop,root"}
	if (&Confinement{Avoids: users}).Admits(m) {
		t.Error("a job without su is admitted")
	}
	if on := (&Confinement{Avoids: users, User: Root}).On(m); on.User != Root {
		t.Errorf("a job with su: root runs as %q", on.User)
	}
}
