package actors

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/actors/internal/actortest"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// watcherWorld is a Watcher with a port that notes its calls.
type watcherWorld struct {
	*actortest.Env
	t        *testing.T
	calls    []string
	ref      uint64 // of the last Scan or Listen
	problems map[string]string
}

func (w *watcherWorld) Scan(ref uint64, _ string, _ *orrerypb.Confinement) {
	w.ref = ref
	w.calls = append(w.calls, "scan")
}
func (w *watcherWorld) Listen(ref uint64, _ *orrerypb.WatchedTrigger) {
	w.ref = ref
	w.calls = append(w.calls, "listen")
}
func (w *watcherWorld) Ack(uint64)   { w.calls = append(w.calls, "ack") }
func (w *watcherWorld) Close(uint64) { w.calls = append(w.calls, "close") }

func watchedTrigger(kind string, options map[string]string) *orrerypb.WatchedTrigger {
	return &orrerypb.WatchedTrigger{
		Job:     "load",
		Uid:     7,
		Trigger: &orrerypb.JobTrigger{Kind: kind, Options: options},
		SinceNs: wire.Nanos(actortest.Epoch.Add(-30 * 24 * time.Hour)),
		Params:  wire.FromParams(job.Params{"name": {From: "path"}}),
	}
}

func csvTrigger() *orrerypb.WatchedTrigger {
	return watchedTrigger(option.TriggerFile, map[string]string{"file": "/in/*.csv"})
}

func topicTrigger() *orrerypb.WatchedTrigger {
	return watchedTrigger(option.ExecutorKafka, map[string]string{"brokerAddress": "k", "topic": "orders"})
}

func newWatcherWorld(t *testing.T, member string, triggers ...*orrerypb.WatchedTrigger) *watcherWorld {
	w := &watcherWorld{Env: newFakeEnv(member), t: t}
	w.Actor = NewWatcher(w.Env, w)
	w.Give(Start{}, WatchesHeard{Watches: triggers})
	return w
}

func (w *watcherWorld) wantCalls(want ...string) {
	w.t.Helper()
	if !slices.Equal(w.calls, want) {
		w.t.Fatalf("the port was called with %q, want %q", w.calls, want)
	}
	w.calls = nil
}

// asks returns the requests since the last call, and notes the problems that were reported.
func (w *watcherWorld) asks() []Ask {
	sent := w.Taken()
	for _, p := range actortest.OfType[WatchProblems](sent) {
		w.problems = p.ByJob
	}
	return actortest.OfType[Ask](sent)
}

// answer answers all requests with a code, and those that follow from that. It returns them.
func (w *watcherWorld) answer(code check.Code) (all []*orrerypb.BookRequest) {
	for asks := w.asks(); len(asks) > 0; asks = w.asks() {
		for _, ask := range asks {
			all = append(all, ask.Request.GetBook())
			w.Give(Answered{
				Ref: ask.Ref,
				Response: &orrerypb.Response{
					Answer: &orrerypb.Answer{Code: string(code), Text: "it is " + string(code)},
				},
			})
		}
	}
	return all
}

// scans answers n scans with these files, and returns the bookings.
func (w *watcherWorld) scans(n int, code check.Code, files ...File) (all []*orrerypb.BookRequest) {
	w.t.Helper()
	for i := range n {
		w.wantCalls("scan")
		if i == 0 {
			w.Give(Scanned{Ref: w.ref, Files: files})
		} else {
			w.Give(Scanned{Ref: w.ref, Unchanged: true})
		}
		all = append(all, w.answer(code)...)
		w.Pass(scanEvery)
	}
	return all
}

func csvFile(name string, size int64, age time.Duration) File {
	return File{Path: "/in/" + name + ".csv", Size: size, Modified: actortest.Epoch.Add(-age), Changed: actortest.Epoch.Add(-age)}
}

func TestAFileIsBookedOnceWhenItIsComplete(t *testing.T) {
	w := newWatcherWorld(t, "m1", csvTrigger())
	for size := range int64(4) {
		if booked := w.scans(2, "", csvFile("a", size, 0)); booked != nil {
			t.Fatalf("booked while it grows: %v", booked)
		}
	}
	booked := w.scans(20, "", csvFile("a", 3, 0), csvFile("empty", 0, 0))
	if len(booked) != 1 || booked[0].Member != "m1" || booked[0].Uid != 7 ||
		booked[0].NeedsRoom || wire.ToGiven(booked[0].Values).Values["name"] != "/in/a.csv" {
		t.Fatalf("got %v, want one booking of a.csv", booked)
	}
	if again := w.scans(3, "", csvFile("a", 3, -time.Minute)); len(again) != 1 || again[0].Key == booked[0].Key {
		t.Errorf("a new file of the same name and size: got %v", again)
	}
}

func TestFailedScansForgetNoFile(t *testing.T) {
	w := newWatcherWorld(t, "m1", csvTrigger())
	var booked []*orrerypb.BookRequest
	for range 10 {
		booked = append(booked, w.scans(1, "", csvFile("a", 1, 0))...)
		w.wantCalls("scan")
		w.Give(Scanned{Ref: w.ref, Err: "stale file handle"})
		w.Pass(scanEvery)
	}
	if len(booked) != 1 {
		t.Errorf("with every second scan failing, got %d bookings, want 1", len(booked))
	}
}

