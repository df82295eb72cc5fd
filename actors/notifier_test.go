package actors

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"
	"pgregory.net/rapid"

	"github.com/orrery-scheduler/orrery/actors/internal/actortest"
	"github.com/orrery-scheduler/orrery/actors/internal/delivery"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// notifierWorld is the Notifier between an outbox and receivers that fail and hang.
type notifierWorld struct {
	env     *actortest.Env
	term    uint64
	last    uint64
	outbox  map[uint64]*orrerypb.Notification
	hanging []uint64        // effects on their way
	had     map[uint64]bool // effects that were had
	asked   []any           // questions and commands without an answer
	done    NotifyDone      // the latest answer
	broken  string
	job     *orrerypb.JobRecord // that every name has; nil: it is deleted
	tokens  []string            // of the requests

	hosts uint64                   // receivers that are used in rotation; 0: the members'
	begun map[uint64]*beginning    // by execution
	ended map[uint64]time.Duration // likewise, when
}

// beginning is the start of an execution that has a notification.
type beginning struct {
	id   uint64
	host string
}

func newNotifierWorld(knobs ...string) *notifierWorld {
	w := &notifierWorld{
		env: newFakeEnv("m1"), outbox: map[uint64]*orrerypb.Notification{}, had: map[uint64]bool{},
		begun: map[uint64]*beginning{}, ended: map[uint64]time.Duration{},
	}
	for _, k := range knobs {
		w.env.Knobs[k] = true
	}
	w.env.Actor = NewNotifier(w.env, w)
	w.env.Give(Start{})
	return w
}

// Notify is the port.
func (w *notifierWorld) Notify(n *orrerypb.Notification) {
	w.hanging = append(w.hanging, n.GetId())
	w.tokens = append(w.tokens, fmt.Sprint(n.GetId(), " ", n.GetWebhook().GetHeaders()["Authorization"]))
	w.forgive()
	start := w.begun[n.GetExecution()]
	if n.GetKind() == store.NotificationAfter && start != nil &&
		(start.host != "") == (n.GetWebhook() != nil) && !w.had[start.id] {
		w.broken = "an end was notified before its start"
	}
}

// addRow adds a row for the start or the end of an execution.
func (w *notifierWorld) addRow(kind string, execution uint64, host string) {
	w.last++
	row := &orrerypb.Notification{Id: w.last, AtNs: w.env.Wall.UnixNano(), Kind: kind, Execution: execution, Uid: execution}
	if host != "" {
		row.Webhook = &orrerypb.Webhook{Url: "http://" + host + "/hook"}
	}
	w.outbox[w.last] = row
	if kind == store.NotificationBefore {
		w.begun[execution] = &beginning{id: w.last, host: host}
	} else {
		w.ended[execution] = w.env.Uptime
	}
	w.env.Give(closedOne)
}

// forgive counts start notifications as delivered if they were rightly abandoned.
func (w *notifierWorld) forgive() {
	for _, dropped := range ofAny[NotificationDropped](w.env.Emitted) {
		end, over := w.ended[dropped.Notification.GetExecution()]
		if dropped.Notification.GetKind() == store.NotificationBefore && over && w.env.Uptime-end >= delivery.SupersededKept {
			w.had[dropped.Notification.GetId()] = true
		}
	}
}

func (w *notifierWorld) collect() {
	w.forgive()
	for _, s := range w.env.Taken() {
		w.asked = append(w.asked, s.Msg)
	}
}

func (w *notifierWorld) add() {
	w.last++
	row := &orrerypb.Notification{Id: w.last, AtNs: w.env.Wall.UnixNano(), Uid: w.last}
	if w.hosts > 0 {
		row.Webhook = &orrerypb.Webhook{Url: fmt.Sprintf("http://h%d/hook", w.last%w.hosts)}
	}
	w.outbox[w.last] = row
	w.env.Give(closedOne)
}

// closedOne is what a row may have come of.
var closedOne = Happened{Events: []*orrerypb.Event{{Kind: store.EventExecutionClosed}}}

// crowdOut drops the oldest row, as the state does when there are too many.
func (w *notifierWorld) crowdOut() {
	if oldest := slices.Sorted(maps.Keys(w.outbox)); len(oldest) > 0 {
		delete(w.outbox, oldest[0])
		w.had[oldest[0]] = true // it need not be delivered
		w.env.Give(Happened{Events: []*orrerypb.Event{{Kind: store.EventNotificationDropped, Notification: oldest[0]}}})
	}
}

