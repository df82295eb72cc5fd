package store

import (
	"fmt"
	"testing"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

func TestTheHoldersOfSlotsAreNamedToThoseWhoMaySeeThem(t *testing.T) {
	s := twoTeams(t)
	for _, line := range []string{
		"run quiet", "assign 1 on=m1",
		"put list scope=busy each=a,b,c,d uses=slots:2", "run list",
		"assign 2 on=m1", "assign 2 on=m1 slot=1", "assign 2 on=m2 slot=2",
	} {
		begins(t, s.run(line), "done")
	}
	ask := &orrerypb.Request_ResourceUse{ResourceUse: &orrerypb.ResourceUseRequest{SlotsOf: []string{"m1"}}}
	for author, want := range map[*orrerypb.Author]string{
		nil:                     "5, list 2 has 4, quiet 1 has 1",
		s.writer("cd", "quiet"): "5, a job of scope busy 0 has 4, quiet 1 has 1",
	} {
		use := s.state.Answer(&orrerypb.Request{Author: author, Body: ask}).Resources[0]
		got := fmt.Sprint(use.Used)
		for _, h := range use.Holders {
			got += fmt.Sprintf(", %s %d has %d", h.Job, h.Execution, h.Amount)
		}
		if got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestTheHostThatHoldsMostSlotsIsNamedToThoseWhoMaySeeIt(t *testing.T) {
	s := twoTeams(t)
	calls := func(j *orrerypb.Job) {
		j.Executor = "http"
		j.ExecutorConfig = map[string]string{"url": `https://{{param "host"}}/`}
	}
	begins(t, s.putEdited("put ping scope=busy params=host:api uses=slots:2", calls), "done")
	for _, line := range []string{"run quiet", "assign 1 on=m1", "run ping", "assign 2 on=m1"} {
		begins(t, s.run(line), "done")
	}
	ask := &orrerypb.Request_ResourceUse{ResourceUse: &orrerypb.ResourceUseRequest{SlotsOf: []string{"m1"}}}
	for author, want := range map[*orrerypb.Author]string{nil: `"api": 2 of 3`, s.writer("cd", "quiet"): `"": 0 of 3`} {
		use := s.state.Answer(&orrerypb.Request{Author: author, Body: ask}).Resources[0]
		if got := fmt.Sprintf("%q: %d of %d", use.Host, use.HostUsed, use.Used); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
