package actors

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"
	"pgregory.net/rapid"

	"github.com/orrery-scheduler/orrery/actors/internal/actortest"
	"github.com/orrery-scheduler/orrery/actors/internal/delivery"
	"github.com/orrery-scheduler/orrery/internal/message"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// routedWorld is the Notifier between an outbox and a port with several receivers. A receiver whose name begins with "chat"
// is read by people. A row's Reason is its cause, and "ok" is good news.
type routedWorld struct {
	env       *actortest.Env
	term      uint64
	last      uint64
	outbox    map[uint64]*orrerypb.Notification
	receivers []string
	down      map[string]bool

	asked    []any                    // of the state, without an answer
	calls    []*orrerypb.Notification // of the port, without an answer
	requests map[string]int
	waiting  int                   // the jobs behind the latest request
	got      map[string][][]uint64 // by receiver, the rows of each message
}

func newRoutedWorld(receivers ...string) *routedWorld {
	w := &routedWorld{
		env: newFakeEnv("m1"), outbox: map[uint64]*orrerypb.Notification{}, receivers: receivers,
		down: map[string]bool{}, requests: map[string]int{}, got: map[string][][]uint64{},
	}
	w.env.Actor = NewNotifier(w.env, w)
	w.env.Give(Start{})
	w.lead()
	return w
}

func (w *routedWorld) Notify(n *orrerypb.Notification) { w.calls = append(w.calls, n) }

// lead begins a leadership. What the last one has asked gets no answer.
func (w *routedWorld) lead() {
	w.term++
	w.env.Taken()
	w.asked, w.calls = nil, nil
	w.env.Give(gained(w.env, w.term, time.Time{}))
}

func (w *routedWorld) add(job uint64, cause string) *orrerypb.Notification {
	w.last++
	w.outbox[w.last] = &orrerypb.Notification{
		Id: w.last, AtNs: w.env.Wall.UnixNano(), Kind: store.NotificationAfter, Uid: job, Execution: w.last, Reason: cause,
	}
	w.env.Give(closedOne)
	return w.outbox[w.last]
}

// answerCall answers one call of the port.
func (w *routedWorld) answerCall(i int) {
	n := w.calls[i]
	w.calls = slices.Delete(w.calls, i, i+1)
	to, try := n.Delivery.Receiver, n.Delivery.Try
	if !slices.Contains(w.receivers, to) {
		w.env.Give(w.route(n))
		return
	}
	w.requests[to]++
	w.waiting = len(n.Delivery.Waiting)
	if w.down[to] {
		w.env.Give(NotifyDone{ID: n.Id, Try: try, Err: "503"})
		return
	}
	rows := []uint64{n.Id}
	for _, other := range n.Delivery.Others {
		rows = append(rows, other.Id)
	}
	w.got[to] = append(w.got[to], rows)
	w.env.Give(NotifyDone{ID: n.Id, Try: try})
}

func (w *routedWorld) route(n *orrerypb.Notification) message.Routed {
	answer := message.Routed{Try: n.Delivery.Try}
	for _, to := range w.receivers {
		route := message.Route{Receiver: to, Host: to, Monitors: to == "check"}
		if strings.HasPrefix(to, "chat") {
			route.Cause = n.Reason
			route.Tone = map[string]message.Tone{"ok": message.GoodNews, "question": message.Question}[n.Reason]
		}
		answer.Routes = append(answer.Routes, route)
		for _, c := range to {
			answer.Version = 31*answer.Version + uint32(c)
		}
	}
	return answer
}

// answerState answers the oldest question or command, and reports whether there was one.
func (w *routedWorld) answerState() bool {
	for _, s := range w.env.Taken() {
		w.asked = append(w.asked, s.Msg)
	}
	if len(w.asked) == 0 {
		return false
	}
	msg := w.asked[0]
	w.asked = w.asked[1:]
	switch m := msg.(type) {
	case ReadNotifications:
		read := NotificationsRead{Ref: m.Ref}
		for _, id := range slices.Sorted(maps.Keys(w.outbox)) {
			if id > m.After && len(read.Notifications) < m.Limit {
				read.Notifications = append(read.Notifications, proto.CloneOf(w.outbox[id]))
			}
		}
		w.env.Give(read)
	case Propose:
		w.record(m.Command.GetDrained())
		w.env.Give(Proposed{Ref: m.Ref, Fate: FateApplied})
	}
	return true
}

func (w *routedWorld) record(command *orrerypb.Drained) {
	for _, id := range command.Notification {
		delete(w.outbox, id)
	}
	for _, settled := range command.Settled {
		for _, id := range settled.Notification {
			if row := w.outbox[id]; row != nil {
				row.Settled = append(row.Settled, settled.Receiver)
			}
		}
	}
}