func (w *notifierWorld) lead() {
	w.term++
	w.env.Give(gained(w.env, w.term, time.Time{}))
}

// effect ends an effect on its way; it may be had and reported failed.
func (w *notifierWorld) effect(i int, had, ok bool) {
	id := w.hanging[i]
	w.hanging = slices.Delete(w.hanging, i, i+1)
	w.had[id] = w.had[id] || had || ok
	done := NotifyDone{ID: id}
	if !ok {
		done.Err = "no answer"
	}
	w.env.Give(done)
	w.done = done
}

// answer answers the oldest question, or decides the oldest command.
func (w *notifierWorld) answer(fate Fate) {
	msg := w.asked[0]
	w.asked = w.asked[1:]
	switch m := msg.(type) {
	case ReadNotifications:
		var rows []*orrerypb.Notification
		for _, id := range slices.Sorted(maps.Keys(w.outbox)) {
			if id > m.After && len(rows) < m.Limit {
				rows = append(rows, w.outbox[id])
			}
		}
		w.env.Give(NotificationsRead{Ref: m.Ref, Notifications: rows})
	case ReadJob:
		w.env.Give(JobRead{Ref: m.Ref, Record: w.job})
	case Propose:
		if fate != FateRefused && m.Term == w.term {
			for _, id := range m.Command.GetDrained().GetNotification() {
				if !w.had[id] {
					w.broken = "a row was dropped whose effect was never had"
				}
				delete(w.outbox, id)
			}
		}
		w.env.Give(Proposed{Ref: m.Ref, Fate: fate})
	}
}

// settle lets everything work for a while.
func (w *notifierWorld) settle() {
	for range 100 {
		for w.collect(); len(w.asked) > 0 || len(w.hanging) > 0; w.collect() {
			if len(w.asked) > 0 {
				w.answer(FateApplied)
			} else {
				w.effect(0, true, true)
			}
		}
		w.env.Pass(delivery.MaxPause)
	}
}

// Every notification is delivered at least once, under any leader and with hanging receivers.
func TestEveryNotificationIsDeliveredBeforeItLeavesTheOutbox(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := newNotifierWorld()
		t.Repeat(map[string]func(*rapid.T){
			"": func(t *rapid.T) {
				w.collect()
				if w.broken != "" {
					t.Fatal(w.broken)
				}
			},
			"add": func(t *rapid.T) {
				for range rapid.IntRange(1, 2*delivery.MaxSent).Draw(t, "rows") {
					w.add()
				}
			},
			"begin": func(t *rapid.T) {
				w.addRow(store.NotificationBefore, w.last+1, rapid.SampledFrom([]string{"", "a", "b"}).Draw(t, "host"))
			},
			"end": func(t *rapid.T) {
				open := slices.DeleteFunc(slices.Sorted(maps.Keys(w.begun)), func(x uint64) bool {
					_, over := w.ended[x]
					return over
				})
				if len(open) == 0 {
					t.Skip()
				}
				x := rapid.SampledFrom(open).Draw(t, "execution")
				w.addRow(store.NotificationAfter, x, w.begun[x].host)
			},
			"answer": func(t *rapid.T) {
				if len(w.asked) == 0 {
					t.Skip()
				}
				w.answer(Fate(rapid.IntRange(0, 2).Draw(t, "fate")))
			},
			"effect": func(t *rapid.T) {
				if len(w.hanging) == 0 {
					t.Skip()
				}
				w.effect(
					rapid.IntRange(0, len(w.hanging)-1).Draw(t, "which"),
					rapid.Bool().Draw(t, "had"),
					rapid.Bool().Draw(t, "ok"),
				)
			},
			"crowded":        func(*rapid.T) { w.crowdOut() },
			"answered twice": func(*rapid.T) { w.env.Give(w.done) },
			"lead":           func(*rapid.T) { w.lead() },
			"lose":           func(*rapid.T) { w.env.Give(LeadershipLost{Term: w.term}) },
			"time": func(t *rapid.T) {
				w.env.Pass(time.Duration(rapid.IntRange(0, 600).Draw(t, "s")) * time.Second)
			},
			"stale timer": func(t *rapid.T) {
				if n := len(w.env.Spent); n > 0 {
					w.env.Fire(w.env.Spent[rapid.IntRange(0, n-1).Draw(t, "timer")])
				}
			},
		})
		w.lead()
		w.settle()
		w.add() // what happens later is seen without a change of leaders
		w.settle()
		if len(w.outbox) != 0 || w.broken != "" {
			t.Fatalf("%d rows are left; %s", len(w.outbox), w.broken)
		}
	})
}

