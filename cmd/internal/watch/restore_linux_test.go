package watch

import (
	"fmt"
	"maps"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	natsserver "github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	amqp "github.com/rabbitmq/amqp091-go"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

func memberOf(t *testing.T, cluster string) *member {
	m := newMember(t)
	m.cluster = cluster
	return m
}

// restored returns a trigger as it is after a restore now. It has no doubt, as with --run-missed: that is for the
// store.
func restored(trigger *orrerypb.WatchedTrigger, clusters ...string) *orrerypb.WatchedTrigger {
	trigger = proto.CloneOf(trigger)
	trigger.FormerClusters = clusters
	trigger.TakenOverNs = time.Now().UnixNano()
	for time.Now().UnixMilli() <= trigger.TakenOverNs/1e6 { // Kafka's times are no finer
		runtime.Gosched()
	}
	return trigger
}

// expect checks the next messages, and acknowledges all but the last. Each is "N new", "N doubtful", or "N later"
// than the restore.
func (m *member) expect(trigger *orrerypb.WatchedTrigger, want ...string) {
	m.t.Helper()
	for i := range want {
		if i > 0 {
			m.Ack(m.ref)
		}
		arrived, verdict := m.message(trigger), "doubtful"
		if arrived.IsNew {
			verdict = "new"
		} else if arrived.Stored.UnixNano() > trigger.TakenOverNs {
			verdict = "later"
		}
		if got := arrived.Given.Values["n"] + " " + verdict; got != want[i] {
			m.t.Fatalf("got %q in place %d of %q", got, i+1, want)
		}
	}
}

// die ends the member's subscription.
func (m *member) die() {
	m.Close(m.ref)
	m.listeners.Wait()
}

func (m *member) groupOf(trigger *orrerypb.WatchedTrigger, topic string) string {
	return (&subscription{Config: m.cfg, trigger: trigger}).group(topic)
}

// consumerOf returns the consumer of a member's cluster, once it has booked a message and was given another.
func (m *member) consumerOf(
	stream jetstream.Stream, trigger *orrerypb.WatchedTrigger, booked, given uint64,
) (c *jetstream.ConsumerInfo) {
	m.t.Helper()
	eventually(m.t, "the consumer's position", func() bool {
		c = must(stream.Consumer(m.t.Context(), m.groupOf(trigger, trigger.Trigger.Options["subject"]))).CachedInfo()
		return c.AckFloor.Stream == booked && c.Delivered.Stream == given
	})
	return c
}

// lostWith leaves a stream whose messages 1 and 2 the cluster "c" has booked. It holds 3, and has not got 4 and 5.
func (w natsWorld) lostWith(retention jetstream.RetentionPolicy) (jetstream.Stream, *orrerypb.WatchedTrigger) {
	stream, trigger := w.stream("shop", "ev.*", retention), w.job("load", 1, "ev.a")
	for n := range 5 {
		w.send("ev.a", n+1)
	}
	w.listen(trigger)
	w.take(trigger, 2)
	w.message(trigger)
	w.consumerOf(stream, trigger, 2, 3)
	return stream, trigger
}

func TestARebuiltClusterLearnsFromTheFormerConsumer(t *testing.T) {
	for name, retention := range map[string]jetstream.RetentionPolicy{
		"limits": jetstream.LimitsPolicy, "interest": jetstream.InterestPolicy, "work queue": jetstream.WorkQueuePolicy,
	} {
		t.Run(name, func(t *testing.T) {
			w := newNATSWorld(t)
			if retention == jetstream.InterestPolicy { // which keeps nothing before it has a consumer
				stream := w.stream("shop", "ev.*", retention)
				must(stream.CreateConsumer(t.Context(), jetstream.ConsumerConfig{Durable: "foreign"}))
			}
			stream, trigger := w.lostWith(retention)
			w.die()
			trigger = restored(trigger, "older", "c")
			trigger.FirstName, trigger.Job = trigger.Job, "renamed"
			w.send("ev.a", 6)
			first := memberOf(t, "d")
			first.cfg.goneAfter = time.Nanosecond
			first.listen(trigger)
			first.expect(trigger, "3 doubtful", "4 new")
			first.consumerOf(stream, trigger, 3, 4)
			first.die()

			_ = stream.DeleteConsumer(t.Context(), w.groupOf(trigger, "ev.a")) // it expires, unless it was replaced
			second := memberOf(t, "d")
			second.listen(trigger)
			second.expect(trigger, "4 new", "5 new", "6 later")
		})
	}
}

func TestWhatOneLostClusterHadGotStaysInDoubtInTheNext(t *testing.T) {
	w := newNATSWorld(t)
	queue, trigger := w.lostWith(jetstream.WorkQueuePolicy)
	w.Ack(w.ref)
	w.message(trigger)
	w.consumerOf(queue, trigger, 3, 4)
	w.die()
	// The first rebuild is lost before it has pulled a message.
	lost := &natsListener{subscription: &subscription{Config: memberOf(t, "d").cfg}, js: w.js, subject: "ev.a"}
	lost.trigger, lost.goneAfter = restored(trigger, "c"), time.Nanosecond
	must(lost.createConsumer(t.Context(), queue, time.Time{}))

	next, trigger := memberOf(t, "e"), restored(trigger, "c", "d")
	next.cfg.goneAfter = time.Nanosecond
	next.listen(trigger)
	next.expect(trigger, "4 doubtful", "5 new")
}

func TestWhatHappenedSinceTheSnapshotCounts(t *testing.T) {
	for name, c := range map[string]struct {
		cluster, job, subject string
		uid                   uint64
		want                  []string
	}{
		"an edited subject":      {"c", "load", "ev.*", 1, []string{"5 doubtful", "6 new"}},
		"a job created again":    {"c", "load", "ev.a", 2, []string{"5 doubtful", "6 new"}},
		"a recovered quorum":     {"c-2", "load", "ev.a", 1, []string{"5 doubtful", "6 new"}},
		"a rebuild that is lost": {"x", "load", "ev.a", 1, []string{"3 doubtful", "4 doubtful", "5 doubtful", "6 new"}},
		"another job":            {"c", "load-more", "ev.a", 2, []string{"3 doubtful", "4 new"}},
	} {
		t.Run(name, func(t *testing.T) {
			w := newNATSWorld(t)
			stream, snapshot := w.lostWith(jetstream.LimitsPolicy)
			w.die()
			w.send("ev.a", 6)
			w.cluster = c.cluster
			since := w.job(c.job, c.uid, c.subject)
			since.SinceNs = snapshot.SinceNs
			w.listen(since)
			w.take(since, 4)
			w.message(since)
			w.consumerOf(stream, since, 4, 5)
			w.die()
			m, trigger := memberOf(t, "d"), restored(snapshot, "c")
			m.listen(trigger)
			m.expect(trigger, c.want...)
		})
	}
}

func TestAFormerConsumerSpeaksOnlyForItsSubjectAndTime(t *testing.T) {
	past := natsPast{Until: 900, Positions: map[string]natsPosition{
		"narrow": {Subject: "ev.a", Since: 100, Booked: 5, Given: 6, Vouches: true},
	}}
	for _, c := range []struct {
		subject       string
		sequence      uint64
		stored        int64
		booked, isNew bool
	}{
		{"ev.a", 5, 500, true, false},
		{"ev.a", 6, 600, false, false},
		{"ev.a", 7, 700, false, true},
		{"ev.a", 1, 99, false, false},
		{"ev.b", 4, 400, false, false},
		{"ev.b", 8, 800, false, false},
		{"ev.a", 5, 901, false, false},
		{"ev.a", 9, 901, false, false},
	} {
		if booked, isNew := past.judge(c.subject, c.sequence, time.Unix(0, c.stored)); booked != c.booked || isNew != c.isNew {
			t.Errorf("%+v: got %t and %t", c, booked, isNew)
		}
	}
}

func TestACopyLeavesALivingClustersConsumerAlone(t *testing.T) {
	w := newNATSWorld(t)
	stream, trigger := w.lostWith(jetstream.LimitsPolicy)
	staging, copied := memberOf(t, "d"), restored(trigger, "c")
	for n := 6; n <= 8; n++ {
		w.send("ev.a", n)
	}
	w.Ack(w.ref)
	w.take(trigger, 4)
	w.message(trigger)
	before := w.consumerOf(stream, trigger, 7, 8)
	staging.listen(copied)
	staging.expect(copied, "6 later", "7 later", "8 later")
	after := w.consumerOf(stream, trigger, 7, 8)
	if !reflect.DeepEqual(before.Config, after.Config) || before.Delivered.Consumer != after.Delivered.Consumer {
		t.Errorf("%+v became %+v", before, after)
	}

	// The copy stands still, and gets a later snapshot.
	staging.die()
	w.Ack(w.ref)
	w.consumerOf(stream, trigger, 8, 8)
	copied = restored(trigger, "c")
	w.send("ev.a", 9)
	staging.listen(copied)
	staging.expect(copied, "9 later")
}

func TestACopyDoesNotTakeALivingClustersWorkQueue(t *testing.T) {
	w := newNATSWorld(t)
	w.cfg.aliveEvery = time.Nanosecond
	queue, trigger := w.lostWith(jetstream.WorkQueuePolicy) // it holds a message, as for a paused job, and pulls none
	staging, copied := memberOf(t, "d"), restored(trigger, "c")
	refused := func(why string) {
		t.Helper()
		staging.listen(copied)
		if got, _ := staging.next().(actors.ListenEnded); !strings.Contains(got.Err, why) {
			t.Fatalf("got %+v, want %q", got, why)
		}
	}
	refused("shop is a work queue, and ")
	eventually(t, "a sign of life", func() bool {
		return aliveAt(w.consumerOf(queue, trigger, 2, 3)).UnixNano() > copied.TakenOverNs
	})
	w.die() // for long
	staging.cfg.goneAfter = time.Nanosecond
	refused("nats consumer rm shop " + w.groupOf(trigger, "ev.a"))
	w.listen(trigger)
	if got := w.take(trigger, 3); !slices.Equal(got, []string{"3", "4", "5"}) {
		t.Errorf("the living cluster got %v", got)
	}
}

func TestAJobThatTheSnapshotLacksGetsItsWorkQueueBack(t *testing.T) {
	w := newNATSWorld(t)
	_, trigger := w.lostWith(jetstream.WorkQueuePolicy)
	w.die()
	m, trigger := memberOf(t, "d"), restored(trigger, "c")
	trigger.Uid, trigger.SinceNs = 1<<36, time.Now().UnixNano()
	m.cfg.goneAfter = time.Nanosecond
	m.listen(trigger)
	m.expect(trigger, "3 doubtful")
}

func TestAClusterKeepsItsWorkQueueThroughARecovery(t *testing.T) {
	w := newNATSWorld(t)
	queue, trigger := w.lostWith(jetstream.WorkQueuePolicy)
	w.leaveIdle(queue)
	w.listeners.Wait()
	w.cluster = "c-ABCD"
	w.listen(trigger)
	if got := w.take(trigger, 3); !slices.Equal(got, []string{"3", "4", "5"}) {
		t.Errorf("the recovered cluster got %v", got)
	}
}

func TestWhatNATSDoesNotTellIsInDoubt_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	const list = "$JS.API.CONSUMER.LIST.>"
	former := "$JS.API.CONSUMER.INFO.shop." + newMember(t).groupOf(&orrerypb.WatchedTrigger{Job: "load", Uid: 1}, "ev.a")
	for name, c := range map[string]struct{ denied, want []string }{
		"an expired consumer": {nil, []string{"1 doubtful", "2 doubtful", "3 doubtful", "4 doubtful"}},
		"no list":             {[]string{list}, []string{"3 doubtful", "4 doubtful"}},
		"no look-up":          {[]string{list, former}, []string{"1 doubtful", "2 doubtful", "3 doubtful", "4 doubtful"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := natsBrokerWith(t, &natsserver.User{
				Username: "eve", Password: "hidden",
				Permissions: &natsserver.Permissions{Publish: &natsserver.SubjectPermission{Deny: c.denied}},
			})
			conn := must(nats.Connect(b.options["url"], nats.UserInfo("bob", "hidden")))
			defer conn.Close()
			w := natsWorld{newMember(t), b, must(jetstream.New(conn, jetstream.WithDefaultTimeout(within)))}
			stream, trigger := w.lostWith(jetstream.LimitsPolicy)
			w.die()
			if c.denied == nil {
				must(0, stream.DeleteConsumer(t.Context(), w.groupOf(trigger, "ev.a")))
			}
			m, trigger := memberOf(t, "d"), restored(trigger, "c")
			trigger.Trigger.Options["userName"] = "eve"
			m.listen(trigger)
			m.expect(trigger, c.want...)
		})
	}
}

