package actors

import (
	"fmt"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// drawn takes the harness's choices from rapid, which shrinks them.
func drawn(t *rapid.T) func(int) int {
	return func(n int) int { return rapid.IntRange(0, n-1).Draw(t, "choice") }
}

func shell(name, schedule string) *orrerypb.Job {
	return wire.FromJob(job.Job{
		Name: name, Schedule: schedule, Executor: "shell",
		ExecutorConfig: map[string]string{"command": "true"},
	})
}

func putJob(job *orrerypb.Job) *orrerypb.Request {
	return &orrerypb.Request{Body: &orrerypb.Request_PutJob{PutJob: &orrerypb.PutJobRequest{Job: job}}}
}

// writeJobs writes jobs concurrently, and rewrites the job "runner".
func writeJobs(names ...string) *orrerypb.Request {
	all := &orrerypb.WriteJobsRequest{}
	for _, name := range append(names, "runner") {
		all.Puts = append(all.Puts, &orrerypb.PutJobRequest{Job: shell(name, "@manually")})
	}
	return &orrerypb.Request{Body: &orrerypb.Request_WriteJobs{WriteJobs: all}}
}

func runJob(name string) *orrerypb.Request {
	return &orrerypb.Request{Body: &orrerypb.Request_Run{Run: &orrerypb.RunRequest{Name: name}}}
}

func pauseCluster(paused bool) *orrerypb.Request {
	return &orrerypb.Request{Body: &orrerypb.Request_Pause{Pause: &orrerypb.PauseRequest{Paused: paused}}}
}

// answer is the one answer to a request; nil: there is none yet.
func (c *serverHarness) answer(ref uint64) *orrerypb.Answer {
	if len(c.answers[ref]) > 1 {
		c.breach("request %d was answered %d times", ref, len(c.answers[ref]))
	}
	if len(c.answers[ref]) == 0 {
		return nil
	}
	return c.answers[ref][0].GetAnswer()
}

// must makes a request under a leader, and expects it to succeed.
func (c *serverHarness) must(request *orrerypb.Request) {
	ref := c.ask("m1", request)
	c.settle(time.Second)
	if answer := c.answer(ref); answer == nil || answer.GetCode() != "" {
		panic(fmt.Sprintf("request %v was answered %v", request, answer))
	}
}

// dueRun takes n random steps and then checks that each due time was decided once.
func dueRun(draw func(int) int, n int, knobs ...string) error {
	c := newServerHarness(draw, knobs...)
	defer c.state.Close()
	often, all := shell("often", "@every 1s"), shell("all", "@every 7s")
	all.Misfire = uint32(schedule.MisfireAll)
	seldom := shell("seldom", "*/30 * * * * *")
	seldom.Overlap = uint32(job.OverlapSkip)
	for _, job := range []*orrerypb.Job{often, all, seldom} {
		c.must(putJob(job))
	}
	for range n {
		switch c.draw(20) {
		case 0:
			c.ask("m1", pauseCluster(c.draw(2) == 0))
		default:
			c.act()
		}
	}
	c.settle(20 * time.Second)
	c.must(pauseCluster(false))
	c.settle(3 * time.Second)
	for _, name := range []string{"often", "all", "seldom"} {
		c.checkDecided(name)
	}
	return c.broken
}

// checkDecided looks for due times of a job, which was never edited, without a decision.
func (c *serverHarness) checkDecided(name string) {
	def, state := c.state.InForce(name)
	schedule := def.Schedule
	grain := time.Second // the settled harness may be that late
	for due := schedule.Next(
		wire.Time(def.Record.GetCreatedNs()),
	); due.Before(c.now().Add(-grain)); due = schedule.Next(due) {
		if !c.covers(def.Record.GetUid(), due) {
			c.breach("job %s: due time %v was never decided, at %v; its head is %v",
				name, due, c.now(), wire.Time(state.GetNextNs()))
			return
		}
	}
}

func (c *serverHarness) covers(uid uint64, due time.Time) bool {
	for _, d := range c.decisions {
		if d.uid == uid && !due.Before(d.from) && !due.After(d.to) {
			return true
		}
	}
	return false
}

func TestEveryDueTimeIsDecidedOnce(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		if err := dueRun(drawn(t), rapid.IntRange(0, 150).Draw(t, "things")); err != nil {
			t.Fatal(err)
		}
	})
}

func TestBrokenRulesOfDueTimesAreNoticed(t *testing.T) {
	for _, knob := range []string{KnobForgetDue, KnobFireEarly, KnobNeverRetryProposal, KnobDkron998, KnobChronos511} {
		t.Run(knob, func(t *testing.T) {
			noticed(t, func(draw func(int) int) error { return dueRun(draw, 100, knob) })
		})
	}
}

