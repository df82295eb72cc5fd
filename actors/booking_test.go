package actors

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/orrery-scheduler/orrery/internal/execution"
	_ "github.com/orrery-scheduler/orrery/internal/fixedseed"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/pause"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

func book(request *orrerypb.BookRequest) *orrerypb.Request {
	return &orrerypb.Request{Body: &orrerypb.Request_Book{Book: request}}
}

func bookAt(key, at string) *orrerypb.Request {
	return book(&orrerypb.BookRequest{Name: "a", Key: key, AtNs: march(at).UnixNano()})
}

func cancelExecution(id uint64) *orrerypb.Request {
	return &orrerypb.Request{Body: &orrerypb.Request_Cancel{Cancel: &orrerypb.CancelRequest{Execution: id}}}
}

// wantBooked compares the keys of the executions so far, and when they were created.
func (w *weekHarness) wantBooked(want string) {
	w.t.Helper()
	var got []string
	for _, e := range w.effects {
		if e.Kind == store.EventExecutionCreated && e.Name != "" {
			got = append(got, e.Name+" "+wire.Time(e.AtNs).Format("2 15:04"))
		}
	}
	if strings.Join(got, ", ") != want {
		w.t.Errorf("got %q, want %q", got, want)
	}
}

func TestABookingStartsAtItsTimeUnderAnyLeader(t *testing.T) {
	w, job := newWeekHarness(t), shell("a", "@manually")
	job.Timezone = "Pacific/Auckland"
	w.do(putJob(job), bookAt("late", "3 14:00"), bookAt("moved", "5 09:00"), bookAt("moved", "2 13:00"))
	w.until("3 09:00")
	w.log.lose()
	w.log.lead()
	w.until("6 09:00")
	w.wantBooked("moved 2 13:00, late 3 14:00")
	if x := w.state.Executions([]execution.ID{2})[0].Execution; schedule.Date(x.Date).String() != "2026-03-04" {
		t.Errorf("its date is not that of the job's zone: %v", x)
	}
}

func TestBookingsWaitForRoom(t *testing.T) {
	w, j := newWeekHarness(t), shell("a", "@manually")
	j.Overlap = uint32(job.OverlapSkip)
	w.do(putJob(j), bookAt("first", "2 12:00"), bookAt("second", "2 12:00"))
	if a := w.try(book(&orrerypb.BookRequest{Name: "a", Key: "message", NeedsRoom: true})); !a.NoRoom {
		t.Errorf("a message was answered %v", a)
	}
	w.until("2 13:00")
	w.do(cancelExecution(1))
	w.until("2 14:00")
	w.wantBooked("first 2 12:00, second 2 13:00")
}

func TestPausesHoldBookingsBack(t *testing.T) {
	for knob, want := range map[string]string{
		"":              "dated 2 16:30, now 2 16:30",
		KnobBookInPause: "dated 2 14:00, now 2 15:00",
	} {
		w := newWeekHarness(t, knob)
		w.do(putJob(shell("a", "@manually")), putPause(afternoon(pause.MissedSkip)), bookAt("dated", "2 14:00"))
		w.until("2 15:00")
		w.do(book(&orrerypb.BookRequest{Name: "a", Key: "now"}))
		w.until("2 17:00")
		w.wantBooked(want)
	}
	w := newWeekHarness(t)
	w.do(
		putJob(shell("a", "0 0 9 * *")),
		putPause(afternoon(pause.MissedSkip)),
		bookAt("resumed", "2 14:00"),
		bookAt("global", "2 15:30"),
	)
	w.until("2 15:00")
	w.do(resumePause("p", pause.MissedDefault), pauseCluster(true))
	w.until("2 16:00")
	w.do(pauseCluster(false))
	w.wantBooked("resumed 2 15:00, global 2 16:00")
}

