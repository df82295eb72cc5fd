package dispatch_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/actors/internal/actortest"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/internal/queue"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// putDue writes n jobs like the given one, which are next due at an instant.
func (k *harness) putDue(n int, name string, j job.Job, at time.Time) {
	k.t.Helper()
	for i := range n {
		j.Name = fmt.Sprint(name, i)
		j.Schedule = "* * * * * *"
		put := &orrerypb.PutJob{Job: wire.FromJob(j), Base: &orrerypb.JobBase{}, NextNs: wire.Nanos(at)}
		if a := k.apply(&orrerypb.Command{Body: &orrerypb.Command_PutJob{PutJob: put}}); a.GetCode() != "" {
			k.t.Fatal(a)
		}
	}
	k.settle()
}

// delete deletes a job, after its due times that have passed were decided as given.
func (k *harness) delete(name string, settle *orrerypb.Decision) {
	k.t.Helper()
	def, _ := k.state.InForce(name)
	deletion := &orrerypb.DeleteJob{Name: name, Base: def.Base(), Settle: settle}
	if a := k.apply(&orrerypb.Command{Body: &orrerypb.Command_DeleteJob{DeleteJob: deletion}}); a.GetCode() != "" {
		k.t.Fatal(a)
	}
}

func callOf(url string) job.Job {
	return job.Job{Executor: option.ExecutorHTTP, ExecutorConfig: map[string]string{"url": url}}
}

// dueAt returns what the Scheduler decides at an instant.
func (k *harness) dueAt(at time.Time) actors.FireDue {
	env := k.schedulerAt(at)
	ref := asked[actors.ReadDue](k.t, env).Ref
	env.Give(actors.DueRead{Ref: ref, Jobs: k.state.DueAt(at, 0, schedule.MaxFires), Config: k.state.Config()})
	fire := asked[actors.FireDue](k.t, env)
	fire.Ref = 1
	return fire
}

// harnessBeforeBurst returns members that prepare calls, and a whole second that is one to two seconds away.
func harnessBeforeBurst(t *testing.T, members ...string) (*harness, time.Time) {
	k := harnessWithSessions(t, job.Job{}, members...)
	for _, name := range members {
		k.member(name).Report.DefaultSlots = true
	}
	return k, k.Wall.Add(2 * time.Second).Truncate(time.Second)
}

// expected returns how many calls a member was asked to expect, by server.
func (k *harness) expected(member string) map[string]int {
	counts := map[string]int{}
	for _, m := range heardBy[*orrerypb.ExpectCalls](k, member) {
		for _, calls := range m.GetCalls() {
			counts[calls.GetOptions()["url"]] += int(calls.GetCount())
		}
	}
	return counts
}

func (k *harness) passUntil(at time.Time) {
	k.Pass(at.Sub(k.Wall))
	k.settle()
}

func TestMembersGetTheCallsThatWereForecast(t *testing.T) {
	k, at := harnessBeforeBurst(t, "m1", "m2")
	k.putDue(burstPage, "a", callOf("https://user:password@a.example/path?{{secret \"key\"}}"), at)
	k.putDue(41, "b", callOf("http://b.example:8080"), at)
	k.forget()
	k.Give(actors.BurstAhead{Term: k.term, At: at})
	k.passUntil(at.Add(-burstLead - 1))
	if got := k.expected("m1"); len(got) > 0 {
		t.Fatalf("too early, m1 expects %v", got)
	}
	k.passUntil(at.Add(-burstLead))
	if len(k.decided) > 0 || len(k.runs("m1")) > 0 {
		t.Fatalf("before the due time: decided %v, sent %v", k.decided, k.runs("m1"))
	}
	k.passUntil(at)
	k.Give(k.dueAt(at))
	k.settle()
	total := 0
	for _, member := range []string{"m1", "m2"} {
		got := map[string]int{}
		for _, run := range k.runs(member) {
			got[map[byte]string{'a': "https://a.example", 'b': "http://b.example:8080"}[run.GetJob()[0]]]++
			total++
		}
		if fmt.Sprint(got) != fmt.Sprint(k.expected(member)) {
			t.Errorf("%s got %v, and expected %v", member, got, k.expected(member))
		}
	}
	if total != burstPage+41 {
		t.Errorf("%d calls were sent", total)
	}
}

