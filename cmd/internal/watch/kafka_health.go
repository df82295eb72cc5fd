//go:build !wasip1

package watch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// kafkaStallsAfter is how long a group may rebalance, or a partition elect its leader, before that is reported.
const kafkaStallsAfter = time.Minute

// kafkaHealth finds out why a subscription gets no records. The library would wait in silence for a topic, a broker, or
// its partitions.
type kafkaHealth struct {
	*subscription
	topic    string
	checked  time.Time // last
	troubled time.Time // since when each check has found a problem; zero: the last found none
}

// check returns an error if the topic cannot be found. Other problems may pass, and are reported if they last.
func (h *kafkaHealth) check(ctx context.Context, client *kgo.Client) error {
	ctx, cancel := context.WithTimeout(ctx, brokerTimeout)
	defer cancel()
	defer func() { h.checked = time.Now() }()
	answer, err := (&kmsg.MetadataRequest{
		Topics: []kmsg.MetadataRequestTopic{{Topic: &h.topic}},
	}).RequestWith(ctx, client)
	if err != nil || len(answer.Topics) == 0 {
		return err
	}
	if err := kerr.ErrorForCode(answer.Topics[0].ErrorCode); err != nil {
		return err
	}
	problem := h.checkGroup(ctx, client)
	if problem == nil {
		problem = h.checkLeaders(ctx, client, answer.Topics[0].Partitions)
	}
	if problem == nil {
		h.troubled = time.Time{}
	} else if h.troubled.IsZero() {
		h.troubled = time.Now()
	}
	if problem == nil || time.Since(h.troubled) >= cmp.Or(h.stallsAfter, kafkaStallsAfter) {
		h.report(problem)
	}
	return nil
}

// checkGroup returns an error unless this listener is in its group, and that has shared out the partitions. One
// listener may well have none of them.
func (h *kafkaHealth) checkGroup(ctx context.Context, client *kgo.Client) error {
	group := h.group(h.topic)
	answer, err := (&kmsg.DescribeGroupsRequest{Groups: []string{group}}).RequestWith(ctx, client)
	if err == nil && len(answer.Groups) > 0 {
		g := answer.Groups[0]
		self, _ := client.GroupMetadata()
		joined := slices.ContainsFunc(g.Members, func(m kmsg.DescribeGroupsResponseGroupMember) bool {
			return m.MemberID == self
		})
		switch err = kerr.ErrorForCode(g.ErrorCode); {
		case err != nil:
		case !joined:
			err = errors.New("it has not let this listener join")
		case g.State != "Stable":
			err = errors.New("it keeps rebalancing")
		}
	}
	if err != nil {
		return fmt.Errorf("no partitions from the group %s: %w", group, err)
	}
	return nil
}

// checkLeaders returns an error unless the leader of each partition answers. It has an address of its own, which the
// broker advertises.
func (h *kafkaHealth) checkLeaders(
	ctx context.Context, client *kgo.Client, partitions []kmsg.MetadataResponseTopicPartition,
) error {
	answered := map[int32]bool{}
	for _, p := range partitions {
		if p.Leader < 0 {
			return fmt.Errorf("partition %d has no leader", p.Partition)
		}
		if !answered[p.Leader] {
			if _, err := client.Broker(int(p.Leader)).Request(ctx, kmsg.NewPtrApiVersionsRequest()); err != nil {
				return fmt.Errorf("no connection to the leader of partition %d: %w", p.Partition, err)
			}
		}
		answered[p.Leader] = true
	}
	return nil
}
