package watch

import (
	"context"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
	"github.com/orrery-scheduler/orrery/internal/option"
)

func TestAListenerWithoutPartitionsSaysSo_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	cluster, m := must(kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "orders"))), newMember(t)
	t.Cleanup(cluster.Close)
	hanging, respond := context.WithCancel(t.Context())
	defer respond()
	cluster.ControlKey(int16(kmsg.JoinGroup), func(kmsg.Request) (kmsg.Response, error, bool) {
		cluster.KeepControl()
		cluster.SleepControl(func() { <-hanging.Done() })
		return nil, nil, false
	})
	m.cfg.stallsAfter = checkEvery / 2
	trigger := m.trigger(option.ExecutorKafka, map[string]string{
		"brokerAddress": cluster.ListenAddrs()[0],
		"topic":         "orders",
	})
	await := func(what string, is func(answer any) bool) {
		eventually(t, what, func() bool {
			answer := m.next()
			if ended, failed := answer.(actors.ListenEnded); failed {
				t.Fatal(ended.Err)
			}
			return is(answer)
		})
	}
	m.listen(trigger)
	await("a problem", func(answer any) bool {
		stalled, _ := answer.(actors.ListenStalled)
		return strings.HasPrefix(stalled.Err, "no partitions from the group orrery-load")
	})
	respond()
	await("its end", func(answer any) bool { return answer == actors.Listening{Ref: m.ref} })
}