func TestNotifierIdlesWithoutLeadership(t *testing.T) {
	w := newNotifierWorld()
	w.add()
	w.lead()
	w.collect()
	read := w.asked[0].(ReadNotifications)
	w.answer(FateApplied)
	w.env.Give(LeadershipLost{Term: w.term}, NotifyDone{ID: 1}, closedOne, NotificationsRead{
		Ref:           read.Ref,
		Notifications: []*orrerypb.Notification{{Id: 2}},
	})
	w.env.Give(notifierWake{}, Proposed{Ref: read.Ref})
	if sent := w.env.Taken(); len(sent) != 0 || len(w.hanging) != 1 {
		t.Fatalf("it sent %v, %d effects are on their way", sent, len(w.hanging))
	}
}

func TestNotifierBoundsConcurrency(t *testing.T) {
	w := newNotifierWorld()
	w.hosts = delivery.MaxSent
	for range 3 * delivery.MaxSent {
		w.add()
	}
	w.lead()
	for done := range 3*delivery.MaxSent - delivery.MaxSent {
		w.work()
		if len(w.hanging) != delivery.MaxSent {
			t.Fatalf("%d are on their way after %d were had", len(w.hanging), done)
		}
		w.effect(0, true, true)
	}
	w.work()
	if w.last-uint64(len(w.outbox)) != 2*delivery.MaxSent {
		t.Fatalf("%d rows are left", len(w.outbox))
	}
}

// TestNotifierRepeatsAFailedDrain, after a pause.
func TestNotifierRepeatsAFailedDrain(t *testing.T) {
	w := newNotifierWorld()
	w.add()
	w.lead()
	w.collect()
	w.answer(FateApplied)
	w.effect(0, true, true)
	w.collect()
	w.env.Give(Proposed{Ref: ofAny[Propose](w.asked)[0].Ref, Fate: FateRefused})
	w.asked = nil
	w.env.Pass(drainPause)
	w.collect()
	if len(ofAny[Propose](w.asked)) != 1 {
		t.Fatalf("after a pause %v", w.asked)
	}
}

// ofAny picks the messages of one type.
func ofAny[M any](msgs []any) (picked []M) {
	for _, msg := range msgs {
		if m, ok := msg.(M); ok {
			picked = append(picked, m)
		}
	}
	return picked
}

func TestNotifierThatDrainsFirstIsNoticed(t *testing.T) {
	w := newNotifierWorld(KnobDrainBeforeEffect)
	w.add()
	w.lead()
	for w.collect(); len(w.asked) > 0; w.collect() {
		w.answer(FateApplied)
	}
	if w.broken == "" {
		t.Fatal("the broken rule was not detected")
	}
}

func TestNotifierRetriesWithBackoff(t *testing.T) {
	w := newNotifierWorld()
	w.add()
	w.lead()
	w.collect()
	w.answer(FateApplied)
	for try := 1; try < 12; try++ {
		if len(w.hanging) != 1 {
			t.Fatalf("try %d: %d on their way", try, len(w.hanging))
		}
		w.effect(0, false, false)
		pause := min(delivery.FirstPause<<(try-1), delivery.MaxPause)
		w.env.Pass(pause - 1)
		if len(w.hanging) != 0 {
			t.Fatalf("try %d came before %v had passed", try+1, pause)
		}
		w.env.Pass(1)
	}
}

// Receivers that never answer block neither their own notifications nor those of others.
func TestNotifierTimesOut(t *testing.T) {
	w := newNotifierWorld()
	w.hosts = delivery.MaxSent + 1
	w.lead()
	for range delivery.MaxSent + 1 {
		w.add()
	}
	w.work()
	if len(w.hanging) != delivery.MaxSent {
		t.Fatalf("%d are on their way, want %d", len(w.hanging), delivery.MaxSent)
	}
	w.hanging = nil // and never answer
	w.env.Pass(delivery.Timeout)
	w.work()
	if len(w.hanging) != 1 || w.hanging[0] != delivery.MaxSent+1 {
		t.Fatalf("after %v %v are on their way, want the one that has waited", delivery.Timeout, w.hanging)
	}
	w.env.Pass(delivery.FirstPause)
	w.work()
	if len(w.hanging) != delivery.MaxSent {
		t.Errorf("a pause later %d are on their way, want %d: the others again", len(w.hanging), delivery.MaxSent)
	}
}

