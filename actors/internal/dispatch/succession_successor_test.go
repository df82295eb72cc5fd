package dispatch_test

import (
	"slices"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/actors/internal/actortest"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

var fiveServers = []string{"s1", "s2", "s3", "s4", "s5"}

// cutOffHarness is a leader s1 of five servers that does not hear its two workers.
func cutOffHarness(t *testing.T) *harness {
	k := newHarness(t, append(slices.Clone(fiveServers), "w1", "w2")...)
	for i := range fiveServers {
		k.roster[i].Server = true
	}
	return k
}

// leadUntilTransfers opens sessions, and passes time until n transfers have begun. The checks of the routes that are
// open come back; a route is written as "s2 w1".
func (k *harness) leadUntilTransfers(n int, alive []string, routes ...string) {
	for _, name := range alive {
		k.open(name)
	}
	for end := k.Boot() + 5*time.Minute; k.transfers < n && k.Boot() < end; {
		k.forget()
		k.passing(time.Second, alive...)
		for _, check := range actortest.OfType[*orrerypb.CheckRoute](k.said) {
			if slices.Contains(routes, check.Server+" "+check.Worker) {
				k.Give(check)
			}
		}
	}
}

func TestTheLeaderChoosesASuccessorThatCanDoBetter(t *testing.T) {
	for name, c := range map[string]struct {
		routes, lagging   []string
		led, silent, want string
	}{
		"the next by name":        {want: "s2"},
		"not the previous leader": {led: "s2", want: "s3"},
		"not a silent one":        {silent: "s2", want: "s3"},
		"not one that lags too":   {lagging: []string{"s1", "s2"}, want: "s3"},
		"who reaches most":        {routes: []string{"s3 w1", "s4 w1", "s4 w2"}, want: "s4"},
		"even if it lags":         {routes: []string{"s5 w1"}, lagging: []string{"s5"}, want: "s5"},
	} {
		t.Run(name, func(t *testing.T) {
			k := cutOffHarness(t)
			k.lagging, k.led = c.lagging, c.led
			k.lead()
			alive := slices.DeleteFunc(slices.Clone(fiveServers), func(s string) bool { return s == c.silent })
			k.leadUntilTransfers(1, alive, c.routes...)
			if !slices.Equal(k.successors, []string{c.want}) {
				t.Errorf("it handed over to %v, want %s", k.successors, c.want)
			}
		})
	}
}

// Servers of older releases answer no checks, and may hand straight back.
func TestSuccessorsThatSeemAlikeTakeTurns(t *testing.T) {
	k := cutOffHarness(t)
	k.lead()
	for n := range 5 {
		k.leadUntilTransfers(n+1, fiveServers)
		k.depose()
	}
	if want := []string{"s2", "s3", "s4", "s5", "s2"}; !slices.Equal(k.successors, want) {
		t.Errorf("it handed over to %v, want %v", k.successors, want)
	}
}

func TestASuccessorThatDoesNotTakeOverIsPassedOver(t *testing.T) {
	k := cutOffHarness(t)
	k.lead()
	k.leadUntilTransfers(4, fiveServers, "s4 w1", "s4 w2", "s5 w1")
	if want := []string{"s4", "s4", "s4", "s5"}; !slices.Equal(k.successors, want) {
		t.Errorf("it asked %v, want %v", k.successors, want)
	}
}

func TestALogThatTakesNoNameChoosesTheSuccessor(t *testing.T) {
	k := cutOffHarness(t)
	k.d.Lead().Log = struct{ store.Log }{k}
	k.lead()
	k.leadUntilTransfers(1, fiveServers)
	if k.transfers != 1 || k.successors != nil {
		t.Errorf("%d transfers, to %v; want one, to nobody in particular", k.transfers, k.successors)
	}
}

func TestTheLeadMovesOnlyToAServerThatReachesMoreWorkers(t *testing.T) {
	for name, c := range map[string]struct {
		workers                int // the leader s1 hears only w1
		routes, lagging, wants []string
	}{
		"one reaches both":        {workers: 2, routes: []string{"s2 w2", "s3 w1", "s3 w2"}, wants: []string{"s3"}},
		"but it lags":             {workers: 2, routes: []string{"s3 w1", "s3 w2"}, lagging: []string{"s3"}},
		"none reaches the other":  {workers: 2, routes: []string{"s2 w1", "s3 w1"}},
		"none reaches both":       {workers: 2, routes: []string{"s2 w2", "s3 w2"}},
		"the route is not broken": {workers: 2, routes: []string{"s1 w2", "s2 w1", "s2 w2"}},
		"each reaches one":        {workers: 3, routes: []string{"s2 w2", "s3 w3"}},
		"one reaches two":         {workers: 3, routes: []string{"s2 w2", "s3 w2", "s3 w3"}, wants: []string{"s3"}},
	} {
		t.Run(name, func(t *testing.T) {
			all := []string{"s1", "s2", "s3", "w1", "w2", "w3"}
			k := newHarness(t, all[:3+c.workers]...)
			for i := range 3 {
				k.roster[i].Server = true
			}
			k.lagging = c.lagging
			k.lead()
			k.leadUntilTransfers(1, all[:4], append(c.routes, "s1 w1")...)
			if !slices.Equal(k.successors, c.wants) {
				t.Errorf("it handed over to %v, want %v", k.successors, c.wants)
			}
		})
	}
}