func TestAForecastLeavesOutWhatCannotConnect(t *testing.T) {
	k, at := harnessBeforeBurst(t, "m1")
	elsewhere := callOf("http://elsewhere.example")
	elsewhere.Tags = map[string]string{"site": "none"}
	k.putDue(2, "call", callOf("http://a.example"), at)
	k.putDue(2, "secret", callOf(`http://{{secret "host"}}/`), at)
	k.putDue(2, "later", callOf("http://later.example"), at.Add(time.Second))
	k.putDue(2, "elsewhere", elsewhere, at)
	k.putDue(2, "command", job.Job{Executor: option.ExecutorShell}, at)
	k.Give(actors.BurstAhead{Term: k.term, At: at})
	k.passUntil(at.Add(-burstLead))
	if got := fmt.Sprint(k.expected("m1")); got != "map[http://a.example:2]" {
		t.Errorf("they expect %s", got)
	}
}

func TestAnEditAfterTheForecastWins(t *testing.T) {
	k, at := harnessBeforeBurst(t, "m1")
	k.putDue(2, "call", callOf("http://a.example"), at)
	k.Give(actors.BurstAhead{Term: k.term, At: at})
	k.passUntil(at.Add(-burstLead))
	fire := k.dueAt(at)
	k.passUntil(at.Add(-time.Millisecond))
	k.delete("call0", nil)
	k.passUntil(at)
	k.Give(fire)
	k.settle()
	if run := k.theRun("m1"); run.GetJob() != "call1" || k.expected("m1")["http://a.example"] != 2 {
		t.Errorf("it ran %s, and expected %v", run.GetJob(), k.expected("m1"))
	}
}

func TestTheSchedulerAnnouncesEachBurstOnce(t *testing.T) {
	k, at := harnessBeforeBurst(t)
	read := func() actors.DueRead {
		return k.ask(actors.ReadDue{Now: k.Wall, Limit: schedule.MaxFires}).(actors.DueRead)
	}
	k.putDue(1, "sooner", callOf("http://a.example"), at.Add(-time.Millisecond))
	k.putDue(store.MinBurst-1, "call", callOf("http://a.example"), at)
	if burst := read().NextBurst; !burst.IsZero() {
		t.Fatalf("too few jobs are a burst at %v", burst)
	}
	k.putDue(1, "last", callOf("http://a.example"), at)

	env := k.schedulerAt(k.Wall)
	var announced []actors.BurstAhead
	for ref := asked[actors.ReadDue](t, env).Ref; ref < 8; {
		due := read()
		due.Ref = ref
		env.Give(due, actors.Happened{})
		sent := env.Taken()
		announced = append(announced, actortest.OfType[actors.BurstAhead](sent)...)
		ref = actortest.OfType[actors.ReadDue](sent)[0].Ref
	}
	if len(announced) != 1 || !announced[0].At.Equal(at) {
		t.Errorf("it announced %v, want %v", announced, at)
	}
}

// burstOf400 returns a decided burst whose last job, urgent0, has a priority. Proposals wait for the test.
func burstOf400(t *testing.T) (*harness, actors.FireDue) {
	k, at := harnessBeforeBurst(t, "m1")
	urgent := callOf("http://a.example")
	urgent.Priority = 1
	k.putDue(399, "call", callOf("http://a.example"), at)
	k.putDue(1, "urgent", urgent, at)
	k.passUntil(at)
	k.forget()
	k.held = true
	return k, k.dueAt(at)
}

func TestABurstStartsInPartsByPriority(t *testing.T) {
	k, due := burstOf400(t)
	k.Give(due)
	k.settle()
	k.commit(k.waiting[0], actors.FateApplied)
	k.settle()
	k.wantFired(burstPart, burstPart, 0)
	if first := k.runs("m1")[0].GetJob(); first != "urgent0" {
		t.Errorf("%s starts first", first)
	}
	k.held = false
	k.commit(k.waiting[1], actors.FateApplied)
	k.settle()
	k.wantFired(400, 2*queue.SlotCost/denseCallCost, 1)
	if k.toSched[0].(actors.Proposed).Overloaded {
		t.Error("the parts count as an overload")
	}
}

func TestOnlyAFreshBurstIsSplit(t *testing.T) {
	for name, change := range map[string]func(*harness, *actors.FireDue){
		"late":  func(k *harness, _ *actors.FireDue) { k.Sleep(burstPartsFor) },
		"small": func(_ *harness, due *actors.FireDue) { due.Items = due.Items[:2*burstPart-1] },
		"steady": func(_ *harness, due *actors.FireDue) {
			for i, item := range due.Items {
				item.Item.Decision.DueNs -= int64(len(due.Items) - i)
			}
		},
	} {
		k, due := burstOf400(t)
		change(k, &due)
		k.Give(due)
		k.settle()
		if got := len(k.waiting[0].Command.GetFire().GetItems()); got != len(due.Items) {
			t.Errorf("%s: the first entry has %d of %d items", name, got, len(due.Items))
		}
	}
}