func TestASlowScanSettlesNothing(t *testing.T) {
	w := newWatcherWorld(t, "m1", csvTrigger())
	w.scans(1, "", csvFile("a", 1, 0))
	w.Pass(2 * scanOverdue) // it may have seen the file at its very beginning
	w.asks()
	if !strings.Contains(w.problems["load"], "file /in/*.csv: the folder has not answered") {
		t.Errorf("problems: %v", w.problems)
	}
	if booked := w.scans(1, "", csvFile("a", 1, 0)); booked != nil || len(w.problems) > 0 {
		t.Errorf("booked %v; problems: %v", booked, w.problems)
	}
}

func TestTheKeyOfAFileSurvivesRestartsAndRemounts(t *testing.T) {
	key := func(member string, each bool, changed time.Duration) string {
		trigger, file := csvTrigger(), csvFile("a", 1, time.Hour)
		trigger.EachMember, file.Changed = each, file.Changed.Add(changed)
		w := newWatcherWorld(t, member, trigger)
		w.Starts += uint64(changed)
		return w.scans(3, "", file)[0].Key
	}
	if key("m1", false, 0) != key("m2", false, time.Minute) ||
		key("m1", true, 0) != key("m1", true, time.Minute) ||
		key("m1", true, 0) == key("m2", true, 0) {
		t.Error("keys must differ between members with targets all, and only then")
	}
	if err := job.CheckBookingKey(key("m1", false, 0)); err != nil {
		t.Error(err)
	}
}

func TestOldFilesStartNothing(t *testing.T) {
	trigger := csvTrigger()
	moved := csvFile("moved", 1, 400*24*time.Hour)
	moved.Changed = actortest.Epoch
	w := newWatcherWorld(t, "m1", trigger)
	booked := w.scans(
		3,
		"",
		csvFile("new", 1, 0),
		csvFile("before", 1, 31*24*time.Hour),
		csvFile("old", 1, job.BookingKept),
		moved,
	)
	if len(booked) != 2 || booked[0].Source != moved.Path || booked[1].Source != "/in/new.csv" ||
		!strings.Contains(w.problems["load"], "such as /in/old.csv") {
		t.Errorf("booked %v; problems: %v", booked, w.problems)
	}
}

func TestAFileIsBookedAgainUntilItIsAnswered(t *testing.T) {
	w, file := newWatcherWorld(t, "m1", csvTrigger()), csvFile("a", 1, 0)
	booked := slices.Concat(w.scans(3, check.Unknown, file), w.scans(1, check.Conflict, file))
	if !strings.HasSuffix(w.problems["load"], "it is conflict") {
		t.Errorf("problems: %v", w.problems)
	}
	booked = append(booked, w.scans(5, "", file)...)
	if len(booked) != 3 || booked[0].Key != booked[2].Key || len(w.problems) > 0 {
		t.Errorf("booked %v; problems: %v", booked, w.problems)
	}
}

func TestAMessageIsAcknowledgedOnlyWhenItIsBooked(t *testing.T) {
	w := newWatcherWorld(t, "m1", topicTrigger())
	w.wantCalls("listen")
	w.Give(Listening{w.ref}, MessageArrived{Ref: w.ref, Key: "k1"})
	for _, code := range []check.Code{check.Unavailable, check.Unknown, check.Conflict, ""} {
		w.wantCalls()
		booked := w.answer(code)
		if len(booked) != 1 || booked[0].Key != "k1" || !booked[0].NeedsRoom ||
			!booked[0].Unchecked || (len(w.problems) > 0) != (code == check.Conflict) {
			t.Fatalf("%s: booked %v; problems: %v", code, booked, w.problems)
		}
		w.Pass(time.Minute)
	}
	w.wantCalls("ack")
}

func TestALateAnswerAcknowledgesNoOtherMessage(t *testing.T) {
	w := newWatcherWorld(t, "m1", topicTrigger())
	first := w.ref
	w.Give(MessageArrived{Ref: first, Key: "k1"})
	late := w.asks()[0]
	w.Give(ListenEnded{Ref: first, Err: "connection refused"})
	w.asks()
	if w.problems["load"] != "kafka orders: connection refused" {
		t.Errorf("problems: %v", w.problems)
	}
	w.Pass(time.Minute)
	w.Give(
		Listening{w.ref},
		MessageArrived{Ref: w.ref, Key: "k2"},
		MessageArrived{Ref: first, Key: "k3"},
		ListenEnded{Ref: first},
	)
	w.Give(Answered{Ref: late.Ref, Response: &orrerypb.Response{}})
	for _, timer := range slices.Clone(w.Spent) {
		w.Fire(timer)
	}
	w.wantCalls("listen", "close", "listen")
	if booked := w.answer(""); len(booked) != 1 || booked[0].Key != "k2" || len(w.problems) > 0 {
		t.Errorf("booked %v; problems: %v", booked, w.problems)
	}
	w.wantCalls("ack")
}

