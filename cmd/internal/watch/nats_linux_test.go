package watch

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// natsWorld is a member and a server without streams.
type natsWorld struct {
	*member
	broker testBroker
	js     jetstream.JetStream
}

func newNATSWorld(t *testing.T) natsWorld {
	t.Parallel()
	b := natsBroker(t)
	conn := must(nats.Connect(b.options["url"], nats.UserInfo("bob", "hidden")))
	t.Cleanup(conn.Close)
	return natsWorld{newMember(t), b, must(jetstream.New(conn, jetstream.WithDefaultTimeout(within)))}
}

func (w natsWorld) stream(name, subject string, retention jetstream.RetentionPolicy) jetstream.Stream {
	return must(w.js.CreateStream(w.t.Context(), jetstream.StreamConfig{
		Name:      name,
		Subjects:  []string{subject},
		Retention: retention,
	}))
}

func (w natsWorld) send(subject string, n int) {
	must(w.js.Publish(w.t.Context(), subject, fmt.Appendf(nil, `{"n": %d}`, n)))
}

func (w natsWorld) job(name string, uid uint64, subject string) *orrerypb.WatchedTrigger {
	options := maps.Clone(w.broker.options)
	options["subject"] = subject
	trigger := w.trigger(w.broker.kind, options)
	trigger.Job = name
	trigger.Uid = uid
	return trigger
}

// take acknowledges some messages, and returns their values.
func (w natsWorld) take(trigger *orrerypb.WatchedTrigger, count int) (all []string) {
	for range count {
		all = append(all, w.message(trigger).Given.Values["n"])
		w.Ack(w.ref)
	}
	return all
}

// leaveIdle ends the subscription, and waits until the stream's only consumer could be taken for abandoned.
func (w natsWorld) leaveIdle(stream jetstream.Stream) {
	w.Close(w.ref)
	eventually(w.t, "an idle consumer", func() bool {
		c := <-stream.ListConsumers(w.t.Context()).Info()
		return c.NumWaiting == 0 && c.TimeStamp.Sub(c.Created) > natsFirstPull
	})
}

func TestAllStreamsOfASubjectAreRead_long(t *testing.T) {
	longtest.Only(t)
	w := newNATSWorld(t)
	w.stream("a", "ev.a", jetstream.LimitsPolicy)
	w.stream("b", "ev.b", jetstream.WorkQueuePolicy)
	taken := w.stream("c", "ev.c", jetstream.WorkQueuePolicy)
	must(taken.CreateConsumer(t.Context(), jetstream.ConsumerConfig{Durable: "foreign", FilterSubject: "ev.c"}))
	trigger := w.job("load", 1, "ev.*")
	for n, subject := range []string{"ev.a", "ev.b", "ev.a", "ev.b"} {
		w.send(subject, n)
	}
	w.listen(trigger)
	got, _ := w.next().(actors.ListenStalled)
	if !strings.Contains(got.Err, "c is a work queue, and another consumer has this subject") {
		t.Errorf("a stream that cannot be read: got %+v", got)
	}
	if got := w.take(trigger, 4); !slices.Equal(slices.Sorted(slices.Values(got)), []string{"0", "1", "2", "3"}) {
		t.Errorf("got %v", got)
	}
	w.stream("d", "ev.d", jetstream.LimitsPolicy)
	w.send("ev.d", 4)
	if got := w.take(trigger, 1); got[0] != "4" {
		t.Errorf("from a stream that was created later: got %v", got)
	}
	must(0, taken.DeleteConsumer(t.Context(), "foreign"))
	eventually(t, "the end of the problem", func() bool { return w.next() == actors.Listening{Ref: w.ref} })
}

func TestAWorkQueueIsOnlyFreedOfTheJobsOwnConsumers(t *testing.T) {
	w := newNATSWorld(t)
	queue := w.stream("a", "ev.*", jetstream.WorkQueuePolicy)
	w.listen(w.job("load", 1, "ev.a"))
	w.next()
	w.leaveIdle(queue)
	for _, other := range []struct{ cluster, job string }{{"c", "other"}, {"another", "load"}} {
		w.listeners.Wait()
		w.cluster = other.cluster
		w.listen(w.job(other.job, 2, "ev.a"))
		got, _ := w.next().(actors.ListenEnded)
		if !strings.Contains(got.Err, "a is a work queue, and another consumer has this subject") {
			t.Fatalf("%v: got %+v", other, got)
		}
	}
	w.cluster = "c"
	w.send("ev.a", 1)
	recreated := w.job("load", 3, "ev.*")
	w.listen(recreated)
	if w.take(recreated, 1)[0] != "1" {
		t.Error("a job that is created again gets another message")
	}
}

