//go:build !wasip1

package watch

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/orrery-scheduler/orrery/internal/clusterid"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
)

const (
	// natsSubjectTaken is the server's code for a second consumer of a subject of a work queue.
	natsSubjectTaken = 10100

	// natsFirstPull is how long a new consumer may look idle: another member or trigger has just created it.
	natsFirstPull = time.Second

	// formerJobsTried is how many jobs back the owner of a consumer is searched. That takes under a second.
	formerJobsTried = 1_000_000

	// natsReadsAll is the description of a consumer whose job reads all streams of its subject. Those of release 1.0.0,
	// which read only one, have none, nor have those of 1.1.0.
	natsReadsAll = "Orrery reads this subject in all streams"
)

// natsStreams returns the names of the streams that have a subject: at least one.
func natsStreams(ctx context.Context, js jetstream.JetStream, subject string) (names []string, err error) {
	ctx, cancel := context.WithTimeout(ctx, brokerTimeout)
	defer cancel()
	list := js.StreamNames(ctx, jetstream.WithStreamListSubject(subject))
	for name := range list.Name() {
		names = append(names, name)
	}
	switch err := list.Err(); {
	case err != nil && !errors.Is(err, nats.ErrNoResponders):
		return nil, err
	case names == nil:
		return nil, errors.New("no JetStream stream has this subject; create one, as NATS keeps no other messages")
	}
	return names, nil
}

// isWorkQueue reports whether a stream only holds unacknowledged messages, and allows one consumer for each subject.
func isWorkQueue(stream jetstream.Stream) bool {
	return stream.CachedInfo().Config.Retention == jetstream.WorkQueuePolicy
}

// readSince returns the time before which the job's streams without a consumer were not read, and stay unread: that of
// the upgrade, if the job has a consumer that may be of release 1.0.0. Otherwise it is zero.
func (l *natsListener) readSince(ctx context.Context, streams []string) time.Time {
	subjects := []string{l.subject}
	for _, f := range l.trigger.GetFormer() {
		subjects = append(subjects, f.GetTrigger().GetOptions()["subject"])
	}
	for _, subject := range subjects {
		for _, stream := range streams {
			c, err := l.js.Consumer(ctx, stream, l.group(subject))
			if err == nil && c.CachedInfo().Config.Description == "" {
				return l.Upgraded
			}
		}
	}
	return time.Time{}
}

// markReadsAll records in the consumers that each stream has one. A member that joins later then skips nothing of
// a new stream.
func (l *natsListener) markReadsAll(ctx context.Context) {
	for stream, c := range l.unmarked {
		c.Description = natsReadsAll
		_, _ = l.js.UpdateConsumer(ctx, stream, c) // if the server refuses, the next subscription tries again
	}
	clear(l.unmarked)
}

// consumer finds or creates the job's consumer, and returns it with its past.
func (l *natsListener) consumer(
	ctx context.Context, stream jetstream.Stream, notBefore time.Time,
) (jetstream.Consumer, natsPast, error) {
	consumer, err := stream.Consumer(ctx, l.group(l.subject))
	if errors.Is(err, jetstream.ErrConsumerNotFound) {
		consumer, err = l.createConsumer(ctx, stream, notBefore)
	}
	if errors.Is(err, jetstream.ErrConsumerExists) { // another member was faster
		consumer, err = stream.Consumer(ctx, l.group(l.subject))
	}
	if err != nil {
		return nil, natsPast{}, err
	}
	return l.withPast(ctx, stream, consumer)
}