// kafkaWorld is a topic of whose records the cluster "c" has booked 1 and 2. It holds 3, and has not booked 4.
type kafkaWorld struct {
	*member
	broker  *kfake.Cluster
	client  *kgo.Client
	watched *orrerypb.WatchedTrigger
}

func newKafkaWorld(t *testing.T) kafkaWorld {
	t.Parallel()
	w := kafkaWorld{member: newMember(t), broker: must(kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "orders")))}
	t.Cleanup(w.broker.Close)
	at := w.broker.ListenAddrs()[0]
	w.client = must(kgo.NewClient(kgo.SeedBrokers(at)))
	t.Cleanup(w.client.Close)
	w.watched = w.trigger(option.ExecutorKafka, map[string]string{"brokerAddress": at, "topic": "orders"})
	for n := range 4 {
		w.send(n + 1)
	}
	w.listen(w.watched)
	w.expect(w.watched, "1 later", "2 later", "3 later")
	w.awaitOffset(2)
	return w
}

func (w kafkaWorld) send(n int) {
	must(w.client.ProduceSync(w.t.Context(), &kgo.Record{Topic: "orders", Value: fmt.Appendf(nil, `{"n": %d}`, n)}).First())
}

// awaitOffset waits until the group of "c" has an offset.
func (w kafkaWorld) awaitOffset(want int64) {
	topic := kmsg.MetadataResponseTopic{Topic: new("orders"), Partitions: make([]kmsg.MetadataResponseTopicPartition, 1)}
	eventually(w.t, "the offset", func() bool {
		offsets, _ := kafkaHeir{client: w.client, topic: topic}.committed(w.t.Context(), w.groupOf(w.watched, "orders"))
		return maps.Equal(offsets, kafkaOffsets{0: want})
	})
}

