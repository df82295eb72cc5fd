package sweep

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/pod"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/supervisor"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

const (
	// collectAfter is how long an ended pod waits for its silent member, which may only be restarting. It is shorter than the
	// usual lost_after, so that a pod which has ended is not declared lost.
	collectAfter = 10 * time.Second

	// collectTimeout bounds the reading of one pod's logs.
	collectTimeout = 30 * time.Second
)

// endOf describes how a pod has ended, or returns nil if it has not.
func (s *Sweeper) endOf(p *pod.Pod) *End {
	if !p.Ended() {
		return nil
	}
	_, exited := p.Times()
	return &End{
		Deleted:   p.Deleted(),
		Overdue:   p.IsReadable(s.Open) && time.Since(cmp.Or(exited, p.Metadata.CreationTimestamp)) >= collectAfter,
		Succeeded: p.HasSucceeded(),
		InDoubt:   p.Outcome() == pod.Succeeded && !p.HasSucceeded(),
	}
}

// report sends the result of a pod to the leader. It returns the verdict on the pod if the result cannot be read.
func (s *Sweeper) report(ctx context.Context, cluster string, p *pod.Pod) (Verdict, error) {
	c := s.caseOf(cluster, p)
	result, err := s.collect(ctx, p)
	if err != nil {
		return Verdict{}, fmt.Errorf("read the pod %s: %w", p.Metadata.Name, err)
	}
	c.End.Result = result
	c.End.Unreadable = result == nil
	verdicts, err := s.ask(ctx, Question{Cluster: cluster, Cases: []Case{c}})
	if err != nil {
		return Verdict{}, fmt.Errorf("report the pod %s: %w", p.Metadata.Name, err)
	}
	return verdicts[0], nil
}

// collect returns [End.Result], without the names of the attempt and its member. It is nil if this member cannot mask it.
func (s *Sweeper) collect(ctx context.Context, p *pod.Pod) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, collectTimeout)
	defer cancel()
	remains, ok := s.Pods.Collect(ctx, p, s.Open)
	if !ok {
		return nil, nil
	}
	result, isRefusal, err := supervisor.ResultOf(remains, s.ResultsKey)
	if err != nil {
		return nil, err
	}
	started, exited := p.Times()
	result.Finished = cmp.Or(exited, time.Now())
	if !isRefusal {
		result.Started = started
	}
	return proto.Marshal(&orrerypb.AttemptDone{Result: wire.FromResult(result), Refused: isRefusal})
}