// work lets everything work but the receivers.
func (w *notifierWorld) work() {
	for w.collect(); len(w.asked) > 0; w.collect() {
		w.answer(FateApplied)
	}
}

// The start is delivered first, however many tries that takes, and the end right afterwards.
func TestNotifierDeliversTheStartFirst(t *testing.T) {
	w := newNotifierWorld()
	w.lead()
	w.addRow(store.NotificationBefore, 7, "h")
	w.addRow(store.NotificationAfter, 7, "h")
	w.addRow(store.NotificationAfter, 8, "h") // without a start notification
	w.addRow(store.NotificationAfter, 7, "")  // nor do the members
	w.work()
	slices.Sort(w.hanging)
	if !slices.Equal(w.hanging, []uint64{1, 3, 4}) {
		t.Fatalf("%v are on their way", w.hanging)
	}
	w.effect(0, false, false)
	w.env.Pass(delivery.FirstPause)
	w.work()
	if !slices.Equal(w.hanging, []uint64{3, 4, 1}) {
		t.Fatalf("after a failure %v are on their way", w.hanging)
	}
	w.effect(2, true, true)
	w.work()
	if !slices.Equal(w.hanging, []uint64{3, 4, 2}) {
		t.Fatalf("after the start %v are on their way", w.hanging)
	}
	w.settle()
	if len(w.outbox) != 0 || w.broken != "" {
		t.Fatalf("%d rows are left; %s", len(w.outbox), w.broken)
	}
}

// An attempt that never started can be withdrawn after its start was notified.
func TestNotifierKeepsTheOrderOfMany(t *testing.T) {
	w := newNotifierWorld()
	w.lead()
	for _, kind := range []string{
		store.NotificationBefore, store.NotificationMissed, store.NotificationBefore, store.NotificationAfter,
	} {
		w.addRow(kind, 7, "h")
	}
	for id := uint64(1); id <= 4; id++ {
		w.work()
		if !slices.Equal(w.hanging, []uint64{id}) {
			t.Fatalf("%v are on their way, want %d", w.hanging, id)
		}
		w.effect(0, true, true)
	}
}

// A job whose webhook for starts fails still has its ends notified.
func TestNotifierDoesNotHoldAnEndForLong(t *testing.T) {
	for name, answer := range map[string]func(w *notifierWorld){
		"a failure": func(w *notifierWorld) { w.effect(0, false, false) },
		"silence":   func(w *notifierWorld) { w.hanging = nil },
		"left alone": func(w *notifierWorld) {
			w.hanging = nil
			w.env.Give(NotifyDone{ID: 1, Err: "left alone", Wait: time.Hour})
		},
	} {
		w := newNotifierWorld()
		w.lead()
		w.addRow(store.NotificationBefore, 7, "h/start")
		w.work()
		for w.env.Uptime < 30*time.Minute { // by now the pauses are long
			if len(w.hanging) > 0 {
				answer(w)
			}
			w.env.Pass(time.Second)
		}
		w.addRow(store.NotificationAfter, 7, "h")
		w.work()
		reported := w.env.Uptime
		for !slices.Contains(w.hanging, 2) {
			if len(w.hanging) > 0 {
				answer(w)
			}
			w.env.Pass(time.Second)
			w.work()
			if w.env.Uptime > reported+delivery.SupersededKept+delivery.Timeout+time.Second {
				t.Fatalf("%s: after %v the end is not notified", name, w.env.Uptime-reported)
			}
		}
		if w.broken != "" || w.env.Uptime < reported+delivery.SupersededKept {
			t.Errorf("%s: after %v the end is notified; %s", name, w.env.Uptime-reported, w.broken)
		}
	}
}

// Two hanging receivers with any backlog do not delay a third. When they recover, they get everything.
func TestOneReceiverBlocksNoOther(t *testing.T) {
	w := newNotifierWorld()
	w.lead()
	w.hosts = 2
	for range 4 * delivery.MaxSent {
		w.add()
	}
	w.work()
	before := len(w.hanging)
	w.addRow(store.NotificationAfter, 7, "another")
	w.work()
	if len(w.hanging) != before+1 || before != 2*delivery.MaxPerReceiver {
		t.Fatalf("%d are on their way, and then %d", before, len(w.hanging))
	}
	w.settle()
	if len(w.outbox) != 0 {
		t.Fatalf("%d rows are left", len(w.outbox))
	}
	if !w.env.Actor.(*Notifier).queues.IsEmpty() {
		t.Error("it still remembers some of them")
	}
}