// noticed fails unless one of a few runs violates its property.
func noticed(t *testing.T, run func(draw func(int) int) error) {
	t.Helper()
	for seed := range uint64(30) {
		if err := run(seeded(seed)); err != nil {
			t.Logf("seed %d: %v", seed, err)
			return
		}
	}
	t.Fatal("30 runs with the rule broken broke no promise")
}

// raise raises the state with the first entry of the log.
func (c *serverHarness) raise() {
	c.log.index++
	c.state.Apply(c.log.index, 1, &orrerypb.Entry{Term: 1, Commands: []*orrerypb.Command{
		{
			AtNs: c.now().UnixNano(),
			Body: &orrerypb.Command_RaiseVersion{RaiseVersion: &orrerypb.RaiseVersion{Version: store.Version}},
		},
	}})
}

// writeRun makes writes at both members under faults, and checks the answers against the state.
func writeRun(draw func(int) int, n int, knobs ...string) error {
	c := newServerHarness(draw, knobs...)
	defer c.state.Close()
	c.raise()
	c.must(putJob(shell("runner", "@manually")))
	puts, runs := map[string]uint64{}, []uint64{}
	for i := range n {
		member := []string{"m1", "m2"}[c.draw(2)]
		switch c.draw(10) {
		case 0:
			name := fmt.Sprint("job", i)
			puts[name] = c.ask(member, putJob(shell(name, "@manually")))
		case 2:
			names := []string{fmt.Sprint("one", i), fmt.Sprint("two", i)}
			ref := c.ask(member, writeJobs(names...))
			puts[names[0]], puts[names[1]] = ref, ref
		case 1:
			request := runJob("runner")
			if c.draw(2) == 0 {
				request.RequestId, request.IssuedNs = fmt.Sprint("run", i), c.now().UnixNano()
			}
			runs = append(runs, c.ask(member, request))
		default:
			c.act()
		}
	}
	c.settle(requestDeadline + time.Second)
	c.checkPuts(puts)
	c.checkRuns(runs)
	return c.broken
}

// checkPuts checks that confirmed writes exist and refused ones do not. Unknown ones may.
func (c *serverHarness) checkPuts(puts map[string]uint64) {
	for name, ref := range puts {
		def, _ := c.state.InForce(name)
		answer := c.answer(ref)
		switch {
		case answer == nil:
			c.breach("the write of %s was never answered", name)
		case answer.GetCode() == "" && def == nil:
			c.breach("%s was acknowledged and is not there", name)
		case answer.GetCode() != "" && answer.GetCode() != string(check.Unknown) && def != nil:
			c.breach("the write of %s was answered %v, and %s is there", name, answer, name)
		}
	}
}

// checkRuns expects one execution per confirmed run, and at most one per unknown outcome.
func (c *serverHarness) checkRuns(runs []uint64) {
	done := 0
	unknown := 0
	created := 0
	for _, ref := range runs {
		switch answer := c.answer(ref); {
		case answer == nil:
			c.breach("a run was never answered")
		case answer.GetCode() == "":
			done++
		case answer.GetCode() == string(check.Unknown):
			unknown++
		}
	}
	for _, e := range c.effects {
		if e.GetKind() == store.EventExecutionCreated && execution.CauseKind(e.GetCause()) == execution.CauseManual {
			created++
		}
	}
	if created < done || created > done+unknown {
		c.breach("%d runs were acknowledged and %d are unknown, %d were created", done, unknown, created)
	}
}

func TestEachRequestGetsOneAnswerThatIsTrue(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		if err := writeRun(drawn(t), rapid.IntRange(0, 200).Draw(t, "things")); err != nil {
			t.Fatal(err)
		}
	})
}

func TestBrokenRulesOfAnswersAreNoticed(t *testing.T) {
	for _, knob := range []string{
		KnobAckBeforeCommitWrite, KnobAnswerUnavailableForUnknown, KnobRetryAsNew, KnobProposeInOldTerm,
	} {
		t.Run(knob, func(t *testing.T) {
			noticed(t, func(draw func(int) int) error { return writeRun(draw, 200, knob) })
		})
	}
}

// cancelRun is a write for which the Gateway reads nothing.
func cancelRun() *orrerypb.Request {
	return &orrerypb.Request{Body: &orrerypb.Request_Cancel{Cancel: &orrerypb.CancelRequest{Execution: 5}}}
}