func TestOnlyChangedWatchesStartOver(t *testing.T) {
	w := newWatcherWorld(t, "m1", csvTrigger(), topicTrigger())
	w.wantCalls("scan", "listen")
	edited := topicTrigger()
	edited.Secrets = map[string][]byte{"password": {1}}
	w.Give(WatchesHeard{Watches: []*orrerypb.WatchedTrigger{edited, csvTrigger()}})
	w.wantCalls("close", "listen")
	w.Give(ListenEnded{Ref: w.ref, Err: "refused"}, WatchesHeard{})
	w.wantCalls("close", "close")
	w.asks()
	if len(w.Armed)+len(w.problems)+len(w.Actor.(*Watcher).byRef) > 0 {
		t.Error("left over: ", w.Armed, w.problems, w.Actor.(*Watcher).byRef)
	}
}

func TestAWiderPatternTakesOverWhatWasNotBooked(t *testing.T) {
	trigger := watchedTrigger(option.TriggerFile, map[string]string{"file": "/in/*"})
	trigger.SinceNs = wire.Nanos(actortest.Epoch.Add(-time.Minute))
	trigger.Former = []*orrerypb.FormerTrigger{
		{Trigger: csvTrigger().Trigger, SinceNs: wire.Nanos(actortest.Epoch.Add(-2 * time.Hour))},
	}
	other := csvFile("a", 1, time.Hour)
	other.Path = "/in/a.txt"
	booked := newWatcherWorld(t, "m1", trigger).
		scans(3, "", csvFile("a", 1, time.Hour), csvFile("before", 1, 3*time.Hour), other)
	if len(booked) != 1 || booked[0].Source != "/in/a.csv" {
		t.Errorf("booked %v", booked)
	}
}

func TestAListenerThatGetsNothingIsAProblem(t *testing.T) {
	w := newWatcherWorld(t, "m1", topicTrigger())
	want := func(problem string) {
		t.Helper()
		w.answer("")
		if strings.TrimPrefix(w.problems["load"], "kafka orders: ") != problem {
			t.Errorf("got %v, want %q", w.problems, problem)
		}
	}
	w.Pass(listenOverdue)
	want("the broker has not answered for a minute")
	w.Give(
		ListenStalled{Ref: w.ref, Err: "partition 1 has no leader"},
		MessageArrived{Ref: w.ref, Key: "of partition 0"},
	)
	want("partition 1 has no leader")
	w.Give(Listening{w.ref})
	w.Pass(2 * listenOverdue)
	want("")
	w.wantCalls("listen", "ack")
}

func TestAMessageThatCannotStartGoesBackOnce(t *testing.T) {
	trigger := watchedTrigger(option.ExecutorRabbitMQ, map[string]string{"queue.name": "orders"})
	trigger.GivesBack = true
	w := newWatcherWorld(t, "m1", trigger)
	// reply answers the one request, and lets the time for the next one pass.
	reply := func(answer *orrerypb.Answer) *orrerypb.BookRequest {
		t.Helper()
		asks := w.asks()
		if len(asks) != 1 {
			t.Fatalf("got %v, want one request", asks)
		}
		w.Give(Answered{Ref: asks[0].Ref, Response: &orrerypb.Response{Answer: answer}})
		w.Pass(2 * holdAtMost)
		return asks[0].Request.GetBook()
	}
	full := &orrerypb.Answer{Code: string(check.Unavailable), NoRoom: true}
	unknown := &orrerypb.Answer{Code: string(check.Unknown)}
	if asked := reply(full); !asked.OnlyAsks {
		t.Errorf("got %v", asked)
	}
	w.wantCalls()
	reply(nil)
	w.Give(MessageArrived{Ref: w.ref, Key: "k"})
	reply(full)
	reply(unknown)
	w.wantCalls("listen")
	reply(full)
	reply(full)
	w.wantCalls("close")
	reply(nil)
	w.Give(MessageArrived{Ref: w.ref, Key: "k", Counted: true})
	first := reply(full)
	second := reply(full)
	last := reply(nil)
	if !first.NeedsRoom || !second.NeedsRoom || last.NeedsRoom || last.Key != "k" {
		t.Errorf("a message that has come back: got %v, %v, %v", first, second, last)
	}
	w.wantCalls("listen", "ack")
}

func TestAFileCountsFromItsArrival(t *testing.T) {
	const year = 365 * 24 * time.Hour
	w := newWatcherWorld(t, "m1", csvTrigger())
	chowned := csvFile("chowned", 1, 0)
	movedIn := csvFile("moved", 1, year)
	chowned.Arrived = actortest.Epoch.Add(-year)
	movedIn.Arrived = actortest.Epoch
	booked := w.scans(3, "", chowned, movedIn)
	movedIn.Returned = actortest.Epoch
	booked = append(booked, w.scans(3, "", chowned, movedIn)...)
	if len(booked) != 2 || booked[0].Source != movedIn.Path ||
		booked[1].Source != movedIn.Path || booked[0].Key == booked[1].Key {
		t.Errorf("booked %v", booked)
	}
}
