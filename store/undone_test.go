package store

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/internal/attention"
	"github.com/orrery-scheduler/orrery/internal/work"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// listAttention describes each concern by its job, its kind, the day of owed work, and the execution to repair. That
// is marked let-go if it is of another job, and nobody wants its work.
func (s *script) listAttention(job string) (lines []string) {
	request := &orrerypb.AttentionRequest{NowNs: ns(s.now), Job: job}
	for _, c := range s.state.Answer(&orrerypb.Request{Body: &orrerypb.Request_Attention{Attention: request}}).Concerns {
		line := c.Job + " " + c.Kind
		add := func(name string, n uint64) {
			if n != 0 {
				line += fmt.Sprintf(" %s=%d", name, n)
			}
		}
		if c.Undone.GetOwed() && c.Undone.Date != 0 {
			add("day", uint64(c.Undone.Date-dateOf("1")+1))
		}
		isAwaitedInVain := c.Culprit != c.Job && work.StateOf(c.Standing) == work.LetGo
		add(pick.If(isAwaitedInVain, "let-go", "retry"), c.Broken)
		add("repairing", c.Repairing)
		add("bookings", c.Bookings)
		add("more", c.More)
		add("dropped", c.Dropped)
		lines = append(lines, line+pick.If(attention.IsAcknowledged(c, epoch.Add(s.now)), " known", ""))
	}
	slices.Sort(lines)
	return lines
}

// recoveries returns the executions whose ends were notified as recoveries.
func (s *script) recoveries() (ids []string) {
	s.state.data.KV.View(func(t *kv.Tx) {
		for _, r := range load.Records(t, records.Notifications.Prefix) {
			if n := records.Load[orrerypb.Notification](t, r.Key); n.Recovers != 0 {
				ids = append(ids, fmt.Sprint(n.Execution))
			}
		}
	})
	return ids
}

// tell runs steps that lines or semicolons separate, a millisecond apart. A step "= A, B" demands these concerns, and
// "recovered 3 4" these recoveries.
func (s *script) tell(t *testing.T, story string) {
	t.Helper()
	for i, step := range strings.FieldsFunc(story, func(r rune) bool { return r == ';' || r == '\n' }) {
		s.now += 1e6
		verb, want, _ := strings.Cut(strings.TrimSpace(step), " ")
		got := want
		switch verb {
		case "":
		case "=":
			got = strings.Join(s.listAttention(""), ", ")
		case "recovered":
			got = strings.Join(s.recoveries(), " ")
		default:
			s.do(t, strings.TrimSpace(step))
		}
		if got != want {
			t.Fatalf("step %d, %s: got %q, want %q", i+1, verb, got, want)
		}
	}
	if err := s.state.CheckInvariants(); err != nil {
		t.Fatal(err)
	}
}