// refuse answers each request for the offsets of "c" with an error, while some are left.
func (w kafkaWorld) refuse(with *kerr.Error, times int) {
	group := w.groupOf(w.watched, "orders")
	w.broker.ControlKey(int16(kmsg.OffsetFetch), func(r kmsg.Request) (kmsg.Response, error, bool) {
		w.broker.KeepControl()
		if r.(*kmsg.OffsetFetchRequest).Groups[0].Group != group || times == 0 {
			return nil, nil, false
		}
		times--
		answer := r.ResponseKind().(*kmsg.OffsetFetchResponse)
		answer.Groups = []kmsg.OffsetFetchResponseGroup{{Group: group, ErrorCode: with.Code}}
		return answer, nil, true
	})
}

func TestARebuiltClusterBeginsAtTheFormerGroupsOffsets(t *testing.T) {
	w := newKafkaWorld(t)
	w.die()
	w.refuse(kerr.UnknownServerError, 1) // which is no reason to begin at the beginning
	first, trigger := memberOf(t, "d"), restored(w.watched, "c", "never listened")
	w.send(5)
	first.listen(trigger)
	first.expect(trigger, "3 doubtful")
	first.die()
	w.awaitOffset(2)

	w.refuse(kerr.GroupAuthorizationFailed, -1)
	second := memberOf(t, "d")
	second.listen(trigger)
	second.expect(trigger, "3 doubtful", "4 doubtful", "5 later")
}