func TestAWiderSubjectContinuesWhereTheFormerStopped(t *testing.T) {
	w := newNATSWorld(t)
	stream := w.stream("shop", "ev.*", jetstream.LimitsPolicy)
	narrow := w.job("load", 1, "ev.a")
	for n, subject := range []string{"ev.a", "ev.a", "ev.b", "ev.a"} {
		w.send(subject, n)
	}
	w.listen(narrow)
	w.take(narrow, 2)
	w.message(narrow) // it is not booked
	eventually(t, "the acknowledgements", func() bool {
		return (<-stream.ListConsumers(t.Context()).Info()).AckFloor.Stream >= 2
	})
	wide := w.job("load", 1, "ev.*")
	wide.Former = []*orrerypb.FormerTrigger{{Trigger: narrow.Trigger, SinceNs: narrow.SinceNs}}
	wide.SinceNs = time.Now().UnixNano()
	w.send("ev.b", 4)
	w.listen(wide)
	got := w.take(wide, 2)
	if got[0] == "1" { // the last one that was booked may come again
		got = append(got[1:], w.take(wide, 1)...)
	}
	if !slices.Equal(got, []string{"3", "4"}) {
		t.Errorf("got %v, want 3 and 4", got)
	}
}

func TestAStreamThatWasIgnoredIsReadFromTheUpgrade(t *testing.T) {
	w := newNATSWorld(t)
	trigger := w.job("load", 1, "ev.*")
	first := w.stream("a", "ev.a", jetstream.LimitsPolicy)
	w.stream("b", "ev.b", jetstream.LimitsPolicy)
	must(first.CreateConsumer(t.Context(), jetstream.ConsumerConfig{ // as release 1.0.0 did
		Durable:       (&subscription{Config: w.cfg, trigger: trigger}).group("ev.*"),
		FilterSubject: "ev.*",
		AckPolicy:     jetstream.AckExplicitPolicy,
		DeliverPolicy: jetstream.DeliverByStartTimePolicy,
		OptStartTime:  new(time.Unix(0, trigger.SinceNs).UTC()),
	}))
	takeAll := func(trigger *orrerypb.WatchedTrigger, want ...string) {
		t.Helper()
		w.listen(trigger)
		if got := slices.Sorted(slices.Values(w.take(trigger, len(want)))); !slices.Equal(got, want) {
			t.Fatalf("got %v, want %v", got, want)
		}
		eventually(t, "the acknowledgements", func() bool {
			for s := range w.js.ListStreams(t.Context()).Info() {
				for c := range must(w.js.Stream(t.Context(), s.Config.Name)).ListConsumers(t.Context()).Info() {
					if c.Config.FilterSubject == trigger.Trigger.Options["subject"] &&
						c.NumPending+uint64(c.NumAckPending) > 0 {
						return false
					}
				}
			}
			return true
		})
		w.Close(w.ref)
		w.listeners.Wait()
	}
	w.send("ev.a", 1)
	w.send("ev.b", 2)
	w.cfg.Upgraded = time.Now()
	takeAll(trigger, "1")

	// A wider subject does not go back behind the upgrade either.
	wide := w.job("load", 1, "ev.>")
	wide.Former = []*orrerypb.FormerTrigger{{Trigger: trigger.Trigger, SinceNs: trigger.SinceNs}}
	w.send("ev.b", 3)
	takeAll(wide, "1", "3") // the last one that was booked comes again

	// A new stream loses nothing while no member listens, even if the next one is new.
	w.stream("c", "ev.c", jetstream.LimitsPolicy)
	w.send("ev.c", 4)
	w.cfg.Upgraded = time.Now()
	takeAll(wide, "4")
}
