package store

import (
	"fmt"
	"testing"

	"github.com/orrery-scheduler/orrery/internal/attention"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// sharedNotifications describes the notifications for the shared receivers.
func (s *script) sharedNotifications() (all []string) {
	for _, n := range s.state.Notifications(0, 100) {
		if n.Webhook != nil {
			continue
		}
		line := fmt.Sprintf("%s %d", n.Kind, n.Execution)
		if n.Reason != "" {
			line += " " + n.Reason
		}
		if n.Recovers != 0 {
			line += " recovery"
		}
		all = append(all, line)
	}
	return all
}

func TestOnlyNeverTurnsOffTheNotificationOfAStuckRun(t *testing.T) {
	for _, c := range []struct {
		cluster, job string
		want         []string
	}{
		{"", "when=failure,recovery", []string{"stuck 6", "after 6 recovery"}},
		{"notify_when=failure,recovery", "", []string{"stuck 6", "after 6 recovery"}},
		{"", "notify=failure", []string{"stuck 6"}},
		{"", "notify=never", nil},
	} {
		s := scripted(t, "put a", "usually a 1s", "config notify_after=all "+c.cluster, "put a "+c.job,
			"run a", "assign 6 on=m1", "at 1h")
		stuck := s.concernsOf(attention.Stuck)[0].Stuck
		s.send(nil, &orrerypb.Command{Body: &orrerypb.Command_Stuck{Stuck: stuck}})
		s.do(t, "done 6 ok")
		wantLines(t, s.sharedNotifications(), c.want...)
	}
}

func TestARollThatLeavesMembersOutIsNotified(t *testing.T) {
	s := scripted(t, "config notify_after=all", "put a everywhere parallel=1",
		"run a", "assign 1 on=m1 away=m2", "done 1 ok", "retry 1", "assign 2 on=m2", "done 2 ok")
	wantLines(t, s.sharedNotifications(), "missed 1 away", "after 1", "after 2 recovery")
}

func TestMarkingAnItemAsDoneIsNoFurtherFailure(t *testing.T) {
	s := scripted(t, "config notify_after=all", "put a each=x,y parallel=1 stop_after=1", "run a", "work 1 fail")
	for _, item := range []string{"x", "y"} {
		repair := &orrerypb.Repair{Execution: 1, Done: true, Items: []string{item}}
		s.send(nil, &orrerypb.Command{Body: &orrerypb.Command_Repair{Repair: repair}})
	}
	wantLines(t, s.sharedNotifications(), "after 1 exit", "after 3 recovery")
}

func TestOwedWorkThatOverlapDropsIsNotified(t *testing.T) {
	for overlap, want := range map[string][]string{
		"skip":    {"missed 2 overlap"},
		"replace": {"missed 1 replaced"},
	} {
		s := scripted(t, "config notify_after=all", "put a params=n:0 overlap="+overlap,
			"run a p=n:1", "assign 1 on=m1", "run a p=n:2")
		wantLines(t, s.sharedNotifications(), want...)
	}
}