func TestWhatKafkaDoesNotTellIsInDoubt(t *testing.T) {
	w := newKafkaWorld(t)
	w.die()
	w.refuse(kerr.GroupAuthorizationFailed, -1)
	m, trigger := memberOf(t, "d"), restored(w.watched, "c")
	m.listen(trigger)
	m.expect(trigger, "1 doubtful", "2 doubtful", "3 doubtful")
}

func TestACopyLeavesALivingClustersGroupAlone(t *testing.T) {
	w := newKafkaWorld(t)
	staging, copied := memberOf(t, "d"), restored(w.watched, "c")
	w.send(5)
	w.send(6)
	w.Ack(w.ref)
	w.expect(w.watched, "4 later", "5 later", "6 later")
	w.awaitOffset(5)
	staging.listen(copied)
	staging.expect(copied, "5 later", "6 later")
	w.awaitOffset(5)
	w.Ack(w.ref)
	w.awaitOffset(6)
}

func TestWhatRabbitMQHasNeverDeliveredIsNew_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	b, lost := rabbitMQBroker(t), newMember(t)
	b.send(`{"n": 1}`)
	trigger := lost.trigger(b.kind, b.options)
	lost.listen(trigger)
	lost.expect(trigger, "1 new")
	lost.die()
	m, trigger := memberOf(t, "d"), restored(trigger, "c")
	trigger.DoubtUntilNs = time.Now().Add(-2 * time.Hour).UnixNano() // the job has been paused since
	m.listen(trigger)
	if got := m.message(trigger); got.IsNew || got.Stored.UnixNano() != trigger.DoubtUntilNs {
		t.Errorf("what the lost cluster had got: %+v", got)
	}
	b.send(`{"n": 2}`)
	m.Ack(m.ref)
	m.expect(trigger, "2 new")
	m.listen(trigger)
	if got := m.message(trigger); got.IsNew || !got.Stored.IsZero() {
		t.Errorf("what this cluster has returned: %+v", got)
	}
}

func TestAPublishersTimeCountsIfItCanBeTrue(t *testing.T) {
	now := time.Now()
	for given, want := range map[time.Time]time.Time{
		now: now, {}: {}, time.UnixMilli(-1): {}, time.Unix(now.UnixMilli(), 0): {},
	} {
		if got := fromRabbitMQ("q", amqp.Delivery{Timestamp: given, Redelivered: true}); !got.stored.Equal(want) || got.isNew {
			t.Errorf("%v: got %+v", given, got)
		}
	}
}
