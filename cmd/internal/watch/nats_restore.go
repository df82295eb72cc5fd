//go:build !wasip1

package watch

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/orrery-scheduler/orrery/internal/clusterid"
)

// After a restore, the positions of the former clusters' consumers tell which messages have run. The first member to
// look writes them into the metadata of the job's own consumer, so that all members agree, and go on agreeing when
// those consumers are gone. Servers before 2.10 keep no metadata: there each subscription looks for itself.

// The keys of a consumer's metadata. Other clusters and later releases read them.
const (
	natsClusterKey = "orrery.cluster" // the id of the cluster that it belongs to
	natsJobKey     = "orrery.job"     // the uid of its job
	natsAliveKey   = "orrery.alive"   // in a work queue: when a member last listened, by the server's clock
	natsPastKey    = "orrery.past"    // a natsPast, in JSON
)

// natsPositionsKept keeps a natsPast far below the server's limit for metadata, 128 KiB.
const natsPositionsKept = 64

// natsPast is what a stream knew of a job's messages after a restore. The zero value knows nothing.
type natsPast struct {
	Until     int64                   `json:"until"`     // the restore, in Unix nanoseconds; later messages have no past
	Positions map[string]natsPosition `json:"positions"` // by consumer
}

// natsPosition is how far a consumer had come, in sequence numbers of its stream.
type natsPosition struct {
	Subject string `json:"subject"`
	Since   int64  `json:"since,omitempty"` // it never saw earlier messages; in Unix nanoseconds
	Booked  uint64 `json:"booked,omitempty"`
	Given   uint64 `json:"given,omitempty"`

	// Vouches is set for a consumer of the cluster that wrote the snapshot, if all other consumers are known too.
	Vouches bool `json:"vouches,omitempty"`
}

// judge reports whether a former cluster has booked a message, and whether it is certain that none has got it.
func (p natsPast) judge(subject string, sequence uint64, stored time.Time) (booked, isNew bool) {
	if stored.UnixNano() > p.Until {
		return false, false
	}
	vouched, given := false, false
	for _, at := range p.Positions {
		if !natsTrigger(at.Subject).Selects(subject) {
			continue
		}
		if sequence <= at.Booked && stored.UnixNano() >= at.Since {
			return true, false
		}
		vouched = vouched || at.Vouches
		given = given || sequence <= at.Given
	}
	return false, vouched && !given
}

func (p natsPast) isVouchedFor() bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(p.Positions)), func(at natsPosition) bool { return at.Vouches })
}

// pastOf returns what a consumer has recorded.
func pastOf(c *jetstream.ConsumerInfo) (p natsPast) {
	if json.Unmarshal([]byte(c.Config.Metadata[natsPastKey]), &p) != nil {
		return natsPast{}
	}
	return p
}

// metadata returns the metadata of one of the job's consumers: what it has, its owner, and a past unless that is zero.
func (l *natsListener) metadata(has map[string]string, past natsPast) map[string]string {
	all := map[string]string{}
	maps.Copy(all, has)
	all[natsClusterKey] = l.Cluster()
	all[natsJobKey] = strconv.FormatUint(l.trigger.GetUid(), 10)
	if past.Until != 0 {
		encoded, _ := json.Marshal(past) // it has only numbers and strings
		all[natsPastKey] = string(encoded)
	}
	return all
}

// lookBack returns what a stream's consumers say of the time before the restore, and those that may have been this
// job's. Without the permission to see them it knows less, or nothing. Other errors may pass, and are returned.
func (l *natsListener) lookBack(
	ctx context.Context, stream jetstream.Stream,
) (natsPast, []*jetstream.ConsumerInfo, error) {
	if l.trigger.GetTakenOverNs() == 0 {
		return natsPast{}, nil, nil
	}
	found, err := l.namesakes(ctx, stream)
	complete := err == nil
	if l.isForbidden(err) {
		found, err = l.formerConsumers(ctx, stream)
	}
	if err != nil && !l.isForbidden(err) {
		return natsPast{}, nil, err
	}
	past := natsPast{Until: l.trigger.GetTakenOverNs(), Positions: map[string]natsPosition{}}
	for _, c := range found { // those that they have recorded may be gone
		recorded := pastOf(c)
		for name, at := range recorded.Positions {
			at.Vouches = at.Vouches && recorded.Until == past.Until && l.isOwn(c)
			if !l.isOwn(c) && !l.ranThisJob(c) {
				at.Booked = 0
			}
			if known, has := past.Positions[name]; !has || at.Given > known.Given || at.Vouches {
				past.Positions[name] = at
			}
		}
	}
	for _, c := range found {
		if !l.isOwn(c) {
			past.Positions[c.Name] = l.positionOf(c, isWorkQueue(stream))
		}
	}
	complete = complete && len(past.Positions) <= natsPositionsKept
	for i, name := range slices.Sorted(maps.Keys(past.Positions)) {
		at := past.Positions[name]
		at.Vouches = at.Vouches && complete
		past.Positions[name] = at
		if i >= natsPositionsKept {
			delete(past.Positions, name)
		}
	}
	return past, found, nil
}