// run lets everything answer at once, for some time.
func (w *routedWorld) run(d time.Duration) {
	for end := w.env.Uptime + d; ; w.env.Pass(time.Second) {
		for w.answerState() || len(w.calls) > 0 {
			if len(w.calls) > 0 {
				w.answerCall(0)
			}
		}
		if w.env.Uptime >= end {
			return
		}
	}
}

func (w *routedWorld) want(t *testing.T, receiver, want string) {
	t.Helper()
	if got := fmt.Sprint(w.got[receiver]); got != want {
		t.Fatalf("%s got %s, want %s", receiver, got, want)
	}
}

// Under any outages and changes of leaders, each receiver gets every row, and never an older row of a job after a newer one.
// Each new leader repeats at most one message of a job.
func TestEachReceiverGetsAJobsRowsInOrder(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := newRoutedWorld("hook", "check", "chat")
		jobOf := map[uint64]uint64{}
		t.Repeat(map[string]func(*rapid.T){
			"add": func(t *rapid.T) {
				row := w.add(rapid.Uint64Range(1, 3).Draw(t, "job"), rapid.SampledFrom([]string{"ok", "failed", "lost"}).Draw(t, "cause"))
				jobOf[row.Id] = row.Uid
			},
			"state": func(*rapid.T) { w.answerState() },
			"port": func(t *rapid.T) {
				if len(w.calls) > 0 {
					w.answerCall(rapid.IntRange(0, len(w.calls)-1).Draw(t, "call"))
				}
			},
			"run": func(t *rapid.T) { w.run(time.Duration(rapid.IntRange(0, 70).Draw(t, "s")) * time.Second) },
			"outage": func(t *rapid.T) {
				w.down[rapid.SampledFrom(w.receivers).Draw(t, "receiver")] = rapid.Bool().Draw(t, "down")
			},
			"lead": func(*rapid.T) { w.lead() },
		})
		clear(w.down)
		w.run(10 * time.Minute)
		if len(w.outbox) > 0 || !w.env.Actor.(*Notifier).queues.IsEmpty() {
			t.Fatalf("%d rows are left, or the queues remember something", len(w.outbox))
		}
		for _, to := range w.receivers {
			seen := map[uint64]bool{}
			newest := map[uint64]uint64{}  // row, by job
			repeats := map[uint64]uint64{} // by job
			for _, rows := range w.got[to] {
				repeated := map[uint64]bool{}
				for _, id := range slices.Sorted(slices.Values(rows)) {
					job := jobOf[id]
					if id < newest[job] && (!seen[id] || to != "chat") { // a repeated summary has several rows of a job
						t.Fatalf("%s got row %d after row %d: %v", to, id, newest[job], w.got[to])
					}
					if seen[id] && !repeated[job] {
						repeated[job] = true
						repeats[job]++
					}
					seen[id] = true
					newest[job] = max(newest[job], id)
					if limit := w.term - 1; to != "chat" && repeats[job] > limit {
						t.Fatalf("%s got %d repeats of job %d from %d new leaders", to, repeats[job], job, limit)
					}
				}
			}
			if len(seen) != len(jobOf) {
				t.Fatalf("%s got %d of %d rows", to, len(seen), len(jobOf))
			}
		}
	})
}

func TestANewLeaderGoesOnWhereEachReceiverIs(t *testing.T) {
	w := newRoutedWorld("hook", "check")
	w.down["check"] = true
	for range 3 {
		w.add(1, "failed")
	}
	w.run(0)
	w.want(t, "hook", "[[1] [2] [3]]")
	w.lead()
	w.down["check"] = false
	w.run(0)
	w.want(t, "hook", "[[1] [2] [3]]")
	w.want(t, "check", "[[1] [2] [3]]")
}

func TestAReceiverThatIsGoneCostsOneRequestAMinute(t *testing.T) {
	w := newRoutedWorld("hook", "check")
	w.down["check"] = true
	for job := range uint64(500) {
		w.add(job, "failed")
	}
	w.run(5 * time.Minute)
	before := w.requests["check"]
	w.run(10 * time.Minute)
	if n := w.requests["check"] - before; n != 10 || before > 2*delivery.MaxPerReceiver || len(w.got["hook"]) != 500 {
		t.Fatalf("%d requests, then %d in ten minutes; the other receiver has %d rows", before, n, len(w.got["hook"]))
	}
	if w.waiting != 500 {
		t.Errorf("the port is told of %d jobs that wait", w.waiting)
	}
	w.down["check"] = false
	w.run(delivery.MaxPause)
	if len(w.got["check"]) != 500 {
		t.Errorf("when it is back, it gets %d rows", len(w.got["check"]))
	}
}