func TestAttentionFollowsTheWork(t *testing.T) {
	const (
		notifies = " when=failure,recovery after=http://h/a"
		acme     = "put a params=c:all history=1" + notifies + "; run a date=2 p=c:acme; work 1 fail;"
		diamond  = `put r for_date=previous; put a needs=r; put b needs=r; put j needs=a,b
			run r date=1; work 1 ok; chain 1 a; chain 1 b; work 2 fail; work 3 ok;`
	)
	for name, story := range map[string]string{
		"the next day ends what is not owed": "put a" + notifies + `
			run a date=2; work 1 fail; run a date=2; work 2 fail; = a failed retry=2
			run a date=3; work 3 ok; =; recovered 3`,
		"a run for another date does not": "put a" + notifies + `; put b needs=a; run a date=2; work 1 fail
			run a date=1 own; work 2 ok; chain 2 b; work 3 ok; run a date=3 own; work 4 ok; chain 4 b; work 5 ok
			= a failed retry=1, b stranded retry=1; recovered`,
		"nor does the repair of an older failure": `put a; run a date=1; work 1 fail; run a date=2; work 2 fail
			retry 1; work 3 fail; retry 3; work 4 ok; = a failed retry=2`,
		"each date of a dated job counts": "put a for_date=previous" + notifies + `
			run a date=1; work 1 fail; run a date=2; work 2 fail; run a date=3; work 3 ok
			= a failed day=1 retry=1, a failed day=2 retry=2
			run a date=1 own; work 4 ok; recovered; mark-done 2; =; recovered 5`,
		"a waiter makes the whole chain dated": `put a; put b needs=a; put w waits=b
			run a date=1; work 1 fail; run a date=2; work 2 ok; chain 2 b; work 3 ok
			= a failed day=1 retry=1, b stranded day=1 retry=1`,
		"other values do not end it, nor push it out of the history": acme + `
			run a date=2 p=c:globex; work 2 fail; run a date=2 p=c:globex; work 3 ok; run a date=2; work 4 ok
			= a failed day=2 retry=1; recovered
			retry 1; = a failed day=2 repairing=5; work 5 ok; =; recovered 5`,
		"a default is no value of its own": `put a params=c:all; run a date=1 p=c:all; work 1 fail
			run a date=2; work 2 ok; =`,
		"a cancelled repair leaves it":   acme + "retry 1; cancel 2; = a failed day=2 retry=2",
		"it outlasts the history":        acme + "at 2000h; forget before=1h; = a failed day=2; run a date=2 p=c:acme; work 2 ok; =",
		"it stays while the job is off":  acme + "run a date=2; work 2 fail; disable a; = a failed day=2 retry=1",
		"it goes with the job":           acme + "delete a; put a; =",
		"it goes with a cleared history": acme + "clear a; =",
		"a person lets it go": acme + `run a date=2 p=c:globex; work 2 fail; run a date=3 p=c:x; work 3 fail
			dismiss a execution=1; = a failed day=2 retry=2, a failed day=3 retry=3
			dismiss a date=3; = a failed day=2 retry=2
			dismiss a; =; recovered; run a date=3; work 4 ok; recovered 4`,
		"overlap does not drop it unseen": `put a params=c:all overlap=skip
			run a date=1 p=c:x; run a date=1 p=c:x; =
			run a date=1 p=c:y; work 1 ok; = a missed day=1 retry=3`,
		"nor does a job that has not begun, or has expired": `put a params=c:all; put b needs=a starts=1h expires=2h
			run a date=1; work 1 ok; chain 1 b; =
			run a date=1 p=c:x; work 3 ok; chain 3 b; = b missed day=1 retry=4
			at 3h; run a date=1; work 5 ok; chain 5 b; = b missed day=1 retry=4
			run a date=1 p=c:y; work 7 ok; chain 7 b; = b missed day=1 retry=4, b missed day=1 retry=8
			retry 4; work 9 ok; = b missed day=1 retry=8`,
		"an ephemeral job owes only one success": `put a params=c:all; put b needs=a ephemeral; put c needs=b
			run a date=1 p=c:x; work 1 ok; chain 1 b; work 2 ok; run a date=1 p=c:y; work 3 ok; chain 3 b; =`,
		"a gap leaves each of its dates": `put a for_date=previous next=1h; at 50h
			fire a skip=1h..49h/misfire dates=1,2 next=73h; = a missed day=1, a missed day=2
			run a date=3; work 2 ok; run a date=1 own; work 3 ok; = a missed day=2`,
		"bookings are summed up": `put a; book a k; work 1 fail; book a l; work 2 fail; = a failed retry=2 bookings=2
			dismiss a execution=2; = a failed retry=1 bookings=1
			retry 1; cancel 3; = a failed retry=3`,
		"a booking is listed beyond its week": "put a; book a k; work 1 fail; at 200h; forget bookings-before=1h; = a failed retry=1",
		"a chained run is owed like its root": `put a; put b needs=a; book a k; work 1 ok; chain 1 b; work 2 fail
			book a l; work 3 ok; chain 3 b; work 4 ok; = b failed retry=2`,
		"a join is still owed after a run alone": diamond + `run a date=1; work 4 ok
			run r date=2; work 5 ok; chain 5 a; chain 5 b; work 6 ok; work 7 ok; chain 5 j; work 8 ok
			= j stranded day=1 retry=2; retry 2; work 9 ok; chain 1 j; work 10 ok; =`,
		"a dismissal covers the stranded jobs": diamond + "= a failed day=1 retry=2, j stranded day=1 retry=2; dismiss a; =",
		"to stop a run does not let its work go, but to drop a waiting one does": `put a params=c:all
			run a date=1 p=c:x; cancel 1; =
			run a date=1 p=c:y; assign 2 on=m1; cancel 2; done 2 fail; = a missed day=1 retry=2`,
		"no retry is advised beside a run for the same work": acme + "run a date=2 p=c:acme; = a failed day=2 repairing=2",
		"a retry with other values does their work too": acme + `run a date=2 p=c:x; work 2 fail
			retry 1 values=c:x; work 3 ok; =`,
		"the original values end it after a retry with mistyped ones": acme + `retry 1 values=c:acne; work 2 fail
			= a failed day=2 retry=2; run a date=2 p=c:acme; work 3 ok; =`,
		"a failed boot is made up for only on its member": "put a schedule=@reboot" + notifies + `
			boot m1 1 a; done 1 fail; boot m2 1 a; done 2 fail; boot m3 1 a; done 3 ok
			= a failed retry=1, a failed retry=2; recovered
			retry 2; = a failed repairing=4, a failed retry=1; assign 4 on=m2; done 4 fail; = a failed retry=1, a failed retry=4
			boot m2 2 a; done 5 ok; = a failed retry=1; recovered
			run a; work 6 ok; =; recovered 6`,
		"an edit of needs does not lose it": `put a for_date=previous; put b needs=a; put c needs=b
			run a date=1; work 1 ok; chain 1 b; run a date=2; put c needs=a; =
			work 2 ok; work 3 ok; chain 3 b; chain 3 c; work 4 ok; work 5 ok; = c stranded day=1`,
		"a backfill does not drop a date whose import has failed": `put a schedule=@daily next=240h; put b schedule=@daily waits=a next=240h
			at 240h; fill a,b from=2 to=2; work 1 fail; = a failed day=2 retry=1, b missed day=2 retry=1
			retry 1; work 3 ok; = b missed day=2 retry=2; retry 2; work 4 ok; =`,
		"a job is stranded for each piece of owed work": `put a params=c:all; put b needs=a
			run a date=1 p=c:x; work 1 fail; run a date=1 p=c:y; work 2 fail
			= a failed day=1 retry=1, a failed day=1 retry=2, b stranded day=1 retry=1, b stranded day=1 retry=2`,
		"the run of a deleted job is no cure": `put a params=c:all; put b needs=a; put c needs=b
			run a date=1 p=c:x; work 1 ok; chain 1 b; work 2 fail; put c needs=a; delete b; = c stranded day=1`,
		"a waiter that was replaced has missed no member": `put a; put b waits=a next=1s
			fire b fires=1s date=1 next=2s; fire b fires=2s date=1 next=3s; =`,
		"work without a run is dismissed by the execution before it": `put a params=c:all; put x; put b needs=a
			run a date=1 p=c:x; run a date=1 p=c:y; put b needs=x; work 1 ok; work 2 ok
			= b stranded day=1, b stranded day=1; dismiss b execution=1; = b stranded day=1`,
		"a loss that is taken back ends it": `put a for_date=previous; run a date=1; assign 1 on=m1; lost 1
			= a failed day=1 retry=1; still-runs 1; =; done 1 ok; =`,
		"a disabled job cuts its chain": `put a; put b needs=a; put c needs=b; disable b; = b disabled
			disable c; =; enable c; disable a; =`,
		"an acknowledgement covers the present work, for its time": acme + `acknowledge a failed for=1h
			run a date=2; work 2 ok; run a date=2 p=c:x; work 3 fail; = a failed day=2 retry=1 known, a failed day=2 retry=3
			at 2h; = a failed day=2 retry=1, a failed day=2 retry=3`,
		"a lasting one survives a success": `put a; run a; work 1 fail; acknowledge a failed for=1h lasting
			run a; work 2 ok; run a; work 3 fail; = a failed retry=3 known; at 2h; = a failed retry=3`,
	} {
		t.Run(name, func(t *testing.T) { scripted(t).tell(t, story) })
	}
}

