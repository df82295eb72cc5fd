package store

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/internal/gate"
	"github.com/orrery-scheduler/orrery/internal/heavytest"
	"github.com/orrery-scheduler/orrery/internal/work"
)

// chainFor runs the job a for a customer as the n-th chain, from 1, so that b gets the execution 2n.
func chainFor(n int, customer any) string {
	return fmt.Sprintf("run a date=1 p=customer:%v\n work %d ok\n chain %[2]d b\n", customer, 2*n-1)
}

const chainHead = "put a params=customer:0\n put master\n put b needs=a "

func TestAnOwedRunGivesWayOnlyToTheSameWork(t *testing.T) {
	for _, keys := range []string{"waits=master", "overlap=skip", "overlap=replace", "overlap=queue", "max_parallel=1"} {
		for name, test := range map[string]struct {
			customers string
			drops     bool
		}{
			"other work":    {"x y z", false},
			"the same work": {"x x x", true},
		} {
			t.Run(keys+"/"+name, func(t *testing.T) {
				commands := chainHead + keys + "\n"
				for i, customer := range strings.Fields(test.customers) {
					commands += chainFor(i+1, customer)
				}
				printed, wrong := runCommands(t, commands)
				dropped := strings.Contains(printed, "skipped b") || strings.Contains(printed, "execution_closed b")
				if wrong != nil || dropped != test.drops || strings.Contains(printed, "missed b") {
					t.Errorf("%v, after\n%s", wrong, printed)
				}
			})
		}
	}
}

func TestTheOwedRunsThatWaitAreBounded_heavy(t *testing.T) {
	heavytest.Only(t)
	commands := chainHead + "waits=master\n"
	for n := 1; n <= gate.MaxOwed+1; n++ {
		commands += chainFor(n, n)
	}
	printed, wrong := runCommands(t, commands)
	last := printed[strings.LastIndex(printed, "execution_created b"):]
	if wrong != nil || strings.Count(printed, "skipped b") != 1 ||
		!strings.Contains(last, "missed b") || !strings.Contains(last, "piled_up") {
		t.Errorf("%v, and the last chain ends with\n%s", wrong, last)
	}
}

func TestAFanOutDoesNotStartAfterItsStartDeadline(t *testing.T) {
	printed, wrong := runCommands(t, "put a shards=2 start_deadline=1m\n run a\n at 2m\n assign 1 on=m1")
	if wrong != nil || strings.Contains(printed, "attempt_assigned") || !strings.Contains(printed, "missed a") {
		t.Errorf("%v, after\n%s", wrong, printed)
	}
}

func TestTheRepairOfARollDoesNotStartAfterItsStartDeadline(t *testing.T) {
	s := scripted(t, "put a everywhere parallel=1 start_deadline=1m")
	s.tell(t, `run a date=1; assign 1 on=m1,m2; done 1 ok; assign 1 slot=1 on=m2; done 1 slot=1 fail
		retry 1; at 2m; assign 2 on=m2; retry 2`)
	if x := s.wholeExecution(2); x.Reason != "start_deadline" || !x.Missed || work.HasStarted(x) {
		t.Errorf("the late repair is %v", x)
	}
	if x := s.wholeExecution(3); !slices.Equal(x.Members, []string{"m2"}) {
		t.Errorf("the next repair runs on %v, want the member that has failed", x.Members)
	}
}
