package actors

import (
	"fmt"
	"testing"

	"github.com/orrery-scheduler/orrery/actors/internal/actortest"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

var inBerlin = map[string]string{"site": "berlin"}

func TestRosterFollowsARemoteWorker(t *testing.T) {
	record := func(admission uint64, removed int64) WorkersChanged {
		return WorkersChanged{
			Workers: []*orrerypb.WorkerRecord{{Name: "w1", Admission: admission, Tags: inBerlin, RemovedNs: removed}},
		}
	}
	own := map[string]string{"SITE ": "munich", "server": "true", "gpu": "yes"}
	is := func(status placement.MemberStatus, admission uint64, tags string) string {
		return fmt.Sprint(status, admission, " map[", tags, "]")
	}
	env := newTestRoster(true)
	for i, step := range []struct {
		msg  any
		want string // "": nothing is published
	}{
		{LinkChanged{Link: Link{"w1", 1, 9}, Up: true}, ""},
		{record(1, 0), is(placement.MemberFailed, 1, "site:berlin")},
		{LinkChanged{Link: Link{"w1", 1, 9}, Up: true, Tags: own}, is(placement.MemberAlive, 1, "gpu:yes site:berlin")},
		{record(1, 0), ""},
		{LinkChanged{Link: Link{"w1", 1, 8}}, ""},
		{record(1, 1), is(placement.MemberLeft, 1, "gpu:yes site:berlin")},
		{LinkChanged{Link: Link{"w1", 1, 10}, Up: true}, ""},
		{record(2, 0), is(placement.MemberFailed, 2, "site:berlin")},
		{LinkChanged{Link: Link{"w1", 1, 11}, Up: true}, ""},
		{LinkChanged{Link: Link{"w1", 2, 1}, Up: true}, is(placement.MemberAlive, 2, "site:berlin")},
		{MemberChanged{Member: Member{Name: "w1", Incarnation: 1}}, is(placement.MemberAlive, 0, "")},
		{LinkChanged{Link: Link{"w1", 2, 1}}, ""},
		{MemberChanged{Member: Member{
			Name: "w1", Incarnation: 1, Status: placement.MemberLeft,
		}}, is(placement.MemberFailed, 2, "site:berlin")},
	} {
		env.Give(step.msg)
		got := ""
		for _, c := range actortest.OfType[MemberChanged](env.Taken()) {
			got = fmt.Sprint(c.Member.Status, c.Member.Remote.Admission, " ", c.Member.Tags)
		}
		if got != step.want {
			t.Errorf("step %d publishes %q, want %q", i, got, step.want)
		}
	}
	env.Give(WorkersChanged{All: true})
	if all := roster(env); len(all) != 2 || all[1].Status != placement.MemberLeft {
		t.Errorf("after a snapshot without it: %v", all)
	}
}