// TestOneAddressHoldsUpNoOtherOnItsHost: many teams share one, and the hook of one of them hangs.
func TestOneAddressHoldsUpNoOtherOnItsHost(t *testing.T) {
	w := newNotifierWorld()
	w.lead()
	for execution := range uint64(4 * delivery.MaxSent) {
		w.addRow(store.NotificationAfter, execution, "shared/hangs")
	}
	w.work()
	before := len(w.hanging)
	for i := range 3 {
		w.addRow(store.NotificationAfter, uint64(5*delivery.MaxSent+i), "shared/works")
	}
	w.work()
	if len(w.hanging) != before+3 || before != delivery.MaxPerReceiver {
		t.Fatalf("%d are on their way, and then %d", before, len(w.hanging))
	}
	w.settle()
	if len(w.outbox) != 0 {
		t.Fatalf("%d rows are left", len(w.outbox))
	}
}

func TestNotifierThatSendsAnEndEarlyIsNoticed(t *testing.T) {
	w := newNotifierWorld(KnobTellEndEarly)
	w.lead()
	w.addRow(store.NotificationBefore, 7, "h")
	w.addRow(store.NotificationAfter, 7, "h")
	w.work()
	if w.broken == "" {
		t.Fatal("the broken rule was not detected")
	}
}

// A final error is not retried.
func TestNotifierDropsAfterAFinalError(t *testing.T) {
	w := newNotifierWorld()
	w.add()
	w.lead()
	w.collect()
	w.answer(FateApplied)
	w.had[1] = true // so that the drop is not taken for a breach
	w.env.Give(NotifyDone{ID: 1, Err: "400 Bad Request", Final: true})
	dropped := ofAny[NotificationDropped](w.env.TakenEvents())
	if len(dropped) != 1 || dropped[0].Err != "400 Bad Request" {
		t.Fatalf("dropped %v", dropped)
	}
	w.settle()
	if len(w.outbox) != 0 {
		t.Fatal("it is still there")
	}
}

// The pause that a receiver asks for replaces the backoff.
func TestNotifierHonoursWait(t *testing.T) {
	w := newNotifierWorld()
	w.add()
	w.lead()
	w.collect()
	w.answer(FateApplied)
	const wait = 20 * time.Second
	for try := 1; try < 12; try++ {
		if len(w.hanging) != 1 {
			t.Fatalf("try %d: %d on their way", try, len(w.hanging))
		}
		w.hanging = nil
		w.env.Give(NotifyDone{ID: 1, Err: "left alone", Wait: wait})
		w.env.Pass(wait - 1)
		if len(w.hanging) != 0 {
			t.Fatalf("try %d came before %v had passed", try+1, wait)
		}
		w.env.Pass(1)
	}
}

// TestNotifierAbandonsDroppedRows: a receiver that is gone must not fill its memory
// either, whether the row waits or is on its way.
func TestNotifierAbandonsDroppedRows(t *testing.T) {
	w := newNotifierWorld()
	w.lead()
	for range 2 {
		w.add()
	}
	w.work()
	w.effect(0, false, false)
	w.env.TakenEvents()
	w.crowdOut()
	dropped := ofAny[NotificationDropped](w.env.TakenEvents())
	if len(dropped) != 1 || dropped[0].Notification.GetId() != 1 {
		t.Fatalf("for a waiting row it dropped %v", dropped)
	}
	w.crowdOut()
	if dropped := ofAny[NotificationDropped](w.env.TakenEvents()); len(dropped) != 0 {
		t.Fatalf("for a row being sent it dropped %v", dropped)
	}
	w.effect(0, false, false)
	if dropped := ofAny[NotificationDropped](w.env.TakenEvents()); len(dropped) != 1 ||
		dropped[0].Notification.GetId() != 2 {
		t.Fatalf("for a row that failed it dropped %v", dropped)
	}
	w.env.Pass(time.Hour)
	w.settle()
	if len(w.hanging) != 0 || !w.env.Actor.(*Notifier).queues.IsEmpty() {
		t.Fatal("it holds on to them")
	}
}