// positionOf returns how far another consumer has come. One that is not known to be this job's only raises doubt: it
// may be of a copy of the cluster, or of a rebuild that was lost too.
func (l *natsListener) positionOf(c *jetstream.ConsumerInfo, workQueue bool) natsPosition {
	at := natsPosition{Subject: c.Config.FilterSubject, Given: c.Delivered.Stream}
	if c.Config.OptStartTime != nil {
		at.Since = c.Config.OptStartTime.UnixNano()
	}
	if l.ranThisJob(c) && !workQueue { // which keeps nothing that was booked
		at.Booked = c.AckFloor.Stream
	}
	at.Vouches = c.Name == l.groupIn(l.writer(), c.Config.FilterSubject)
	return at
}

// writer returns the id of the cluster that wrote the latest snapshot, or "".
func (l *natsListener) writer() string {
	clusters := l.trigger.GetFormerClusters()
	if len(clusters) == 0 {
		return ""
	}
	return clusters[len(clusters)-1]
}

func (l *natsListener) isOwn(c *jetstream.ConsumerInfo) bool {
	return c.Name == l.group(c.Config.FilterSubject)
}

// ranThisJob reports whether a consumer is a former cluster's, for this job or for one that has replaced it there.
func (l *natsListener) ranThisJob(c *jetstream.ConsumerInfo) bool {
	uid, _ := strconv.ParseUint(c.Config.Metadata[natsJobKey], 10, 64)
	named := slices.ContainsFunc(l.trigger.GetFormerClusters(), func(cluster string) bool {
		return c.Name == l.groupIn(cluster, c.Config.FilterSubject)
	})
	return named || (l.isOfFormerCluster(c) && uid >= l.trigger.GetUid())
}

// isOfFormerCluster goes by a consumer's metadata.
func (l *natsListener) isOfFormerCluster(c *jetstream.ConsumerInfo) bool {
	return slices.ContainsFunc(l.trigger.GetFormerClusters(), func(cluster string) bool {
		return clusterid.SameCluster(cluster, c.Config.Metadata[natsClusterKey])
	})
}

var isGroupIdentity = regexp.MustCompile(`^[0-9a-f]{8}$`).MatchString

// isNamesake reports whether any cluster has made a consumer for a job with this name.
func (l *natsListener) isNamesake(c *jetstream.ConsumerInfo) bool {
	identity, sameName := strings.CutPrefix(c.Name, l.groupPrefix())
	return sameName && isGroupIdentity(identity)
}

// namesakes returns the consumers of a stream for which isNamesake holds.
func (l *natsListener) namesakes(
	ctx context.Context, stream jetstream.Stream,
) (all []*jetstream.ConsumerInfo, err error) {
	list := stream.ListConsumers(ctx)
	for c := range list.Info() {
		if l.isNamesake(c) {
			all = append(all, c)
		}
	}
	return all, list.Err()
}

// formerConsumers returns the former clusters' consumers for today's subject, up to the first error.
func (l *natsListener) formerConsumers(
	ctx context.Context, stream jetstream.Stream,
) (all []*jetstream.ConsumerInfo, err error) {
	for _, cluster := range slices.Backward(l.trigger.GetFormerClusters()) {
		c, err := stream.Consumer(ctx, l.groupIn(cluster, l.subject))
		if err == nil {
			all = append(all, c.CachedInfo())
		} else if !errors.Is(err, jetstream.ErrConsumerNotFound) {
			return all, err
		}
	}
	return all, nil
}

// isForbidden reports whether a request has failed for lack of a permission. The server does not answer such a request,
// and complains to the connection instead.
func (l *natsListener) isForbidden(err error) bool {
	return errors.Is(err, context.DeadlineExceeded) && errors.Is(l.js.Conn().LastError(), nats.ErrPermissionViolation)
}

// resumeAt returns the time before which the cluster that wrote the snapshot has left nothing to do; zero: unknown.
// It only saves reading: the past decides about each later message.
func (l *natsListener) resumeAt(
	ctx context.Context, stream jetstream.Stream, found []*jetstream.ConsumerInfo,
) time.Time {
	i := slices.IndexFunc(found, func(c *jetstream.ConsumerInfo) bool { return c.Name == l.groupIn(l.writer(), l.subject) })
	if i < 0 {
		return time.Time{}
	}
	return slices.MinFunc([]time.Time{stoppedAt(ctx, stream, found[i]), time.Unix(0, l.trigger.GetTakenOverNs())}, time.Time.Compare)
}

// withPast returns a consumer that exists, and its past. It looks back again if there has been a restore since.
func (l *natsListener) withPast(
	ctx context.Context, stream jetstream.Stream, consumer jetstream.Consumer,
) (jetstream.Consumer, natsPast, error) {
	config, past := consumer.CachedInfo().Config, pastOf(consumer.CachedInfo())
	if past.Until >= l.trigger.GetTakenOverNs() {
		return consumer, past, nil
	}
	past, _, err := l.lookBack(ctx, stream)
	if err != nil {
		return nil, past, err
	}
	config.Metadata = l.metadata(config.Metadata, past)
	if updated, err := stream.UpdateConsumer(ctx, config); err == nil { // otherwise the next subscription looks again
		consumer = updated
	}
	return consumer, past, nil
}
