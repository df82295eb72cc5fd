//go:build !wasip1

package watch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/nats-io/nats.go/jetstream"
)

// A work queue permits one consumer for a subject, so a rebuilt cluster must delete that of the former one, and a copy
// of a living cluster must not. The server cannot tell them apart: a member that holds a message for a paused job looks
// like one that has died with it. So members write into their consumer that they are alive.

const (
	// natsAliveEvery is how often one of the members writes that. Each time is a change of the server's configuration.
	natsAliveEvery = 20 * time.Second

	// natsGoneAfter outlasts natsAliveEvery and the longest pause of a member that subscribes again.
	natsGoneAfter = time.Minute
)

// showLife marks the consumers of work queues as in use. After an error, the next call tries again.
func (l *natsListener) showLife(ctx context.Context) {
	for _, queue := range l.queues {
		consumer, err := queue.Consumer(ctx, l.group(l.subject))
		if err != nil {
			continue
		}
		c := consumer.CachedInfo()
		isKept := !c.TimeStamp.IsZero() // servers before 2.10 tell no time, and keep no metadata
		if isKept && c.TimeStamp.Sub(aliveAt(c)) >= cmp.Or(l.aliveEvery, natsAliveEvery) {
			c.Config.Metadata = l.metadata(c.Config.Metadata, natsPast{})
			c.Config.Metadata[natsAliveKey] = c.TimeStamp.Format(time.RFC3339Nano)
			_, _ = queue.UpdateConsumer(ctx, c.Config)
		}
	}
}

// aliveAt returns when a consumer was last marked as in use; zero: never.
func aliveAt(c *jetstream.ConsumerInfo) time.Time {
	at, _ := time.Parse(time.RFC3339Nano, c.Config.Metadata[natsAliveKey])
	return at
}

// lastUse returns the time of a consumer's latest sign of life.
func lastUse(c *jetstream.ConsumerInfo) time.Time {
	if c.NumWaiting > 0 {
		return c.TimeStamp
	}
	at := latest(c.Created, aliveAt(c))
	for _, event := range []*time.Time{c.Delivered.Last, c.AckFloor.Last} {
		if event != nil {
			at = latest(at, *event)
		}
	}
	return at
}

// takeQueueOver deletes those of the consumers that a former cluster has left on the subject. The queue keeps their
// messages. A cluster that has outlived the restore keeps its consumer however long it is silent: it may only be down.
func (l *natsListener) takeQueueOver(
	ctx context.Context, queue jetstream.Stream, found []*jetstream.ConsumerInfo,
) error {
	var abandoned []string
	for _, c := range found {
		switch used := lastUse(c); {
		case !l.isOfFormerCluster(c), aliveAt(c).IsZero():
		case !natsTrigger(l.subject).MayOverlap(natsTrigger(c.Config.FilterSubject)):
		case used.UnixNano() > l.trigger.GetTakenOverNs():
			return fmt.Errorf("%[1]s is a work queue, and the cluster that wrote the snapshot has read it since the restore; "+
				"once that cluster is off for good, run nats consumer rm %[1]s %[2]s", c.Stream, c.Name)
		case c.TimeStamp.Sub(used) < cmp.Or(l.goneAfter, natsGoneAfter):
			return fmt.Errorf("%s is a work queue, and is taken over once the cluster that wrote the snapshot "+
				"has not read it for a minute", c.Stream)
		default:
			abandoned = append(abandoned, c.Name)
		}
	}
	return deleteConsumers(ctx, queue, abandoned)
}

func deleteConsumers(ctx context.Context, stream jetstream.Stream, names []string) error {
	for _, name := range names {
		if err := stream.DeleteConsumer(ctx, name); err != nil && !errors.Is(err, jetstream.ErrConsumerNotFound) {
			return err
		}
	}
	return nil
}

// freeQueue makes room for the job's consumer in a work queue.
func (l *natsListener) freeQueue(
	ctx context.Context, queue jetstream.Stream, past natsPast, found []*jetstream.ConsumerInfo,
) error {
	if past.Until != 0 && !past.isVouchedFor() {
		// Another member may have just deleted the former consumer. Then only that one knows the past, and must come
		// first.
		select {
		case <-ctx.Done():
		case <-time.After(natsFirstPull):
		}
	}
	if err := l.takeQueueOver(ctx, queue, found); err != nil {
		return err
	}
	return l.removeFormerConsumers(ctx, queue)
}
