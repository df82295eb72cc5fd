package dispatch_test

import (
	"slices"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/members"
	"github.com/orrery-scheduler/orrery/internal/placement"
)

// serversHarness is a leader s1 with two other servers in session.
func serversHarness(t *testing.T, lagging ...string) (k *harness, others []string) {
	k, others = newHarness(t, "s1", "s2", "s3"), []string{"s2", "s3"}
	for i := range k.roster {
		k.roster[i].Server = true
	}
	k.lagging = lagging
	k.lead()
	k.open("s1")
	for _, name := range others {
		k.open(name)
	}
	return k, others
}

func TestALeaderThatLagsHandsOver(t *testing.T) {
	for name, c := range map[string]struct {
		lagging, silent []string
		messages        int // a second
		handsOver       bool
	}{
		"only the leader lags": {lagging: []string{"s1"}, handsOver: true},
		"nobody lags":          {},
		"a follower lags":      {lagging: []string{"s2"}},
		"a follower lags too":  {lagging: []string{"s1", "s2"}},
		"a follower is silent": {lagging: []string{"s1"}, silent: []string{"s3"}},
		"the leader is busy":   {lagging: []string{"s1"}, messages: busyMessages},
	} {
		t.Run(name, func(t *testing.T) {
			k, others := serversHarness(t)
			alive := append(slices.DeleteFunc(others, func(s string) bool {
				return slices.Contains(c.silent, s)
			}), "s1")
			k.passing(members.FreshBeats*time.Second, alive...)
			k.lagging = c.lagging
			for range 5 {
				for range c.messages {
					k.beat("s2")
				}
				k.passing(time.Second, alive...)
			}
			if (c.handsOver && k.transfers < 2) || (!c.handsOver && k.transfers > 0) {
				t.Errorf("%d transfers were begun; want repeated ones: %v", k.transfers, c.handsOver)
			}
		})
	}
}

func TestHandoversBecomeRarer(t *testing.T) {
	k, others := serversHarness(t, "s1")
	all := append(others, "s1")
	leadsFor := func() (d time.Duration) {
		for k.transfers = 0; k.transfers == 0 && d < time.Minute; d += time.Second {
			k.passing(time.Second, all...)
		}
		k.depose()
		for _, name := range all {
			k.open(name)
		}
		return d
	}
	for _, want := range []time.Duration{1, 1, 2, 4, 8, 16} {
		if got := leadsFor(); got != want*time.Second {
			t.Fatalf("it led for %v, want %v", got, want*time.Second)
		}
	}
	k.Give(actors.LeadershipLost{Term: k.term})
	k.Sleep(patienceReset)
	k.depose()
	for _, name := range all {
		k.open(name)
	}
	if got := leadsFor(); got != time.Second {
		t.Errorf("a day later it led for %v, want 1s", got)
	}
}

func TestALeaderThatIsCutOffFromTheWorkersHandsOver(t *testing.T) {
	for name, c := range map[string]struct {
		heard, unheard []string
		status         placement.MemberStatus // of the unheard
		handsOver      bool
	}{
		"two of three": {
			heard: []string{"w1"}, unheard: []string{"w2", "w3"}, status: placement.MemberAlive, handsOver: true,
		},
		"two of four":     {heard: []string{"w1", "w2"}, unheard: []string{"w3", "w4"}, status: placement.MemberAlive},
		"the only one":    {unheard: []string{"w1"}, status: placement.MemberAlive},
		"all have failed": {unheard: []string{"w1", "w2"}, status: placement.MemberFailed},
	} {
		t.Run(name, func(t *testing.T) {
			k, others := serversHarness(t)
			for _, name := range c.heard {
				k.roster = append(k.roster, actors.Member{Name: name, Incarnation: 1})
				k.Give(actors.MemberChanged{Member: k.roster[len(k.roster)-1]})
				k.open(name)
			}
			for _, name := range c.unheard {
				k.Give(actors.MemberChanged{Member: actors.Member{Name: name, Incarnation: 1, Status: c.status}})
			}
			alive := slices.Concat([]string{"s1"}, others, c.heard)
			k.passing(k.d.Lead().Config.LostAfter-time.Second, alive...)
			if k.transfers > 0 {
				t.Error("it handed over before lost_after")
			}
			k.passing(time.Second, alive...)
			if k.transfers > 0 != c.handsOver {
				t.Errorf("%d transfers were begun; want one: %v", k.transfers, c.handsOver)
			}
		})
	}
}
