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
	// collectAfter is how long an ended pod waits for its silent member, which has the whole output. That is enough for a restart.
	collectAfter = time.Minute

	// collectTimeout bounds the reading of one pod's logs.
	collectTimeout = 30 * time.Second
)

// endOf describes how a pod has ended, or returns nil if it has not.
func endOf(p *pod.Pod) *End {
	if !p.Ended() {
		return nil
	}
	_, exited := p.Times()
	return &End{
		Deleted:   p.Deleted(),
		Overdue:   p.IsReadable() && time.Since(cmp.Or(exited, p.Metadata.CreationTimestamp)) >= collectAfter,
		Succeeded: p.HasSucceeded(),
		InDoubt:   p.Outcome() == pod.Succeeded && !p.HasSucceeded(),
	}
}

// report sends the result of a pod to the leader. It returns the verdict on the pod if the result cannot be read.
func (s *Sweeper) report(ctx context.Context, cluster string, p *pod.Pod) (Verdict, error) {
	c := s.caseOf(cluster, p)
	done := s.collect(ctx, p)
	c.End.Unreadable = done == nil
	result, err := proto.Marshal(done)
	if err != nil {
		return Verdict{}, err
	}
	c.End.Result = result
	verdicts, err := s.ask(ctx, Question{Cluster: cluster, Cases: []Case{c}})
	if err != nil {
		return Verdict{}, fmt.Errorf("report the pod %s: %w", p.Metadata.Name, err)
	}
	return verdicts[0], nil
}

// collect returns the result of an ended pod, without the names of its attempt and member. It is nil if that cannot be read.
func (s *Sweeper) collect(ctx context.Context, p *pod.Pod) *orrerypb.AttemptDone {
	ctx, cancel := context.WithTimeout(ctx, collectTimeout)
	defer cancel()
	out, exit, ok := s.Pods.Collect(ctx, p)
	if !ok {
		return nil
	}
	result, isRefusal := supervisor.ResultOf(out, exit)
	started, exited := p.Times()
	result.Finished = cmp.Or(exited, time.Now())
	if !isRefusal {
		result.Started = started
	}
	return &orrerypb.AttemptDone{Result: wire.FromResult(result), Refused: isRefusal}
}