// TestNotifierReadsEachRowOnce: however many wait for a receiver that is gone, a new one
// costs what it costs alone.
func TestNotifierReadsEachRowOnce(t *testing.T) {
	w := newNotifierWorld()
	for range 3 * noticePage {
		w.add()
	}
	w.lead()
	read := map[uint64]int{}
	for w.collect(); len(w.asked) > 0; w.collect() {
		if m, ok := w.asked[0].(ReadNotifications); ok {
			read[m.After]++
		}
		w.answer(FateApplied)
	}
	if len(read) != 4 || read[0] != 1 {
		t.Fatalf("it read after %v", read)
	}
	w.add()
	w.collect()
	if asked := ofAny[ReadNotifications](w.asked); len(asked) != 1 || asked[0].After != 3*noticePage {
		t.Fatalf("then it asked %v", w.asked)
	}
}

// A receiver that is gone must not fill the outbox forever.
func TestNotifierDropsOldNotifications(t *testing.T) {
	w := newNotifierWorld()
	w.add()
	w.lead()
	w.collect()
	w.answer(FateApplied)
	w.env.Sleep(delivery.Kept)
	w.had[1] = true // so that the drop is not taken for a breach
	w.effect(0, false, false)
	dropped := w.env.TakenEvents()
	if len(dropped) != 1 || dropped[0].(NotificationDropped).Notification.GetId() != 1 {
		t.Fatalf("dropped %v", dropped)
	}
	w.settle()
	if len(w.outbox) != 0 {
		t.Fatal("it is still there")
	}
}

func TestWaitingRowsGetACorrectedWebhook(t *testing.T) {
	hook := func(token string) *orrerypb.Webhook {
		return &orrerypb.Webhook{Url: "http://h/hook", Headers: map[string]string{"Authorization": token}}
	}
	add := func(w *notifierWorld, token, scope string) {
		w.last++
		w.outbox[w.last] = &orrerypb.Notification{
			Id: w.last, AtNs: w.env.Wall.UnixNano(), Kind: store.NotificationAfter, Uid: 7, Webhook: hook(token), Scope: scope,
		}
		w.env.Give(closedOne)
		w.work()
	}
	edit := func(w *notifierWorld) {
		w.job = &orrerypb.JobRecord{Uid: 7, Job: &orrerypb.Job{Notify: &orrerypb.Notify{After: hook("new")}}}
	}
	editAndDelete := func(w *notifierWorld) {
		for id, row := range w.outbox {
			w.outbox[id] = proto.CloneOf(row)
			w.outbox[id].Webhook = hook("new")
		}
	}
	for name, c := range map[string]struct {
		scope   string
		correct func(w *notifierWorld)
		want    string
	}{
		"an edit":                  {"", edit, "[1 old 1 new 2 new]"},
		"a new row":                {"", func(w *notifierWorld) { add(w, "new", "") }, "[1 old 1 new 2 new 3 new]"},
		"the job is in a new team": {"shop", edit, "[1 old 2 old]"},
		"the job is deleted":       {"", func(*notifierWorld) {}, "[1 old 2 old]"},
		"an edit and a deletion":   {"", editAndDelete, "[1 old 1 new 2 new]"},
		"another job takes the name": {"", func(w *notifierWorld) {
			editAndDelete(w)
			w.job = &orrerypb.JobRecord{Uid: 8, Job: &orrerypb.Job{Notify: &orrerypb.Notify{After: hook("other")}}}
		}, "[1 old 1 new 2 new]"},
		"the state has not kept the correction": {"", func(w *notifierWorld) {
			edit(w)
			w.env.Pass(delivery.FirstPause)
			w.work()
			w.effect(0, false, false)
			w.job = nil
		}, "[1 old 1 new 2 new]"},
	} {
		w := newNotifierWorld()
		w.lead()
		add(w, "old", c.scope)
		add(w, "old", c.scope)
		w.effect(0, false, false)
		w.work()
		c.correct(w)
		w.env.Pass(delivery.FirstPause)
		w.work()
		for len(w.hanging) > 0 { // the old webhook would take them too
			w.effect(0, true, true)
			w.work()
		}
		if got := fmt.Sprint(slices.Compact(w.tokens)); got != c.want {
			t.Errorf("%s: sent %s, want %s", name, got, c.want)
		}
	}
}