func TestARenamedParentIsTheSameJobAndItsFormerNameAnother(t *testing.T) {
	s := scripted(t, "put a params=c:all", "put b needs=a", "run a date=1 p=c:x")
	begins(t, s.rename(t, nil, "a", "z"), "done")
	s.tell(t, `work 1 ok; chain 1 b; work 2 ok; =
		put a params=c:all; put b needs=a; run a date=1 p=c:y; put b needs=z; work 3 ok; = b stranded day=1`)
}

func TestWorkIsNotDismissedWhileItsRetryWouldDoIt(t *testing.T) {
	s := scripted(t, "put a params=c:all", "run a date=1 p=c:x", "work 1 fail", "retry 1")
	begins(t, s.run("dismiss a"), "conflict")
	s.tell(t, "cancel 2; dismiss a; =")
}

func TestUndoneWorkBeyondTheLimitIsCounted(t *testing.T) {
	s := scripted(t, "put a params=c:all history=1")
	for i := 1; i <= attention.MaxUndone+2; i++ {
		s.now += 1e6
		s.run(fmt.Sprintf("run a date=1 p=c:%d", i))
		s.run(fmt.Sprintf("work %d fail", i))
	}
	brief, whole := s.listAttention(""), s.listAttention("a")
	if len(brief) != 21 || !slices.Contains(brief, "a failed day=1 retry=1002 more=980") {
		t.Errorf("the list of all jobs is %q", brief)
	}
	if len(whole) != 1001 || !slices.Contains(whole, "a failed dropped=2") || !slices.Contains(whole, "a failed day=1 retry=3") {
		t.Errorf("the job's list is %q", whole)
	}
	s.tell(t, "dismiss a; =")
	begins(t, s.run("dismiss a"), "conflict")
}