func TestACorrectedAddressGetsTheWaitingRowsFirst(t *testing.T) {
	for name, after := range map[string]time.Duration{"a new row comes first": 0, "a retry comes first": delivery.MaxPause} {
		t.Run(name, func(t *testing.T) {
			w := newRoutedWorld("hook", "wrong")
			w.down["wrong"] = true
			w.add(1, "ok")
			w.add(1, "ok")
			w.run(5*time.Minute + 10*time.Second)
			w.receivers = []string{"hook", "right"}
			w.run(after)
			w.add(1, "failed")
			w.run(0)
			w.want(t, "right", "[[1] [2] [3]]")
			w.want(t, "hook", "[[1] [2] [3]]")
			if len(w.outbox) > 0 {
				t.Errorf("%d rows are left", len(w.outbox))
			}
		})
	}
}

func TestRowsOfADeletedReceiverLeaveTheOutbox(t *testing.T) {
	w := newRoutedWorld("hook", "chat")
	w.down["chat"] = true
	w.add(1, "failed")
	w.add(2, "failed")
	w.run(time.Minute)
	w.receivers = []string{"hook"}
	w.run(delivery.MaxPause)
	w.want(t, "hook", "[[1] [2]]")
	if len(w.outbox) > 0 {
		t.Errorf("%d rows are left", len(w.outbox))
	}
}

func TestBookingsDoNotWaitForEachOtherAtAWebhook(t *testing.T) {
	w := newRoutedWorld("hook", "check")
	for i := range 3 {
		w.add(1, "ok").Record = &orrerypb.ExecutionRecord{Booking: fmt.Sprint("order-", i)}
	}
	w.answerState()
	isRouting := func(n *orrerypb.Notification) bool { return n.Delivery.Receiver == "" }
	for slices.ContainsFunc(w.calls, isRouting) {
		w.answerCall(slices.IndexFunc(w.calls, isRouting))
	}
	var to []string
	for _, n := range w.calls {
		to = append(to, n.Delivery.Receiver)
	}
	slices.Sort(to)
	if !slices.Equal(to, []string{"check", "hook", "hook", "hook"}) {
		t.Errorf("messages are under way to %q", to)
	}
}

func TestSummaries(t *testing.T) {
	type row struct {
		job   uint64
		cause string
	}
	for name, c := range map[string]struct {
		rows         []row
		atOnce, then string
	}{
		"one cause is two messages": {
			[]row{{1, "failed"}, {2, "failed"}, {3, "failed"}, {2, "failed"}}, "[[1]]", "[[1] [2 3 4]]",
		},
		"another cause does not wait": {
			[]row{{1, "failed"}, {2, "failed"}, {3, "lost"}}, "[[1] [3]]", "[[1] [3] [2]]",
		},
		"a recovery waits only for the failure of its job": {
			[]row{{1, "failed"}, {2, "failed"}, {2, "ok"}, {1, "ok"}}, "[[1] [4]]", "[[1] [4] [2] [3]]",
		},
		"a failure does not wait behind successes": {
			[]row{{1, "ok"}, {1, "ok"}, {2, "ok"}, {1, "failed"}}, "[[1] [4 2]]", "[[1] [4 2] [3]]",
		},
		"a job that flaps ends with its latest state": {
			[]row{{1, "failed"}, {1, "ok"}, {1, "failed"}, {1, "ok"}, {1, "failed"}, {1, "ok"}},
			"[[1] [2]]", "[[1] [2] [3 4 5] [6]]",
		},
		"a question is in no summary": {
			[]row{{1, "failed"}, {1, "failed"}, {1, "question"}}, "[[1] [3]]", "[[1] [3] [2]]",
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := newRoutedWorld("chat")
			for _, r := range c.rows {
				w.add(r.job, r.cause)
				w.run(0)
			}
			w.run(delivery.SummaryWindow - time.Second)
			w.want(t, "chat", c.atOnce)
			w.run(3 * time.Second)
			w.want(t, "chat", c.then)
		})
	}
}

func TestABusyJobsOlderRowsAreSentSideBySide(t *testing.T) {
	const rows = 3 * delivery.InOrder
	w := newRoutedWorld("check")
	for range rows {
		w.add(1, "ok")
	}
	most := 0
	for w.answerState() || len(w.calls) > 0 {
		most = max(most, len(w.calls))
		if routing := slices.IndexFunc(w.calls, func(n *orrerypb.Notification) bool { return n.Delivery.Receiver == "" }); routing >= 0 {
			w.answerCall(routing)
		} else if len(w.calls) > 0 {
			w.answerCall(len(w.calls) - 1) // the oldest is the slowest
		}
	}
	got := slices.Concat(w.got["check"]...)
	if len(got) != rows || most < delivery.MaxPerReceiver {
		t.Fatalf("it got %d rows, at most %d at once", len(got), most)
	}
	for i := rows - delivery.InOrder; i < rows; i++ {
		if got[i] != uint64(i+1) {
			t.Fatalf("the newest rows came as %v", got[rows-delivery.InOrder:])
		}
	}
}
