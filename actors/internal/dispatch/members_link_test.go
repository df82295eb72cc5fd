package dispatch_test

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// crossing lets a second pass for each letter of the members' patterns, which are equally long. A letter says what
// happens on the link: '.' nothing, 'H' the heartbeat is lost, 'G' the previous grant was lost, 'S' it was slow.
func (k *harness) crossing(patterns map[string]string) {
	names := slices.Sorted(maps.Keys(patterns))
	for i := range patterns[names[0]] {
		k.Pass(time.Second)
		for _, name := range names {
			grants := heardBy[*orrerypb.HeartbeatGranted](k, name)
			h := k.heartbeat(name)
			h.GrantedNs = grants[len(grants)-1].GetSentNs()
			h.RoundTripNs = int64(slowTrip - 1)
			h.Server = slices.Contains(k.Servers(), name)
			switch patterns[name][i] {
			case 'H':
				continue
			case 'G':
				h.GrantedNs -= int64(time.Second)
			case 'S':
				h.RoundTripNs++
			}
			k.Give(h)
			k.settle()
		}
	}
}

func TestAMemberBehindAPoorLinkGetsWorkLast(t *testing.T) {
	for name, c := range map[string]struct {
		m1, m2 string // "": a good link
		last   bool
	}{
		"lost heartbeats":    {m1: "H.H.H.H.", last: true},
		"lost grants":        {m1: ".GGG.", last: true},
		"slow round trips":   {m1: ".SSS.", last: true},
		"a short recovery":   {m1: "SSS..........", last: true},
		"a slow start":       {m1: "S", last: true},
		"slow, then prompt":  {m1: "S."},
		"prompt, then slow":  {m1: ".S"},
		"a lost first grant": {m1: "G"},
		"all start slowly":   {m1: "S", m2: "S"},
		"a good link":        {m1: "........"},
		"one outage":         {m1: ".HHHHHHHH.."},
		"rare losses":        {m1: strings.Repeat("G......", 10)},
		"a full recovery":    {m1: strings.Repeat("S", 50) + strings.Repeat(".", maxLinkScore)},
		"all links are bad":  {m1: "SSSSS", m2: "SSSSS"},
	} {
		t.Run(name, func(t *testing.T) {
			k := harnessWithSessions(t, job.Job{}, "s1", "m1", "m2")
			good := strings.Repeat(".", len(c.m1))
			k.crossing(map[string]string{"s1": good, "m1": c.m1, "m2": c.m2 + good[len(c.m2):]})
			for range 4 { // each has two slots
				k.trigger()
			}
			if got := len(k.runs("m1")); got == 0 != c.last || len(k.runs("m2")) == 0 {
				t.Errorf("m1 got %d of four runs and m2 got %d; want m1 to come last: %v",
					got, len(k.runs("m2")), c.last)
			}
			k.trigger()
			k.trigger()
			if len(k.runs("m1")) != 2 {
				t.Errorf("m1 got %d runs when the others were full, want 2", len(k.runs("m1")))
			}
		})
	}
}

func TestNobodyWaitsForAMemberBehindAPoorLink(t *testing.T) {
	k := harnessWithLineages(t, job.Job{Targets: placement.TargetsAll}, "m1", "m2")
	k.crossing(map[string]string{"m1": "SSSS", "m2": "...."})
	k.trigger()
	k.answering(100*time.Millisecond, "m2")
	k.theRun("m2")
	if len(k.runs("m1")) != 0 {
		t.Fatal("m1 got its attempt before it answered")
	}
	k.answering(100*time.Millisecond, "m1")
	k.theRun("m1")
}

func TestALeaderWithPoorLinksHandsOver(t *testing.T) {
	const good, poor, silent = "..........", "....SSSSSS", "HHHHHHHHHH"
	for name, c := range map[string]struct {
		s2, s3, worker string
		handsOver      bool
	}{
		"all are poor":         {poor, poor, poor, true},
		"the worker is silent": {poor, poor, silent, true},
		"the worker's is good": {poor, poor, good, false},
		"a server's is good":   {poor, good, poor, false},
		"a server is silent":   {poor, silent, poor, false},
	} {
		t.Run(name, func(t *testing.T) {
			k, _ := serversHarness(t)
			k.roster = append(k.roster, actors.Member{Name: "w1", Incarnation: 1})
			k.Give(actors.MemberChanged{Member: k.roster[3]})
			k.open("w1")
			k.crossing(map[string]string{"s1": good, "s2": c.s2, "s3": c.s3, "w1": c.worker})
			if k.transfers > 0 != c.handsOver {
				t.Errorf("%d transfers were begun; want one: %v", k.transfers, c.handsOver)
			}
		})
	}
}

func TestHandoversOnAPoorNetworkSoonEnd(t *testing.T) {
	k, _ := serversHarness(t)
	handovers := 0
	for range time.Hour / time.Second {
		k.crossing(map[string]string{"s1": ".", "s2": "S", "s3": "S"})
		if k.transfers > 0 {
			handovers = handovers + 1
			k.transfers = 0
			k.depose()
			for _, name := range k.Servers() {
				k.open(name)
			}
		}
		k.said = k.said[max(0, len(k.said)-20):]
	}
	if handovers != 7 {
		t.Errorf("it handed over %d times in an hour, want 7", handovers)
	}
}

func TestAFewOrdersAreRepeatedEarly(t *testing.T) {
	var names []string
	for _, c := range "abcdefghijkl" {
		names = append(names, string(c))
	}
	k := harnessWithSessions(t, job.Job{Targets: placement.TargetsAll}, names...)
	orders := func() (n int) {
		for _, name := range names {
			n += len(heardBy[*orrerypb.RunAttempt](k, name))
		}
		return n
	}
	k.trigger()
	k.starts("a", k.theRun("a"))
	k.Pass(time.Second - time.Millisecond)
	if got, want := orders(), len(names)+(actor.MaxEarly-1)*actor.EarlyTries; got != want {
		t.Errorf("%d orders were sent before the first tick, want %d", got, want)
	}
}

func TestALoneServerPrefersTheRemoteWorkerWithAGoodLink(t *testing.T) {
	k := remoteHarness(t, job.Job{Tags: inBerlin}, "w1", "w2")
	k.crossing(map[string]string{"w1": ".SSSS", "w2": "....."})
	k.trigger()
	k.trigger()
	if len(k.runs("w1")) != 0 || len(k.runs("w2")) != 2 {
		t.Errorf("w1 got %d runs and w2 got %d, want both on w2", len(k.runs("w1")), len(k.runs("w2")))
	}
}
