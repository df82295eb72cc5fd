package dispatch_test

import (
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

func TestSilenceAddsUpOverConsecutiveTerms(t *testing.T) {
	k := harnessWithSessions(t, job.Job{}, "m1")
	id := k.trigger()
	for range 3 {
		k.passing(10*time.Second - time.Millisecond)
		k.depose()
	}
	k.wantLost(id, "")
	k.passing(10 * time.Second)
	k.wantLost(id, execution.ReasonSilent)
}

func TestOnlyTheNextTermLearnsWhatIsLeftOfALease(t *testing.T) {
	k := harnessWithSessions(t, job.Job{}, "m1")
	k.trigger()
	k.passing(20 * time.Second)
	k.Give(&orrerypb.AskLeases{Term: k.term + 1, Leader: "s2"}) // too early: this server may still grant leases
	k.Sleep(time.Minute)                                        // it could not have heard m1 meanwhile
	k.Give(actors.LeadershipLost{Term: k.term})
	k.Give(&orrerypb.AskLeases{Term: k.term + 1, Leader: "s2"}, &orrerypb.AskLeases{Term: k.term + 2, Leader: "s2"})
	answers := heardBy[*orrerypb.LeasesLeft](k, "s2")
	if len(answers) != 2 || answers[0].LeftNs["m1"] != int64(10*time.Second) || len(answers[1].LeftNs) != 0 {
		t.Errorf("the answers are %v", answers)
	}
}

func TestAPredecessorShortensNoLaterLease(t *testing.T) {
	for _, heard := range []bool{false, true} {
		k := harnessWithSessions(t, job.Job{}, "m1")
		id := k.trigger()
		answer := &orrerypb.LeasesLeft{Term: k.term, LeftNs: map[string]int64{"m1": 0}}
		if !heard {
			k.depose() // the answer is now for an earlier term
		}
		k.Give(answer)
		k.passing(29 * time.Second)
		k.wantLost(id, "")
	}
}
