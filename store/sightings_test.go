package store

import (
	"fmt"
	"testing"

	"github.com/orrery-scheduler/orrery/internal/attention"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

func TestASightingAndAnAcknowledgementEndSeparately(t *testing.T) {
	s := scripted(t, "put a")
	send := func(command *orrerypb.AcknowledgeProblem) []*orrerypb.KnownProblem {
		s.send(nil, &orrerypb.Command{Body: &orrerypb.Command_AcknowledgeProblem{AcknowledgeProblem: command}})
		request := &orrerypb.Request_Status{Status: &orrerypb.StatusRequest{KnownProblems: true}}
		return s.state.Answer(&orrerypb.Request{Body: request}).GetKnownProblems()
	}
	const id = "member:db1"
	seen := []*orrerypb.Sighting{{Id: id, SinceNs: 7}}
	for i, step := range []struct {
		command *orrerypb.AcknowledgeProblem
		want    string
	}{
		{&orrerypb.AcknowledgeProblem{Seen: seen}, "7 "},
		{&orrerypb.AcknowledgeProblem{Id: id, Note: "known"}, "7 known"},
		{&orrerypb.AcknowledgeProblem{Ended: []string{id}}, "0 known"},
		{&orrerypb.AcknowledgeProblem{Seen: seen}, "7 known"},
		{&orrerypb.AcknowledgeProblem{Id: id, Withdraw: true}, "7 "},
		{&orrerypb.AcknowledgeProblem{Ended: []string{id}}, ""},
	} {
		got := ""
		for _, p := range send(step.command) {
			got += fmt.Sprintf("%d %s", p.Sighting.GetSinceNs(), p.Acknowledgement.Note)
		}
		if got != step.want {
			t.Errorf("step %d: %q, want %q", i, got, step.want)
		}
	}
	for i := range attention.MaxSightings {
		seen = append(seen, &orrerypb.Sighting{Id: fmt.Sprint(i)})
	}
	if n := len(send(&orrerypb.AcknowledgeProblem{Seen: seen})); n != attention.MaxSightings {
		t.Errorf("%d sightings are stored", n)
	}
	if n := len(send(&orrerypb.AcknowledgeProblem{Id: "quorum"})); n != attention.MaxSightings+1 {
		t.Error("sightings have taken the room of acknowledgements")
	}
}