func TestARestoreNeitherDoesWorkNorUndoesIt(t *testing.T) {
	s := scripted(t)
	s.tell(t, "put a for_date=previous; run a date=1; work 1 fail; run a date=2; work 2 fail")
	r := backUp(t, s)
	s.tell(t, "run a date=1; work 3 ok; dismiss a; run a date=3; work 4 fail")
	own, _ := r.into("OLD", s)
	own.tell(t, "= a failed day=3 retry=4")
	rebuilt, _ := r.into("NEW", scripted(t))
	rebuilt.tell(t, "= a failed day=1 retry=1, a failed day=2 retry=2")
}

func TestARestoreKeepsAChainThatHasStoppedAtOwedWork(t *testing.T) {
	s := scripted(t, "put a params=c:all", "put b needs=a", "put c needs=b")
	r := backUp(t, s)
	const listed = "= b failed day=1 retry=2, c stranded day=1 retry=2"
	s.tell(t, "run a date=1 p=c:x; work 1 ok; chain 1 b; work 2 fail;"+listed)
	own, _ := r.into("OLD", s)
	own.tell(t, listed)
	if rows := own.state.Outbox(10); len(rows) > 0 {
		t.Errorf("the restore runs a job again: %v", rows)
	}
	own.tell(t, "retry 2")
	repair := own.wholeExecution(2).RepairedBy
	own.tell(t, fmt.Sprintf("work %d ok; chain %[1]d c; work %d ok; =", repair, repair+1))
}

func TestARestoreDoesNotAdviseAnImportThatIsDone(t *testing.T) {
	s := scripted(t)
	s.tell(t, `put a schedule=@daily next=240h; put b schedule=@daily waits=a next=240h
		at 200h; fill a,b from=2 to=2; work 1 fail; = a failed day=2 retry=1, b missed day=2 retry=1`)
	r := backUp(t, s)
	s.tell(t, "run a date=2 own; work 3 ok; = b missed day=2 retry=2")
	own, _ := r.into("OLD", s)
	own.tell(t, "= b missed day=2 retry=2")
}

func TestTheFailedBootsOfTwoMembersAreRetriedTogether(t *testing.T) {
	s := scripted(t)
	s.tell(t, `put a schedule=@reboot; boot m1 1 a; done 1 fail; boot m2 1 a; done 2 fail; boot m3 1 a; done 3 ok`)
	for _, id := range []uint64{1, 2} {
		finish := &orrerypb.Command_Repair{Repair: &orrerypb.Repair{Execution: id, Intent: uint32(work.Finish)}}
		begins(t, s.send(nil, &orrerypb.Command{Body: finish}), "done")
	}
}

func TestABootStaysUndoneUntilItsMemberSucceeds(t *testing.T) {
	const dated = "put a schedule=@reboot; put w waits=a;"
	for name, story := range map[string]string{
		"it has never started": `put a schedule=@reboot; boot m1 1 a; done 1 fail reason=start_deadline
			boot m2 1 a; = a missed retry=1; done 2 ok; = a missed retry=1; boot m1 2 a; done 3 ok; =`,
		"its retry runs it": `put a schedule=@reboot; boot m1 1 a; done 1 fail reason=start_deadline
			boot m2 1 a; done 2 ok; retry 1; work 3 fail; boot m3 1 a; done 4 ok; = a failed retry=3
			retry 3; work 5 ok; =`,
		"its date is owed": dated + `boot m1 1 a date=1; done 1 fail; boot m2 1 a date=1; = a failed day=1 retry=1
			done 2 fail; boot m3 1 a date=1; done 3 ok; = a failed day=1 retry=1, a failed day=1 retry=2
			boot m2 2 a date=1; done 4 ok; = a failed day=1 retry=1
			boot m1 2 a date=2; done 5 ok; = a failed day=1 retry=1; retry 1; work 6 ok; =`,
	} {
		t.Run(name, func(t *testing.T) { scripted(t).tell(t, story) })
	}
}
