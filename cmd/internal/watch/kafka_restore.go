//go:build !wasip1

package watch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// kafkaOffsets are positions in a topic, by partition.
type kafkaOffsets map[int32]int64

// kafkaHeir moves a job's group to where the groups of the former clusters have stopped, which it only reads. The
// position is committed before the member joins, so it holds for all members and after restarts.
type kafkaHeir struct {
	*subscription
	client *kgo.Client // in no group
	topic  kmsg.MetadataResponseTopic
}

// inheritOffsets does nothing unless the trigger is older than the restore of another cluster's snapshot. What the
// user is not permitted to see is not skipped. Other errors may pass, and are returned.
func inheritOffsets(ctx context.Context, s *subscription, topic string, connection []kgo.Opt) error {
	if s.trigger.GetSinceNs() > s.trigger.GetTakenOverNs() || len(s.trigger.GetFormerClusters()) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, 3*brokerTimeout)
	defer cancel()
	client, err := kgo.NewClient(append(slices.Clip(connection), kgo.WithContext(ctx))...)
	if err != nil {
		return err
	}
	defer client.Close()
	answer, err := (&kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: &topic}}}).RequestWith(ctx, client)
	if err != nil || len(answer.Topics) == 0 {
		return err
	}
	if err := kerr.ErrorForCode(answer.Topics[0].ErrorCode); err != nil {
		return err
	}
	h := kafkaHeir{s, client, answer.Topics[0]}
	h.topic.Topic = &topic
	if err := h.inherit(ctx); err != nil {
		return fmt.Errorf("cannot continue where the cluster that wrote the snapshot has stopped: %w", err)
	}
	return nil
}

func (h kafkaHeir) inherit(ctx context.Context) error {
	own, err := h.committed(ctx, h.group(*h.topic.Topic))
	if err != nil {
		return err
	}
	ahead := kafkaOffsets{}
	for _, cluster := range h.trigger.GetFormerClusters() {
		former, err := h.bookedBy(ctx, h.groupIn(cluster, *h.topic.Topic), len(own) == 0)
		if err != nil && !errors.Is(err, kerr.GroupAuthorizationFailed) {
			return err
		}
		for partition, offset := range former {
			if offset > max(own[partition], ahead[partition]) {
				ahead[partition] = offset
			}
		}
	}
	if len(ahead) == 0 {
		return nil
	}
	return h.commit(ctx, ahead)
}

// bookedBy returns how far a former group had come by the restore. If it may have gone on since, only the times of the
// records tell. Those are the producers', so they are not asked at the first look at a group without members.
func (h kafkaHeir) bookedBy(ctx context.Context, group string, firstLook bool) (kafkaOffsets, error) {
	offsets, err := h.committed(ctx, group)
	if err != nil || len(offsets) == 0 {
		return nil, err
	}
	if firstLook && h.isEmpty(ctx, group) {
		return offsets, nil
	}
	later, err := h.firstAfter(ctx, time.Unix(0, h.trigger.GetTakenOverNs()))
	if err != nil {
		return nil, err
	}
	for partition, offset := range later {
		offsets[partition] = min(offsets[partition], offset)
	}
	return offsets, nil
}

// committed returns the offsets of a group, for the partitions in which it has one.
func (h kafkaHeir) committed(ctx context.Context, group string) (kafkaOffsets, error) {
	topic := kmsg.OffsetFetchRequestTopic{Topic: *h.topic.Topic}
	for _, p := range h.topic.Partitions {
		topic.Partitions = append(topic.Partitions, p.Partition)
	}
	request := kmsg.NewPtrOffsetFetchRequest()
	request.Group = group
	request.Topics = append(request.Topics, topic)
	answer, err := request.RequestWith(ctx, h.client)
	if err != nil {
		return nil, err
	}
	offsets, code := kafkaOffsets{}, answer.ErrorCode
	for _, t := range answer.Topics {
		for _, p := range t.Partitions {
			code = cmp.Or(code, p.ErrorCode)
			if p.Offset >= 0 {
				offsets[p.Partition] = p.Offset
			}
		}
	}
	if code != 0 && code != kerr.GroupIDNotFound.Code {
		return nil, kerr.ErrorForCode(code)
	}
	return offsets, nil
}

// isEmpty reports whether a group is known to have no members.
func (h kafkaHeir) isEmpty(ctx context.Context, group string) bool {
	answer, err := (&kmsg.DescribeGroupsRequest{Groups: []string{group}}).RequestWith(ctx, h.client)
	return err == nil && len(answer.Groups) > 0 && answer.Groups[0].ErrorCode == 0 && len(answer.Groups[0].Members) == 0
}

// firstAfter returns the first records with a later time, for the partitions that have one.
func (h kafkaHeir) firstAfter(ctx context.Context, at time.Time) (kafkaOffsets, error) {
	topic := kmsg.ListOffsetsRequestTopic{Topic: *h.topic.Topic}
	for _, p := range h.topic.Partitions {
		partition := kmsg.NewListOffsetsRequestTopicPartition()
		partition.Partition = p.Partition
		partition.Timestamp = at.UnixMilli() + 1
		topic.Partitions = append(topic.Partitions, partition)
	}
	request := kmsg.NewPtrListOffsetsRequest()
	request.Topics = append(request.Topics, topic)
	answer, err := request.RequestWith(ctx, h.client)
	if err != nil {
		return nil, err
	}
	offsets := kafkaOffsets{}
	for _, t := range answer.Topics {
		for _, p := range t.Partitions {
			if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
				return nil, err
			}
			if p.Offset >= 0 {
				offsets[p.Partition] = p.Offset
			}
		}
	}
	return offsets, nil
}

// commit sets offsets of the job's group. The broker refuses that once the group has a member, which has done it
// already.
func (h kafkaHeir) commit(ctx context.Context, offsets kafkaOffsets) error {
	topic := kmsg.OffsetCommitRequestTopic{Topic: *h.topic.Topic, TopicID: h.topic.TopicID}
	for _, number := range slices.Sorted(maps.Keys(offsets)) {
		partition := kmsg.NewOffsetCommitRequestTopicPartition()
		partition.Partition = number
		partition.Offset = offsets[number]
		topic.Partitions = append(topic.Partitions, partition)
	}
	request := kmsg.NewPtrOffsetCommitRequest()
	request.Group = h.group(*h.topic.Topic)
	request.Topics = append(request.Topics, topic)
	answer, err := request.RequestWith(ctx, h.client)
	if err != nil {
		return err
	}
	hasMembers := []int16{kerr.UnknownMemberID.Code, kerr.IllegalGeneration.Code, kerr.RebalanceInProgress.Code}
	for _, t := range answer.Topics {
		for _, p := range t.Partitions {
			if p.ErrorCode != 0 && !slices.Contains(hasMembers, p.ErrorCode) {
				return kerr.ErrorForCode(p.ErrorCode)
			}
		}
	}
	return nil
}