func TestABookingThatCannotRunIsRefused(t *testing.T) {
	w, j := newWeekHarness(t), shell("a", "")
	j.Params = map[string]*orrerypb.Param{"customer": {Type: uint32(job.ParamNumber)}}
	w.do(putJob(j))
	good := &orrerypb.Values{Plain: map[string]string{"customer": "42"}}
	for text, request := range map[string]*orrerypb.BookRequest{
		"customer":     {Name: "a"},
		"no job":       {Name: "a", Uid: 7, Values: good},
		"1970 to 2199": {Name: "a", Values: good, AtNs: -1},
		"key":          {Name: "a", Values: good, Key: "a\nb"},
	} {
		if a := w.try(book(request)); a.Code == "" || !strings.Contains(a.Text, text) {
			t.Errorf("%v: %v, want an error with %q", request, a, text)
		}
	}
	w.do(book(&orrerypb.BookRequest{Name: "a", Unchecked: true}), book(&orrerypb.BookRequest{Name: "a", Values: good}))
	if x := w.state.Executions([]execution.ID{2}); len(x) != 1 || x[0].Execution.Given.Plain["customer"] != "42" {
		t.Errorf("without a key, each request must count, with its values: %v", x)
	}
}

func TestDoneKeysAreForgottenAfterAWeek(t *testing.T) {
	w := newWeekHarness(t)
	w.do(putJob(shell("a", "@manually")), bookAt("k", "2 12:00"), cancelExecution(1))
	w.until("9 11:59")
	w.do(book(&orrerypb.BookRequest{Name: "a", Key: "k"}))
	w.until("9 12:02")
	w.do(book(&orrerypb.BookRequest{Name: "a", Key: "k"}))
	w.wantBooked("k 2 12:00, k 9 12:02")
}

// bookRun books a few keys again and again under faults. Each that was confirmed runs, and none twice.
func bookRun(draw func(int) int, n int, knob string) error {
	c := newServerHarness(draw)
	defer c.state.Close()
	c.raise()
	if knob != "" {
		c.state.Mutate(knob)
	}
	j := shell("a", "@every 20s")
	j.Overlap = uint32(job.OverlapSkip)
	c.must(putJob(j))
	asked := map[uint64]string{}
	end := func() {
		for _, x := range c.state.Ready(0, 1) {
			c.ask("m1", cancelExecution(x.Execution.Id))
		}
	}
	for range n {
		switch c.draw(16) {
		case 0, 1:
			request := &orrerypb.BookRequest{Name: "a", Key: fmt.Sprint("k", c.draw(6))}
			if c.draw(2) == 0 {
				request.AtNs = c.now().Add(time.Duration(c.draw(10)) * time.Second).UnixNano()
			}
			asked[c.ask([]string{"m1", "m2"}[c.draw(2)], book(request))] = request.Key
		case 2:
			end()
		case 3:
			c.ask("m1", putPause(pause.Pause{
				Name:  "p",
				From:  c.now(),
				Until: c.now().Add(5 * time.Second),
				Jobs:  []string{"a"},
			}))
		default:
			c.act()
		}
	}
	for range 40 {
		c.settle(time.Second)
		end()
	}
	runs := map[string]int{}
	for _, e := range c.effects {
		if e.Kind == store.EventExecutionCreated && e.Name != "" {
			runs[e.Name]++
			if runs[e.Name] > 1 || e.AtNs < e.DueNs {
				c.breach("booking %s runs again, or early: %v", e.Name, e)
			}
		}
	}
	for ref, key := range asked {
		if c.answer(ref).GetCode() == "" && runs[key] == 0 {
			c.breach("booking %s was confirmed and never ran", key)
		}
	}
	if err := c.state.CheckInvariants(); err != nil {
		return err
	}
	return c.broken
}

func TestEachBookingMakesOneExecution(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		err := bookRun(seeded(rapid.Uint64().Draw(t, "seed")), rapid.IntRange(0, 200).Draw(t, "things"), "")
		if err != nil {
			t.Fatal(err)
		}
	})
	for _, knob := range []string{"forget-booking-key", "lose-booking"} {
		noticed(t, func(draw func(int) int) error { return bookRun(draw, 200, knob) })
	}
}