// createConsumer creates a consumer that skips what is older than notBefore, except in a work queue. The server deletes
// one that is left unused.
func (l *natsListener) createConsumer(
	ctx context.Context, stream jetstream.Stream, notBefore time.Time,
) (jetstream.Consumer, error) {
	past, found, err := l.lookBack(ctx, stream)
	if err != nil {
		return nil, err
	}
	config := jetstream.ConsumerConfig{
		Durable:           l.group(l.subject),
		FilterSubject:     l.subject,
		AckPolicy:         jetstream.AckExplicitPolicy,
		AckWait:           3 * checkEvery,
		InactiveThreshold: job.BookingKept,
		Description:       natsReadsAll,
		Metadata:          l.metadata(nil, past),
	}
	if isWorkQueue(stream) {
		config.Metadata[natsAliveKey] = stream.CachedInfo().TimeStamp.Format(time.RFC3339Nano)
		err = l.freeQueue(ctx, stream, past, found)
	} else {
		config.OptStartTime = new(latest(l.startIn(ctx, stream, notBefore), l.resumeAt(ctx, stream, found)).UTC())
		config.DeliverPolicy = jetstream.DeliverByStartTimePolicy
	}
	if err != nil {
		return nil, err
	}
	consumer, err := stream.CreateConsumer(ctx, config)
	if refusal := (*jetstream.APIError)(nil); errors.As(err, &refusal) && refusal.ErrorCode == natsSubjectTaken {
		return nil, fmt.Errorf("%s is a work queue, and another consumer has this subject; see nats consumer ls",
			stream.CachedInfo().Config.Name)
	}
	return consumer, err
}

// startIn returns where a new consumer begins: where those of the former subjects have stopped. If that is not known,
// it begins where they did, and the keys of the bookings keep messages from running again.
func (l *natsListener) startIn(ctx context.Context, stream jetstream.Stream, notBefore time.Time) time.Time {
	first := latest(start(l.trigger.GetSinceNs()), notBefore)
	for _, f := range l.trigger.GetFormer() {
		from := start(f.GetSinceNs())
		if c, err := stream.Consumer(ctx, l.group(f.GetTrigger().GetOptions()["subject"])); err == nil {
			from = latest(from, stoppedAt(ctx, stream, c.CachedInfo()))
		} else {
			from = latest(from, notBefore)
		}
		if from.Before(first) {
			first = from
		}
	}
	return first
}

// stoppedAt returns the time up to which a consumer has no more to deliver; zero: unknown.
func stoppedAt(ctx context.Context, stream jetstream.Stream, c *jetstream.ConsumerInfo) (at time.Time) {
	if c.Config.OptStartTime != nil {
		at = *c.Config.OptStartTime
	}
	if last, err := stream.GetMsg(ctx, c.AckFloor.Stream); err == nil {
		at = latest(at, last.Time)
	}
	return at
}

// removeFormerConsumers frees a work queue of the idle consumers that block the subject, if this cluster made them for
// a deleted job with the same name, for a subject that was edited, or before it recovered from a lost quorum. The queue
// keeps their messages.
func (l *natsListener) removeFormerConsumers(ctx context.Context, queue jetstream.Stream) error {
	var former []string
	list := queue.ListConsumers(ctx)
	for c := range list.Info() {
		pulled := c.NumWaiting > 0 || c.TimeStamp.Sub(c.Created) <= natsFirstPull
		if pulled || !natsTrigger(l.subject).MayOverlap(natsTrigger(c.Config.FilterSubject)) {
			continue
		}
		if l.predatesRecovery(c) || (c.NumAckPending == 0 && l.isFormer(c)) {
			former = append(former, c.Name)
		}
	}
	if err := deleteConsumers(ctx, queue, former); err != nil {
		return err
	}
	return list.Err()
}

func natsTrigger(subject string) job.Trigger {
	return job.Trigger{Kind: option.ExecutorNATS, Options: map[string]string{"subject": subject}}
}

// predatesRecovery reports whether this cluster has made a consumer for a job with this name while it had another id.
// A lost server may have died with one of its messages.
func (l *natsListener) predatesRecovery(c *jetstream.ConsumerInfo) bool {
	owner := c.Config.Metadata[natsClusterKey]
	return l.isNamesake(c) && owner != l.Cluster() && clusterid.SameCluster(owner, l.Cluster())
}

// isFormer reports whether a consumer has a name that this cluster would give it for this job, or for an earlier one
// with the same name. Nothing else tells whose it is, and jobs are numbered in the order of their creation.
func (l *natsListener) isFormer(c *jetstream.ConsumerInfo) bool {
	identity, sameName := strings.CutPrefix(c.Name, l.groupPrefix())
	if !sameName || c.Name == l.group(l.subject) {
		return false
	}
	cluster, uid := l.Cluster(), l.trigger.GetUid()
	for back := range min(uid, formerJobsTried) {
		if groupIdentity(cluster, uid-back, c.Config.FilterSubject) == identity {
			return true
		}
	}
	return false
}
