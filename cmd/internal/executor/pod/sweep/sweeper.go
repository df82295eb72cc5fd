package sweep

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"sync/atomic"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/pod"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/kube"
	"github.com/orrery-scheduler/orrery/internal/clusterid"
	"github.com/orrery-scheduler/orrery/internal/execution"
)

// The pause between sweeps grows with the list, so that a member reads about 20 pods a second.
const (
	minPause    = 5 * time.Second // short beside lost_after, since a lost pod runs until the next sweep
	pausePerPod = 50 * time.Millisecond
	maxPause    = time.Minute
)

// warnAfter is how many sweeps in a row must meet a problem before it is reported: more than an election lasts.
const warnAfter = 3

// Sweeper sweeps a namespace for one member.
type Sweeper struct {
	Pods    pod.Namespace
	Member  string
	Cluster func() string                                      // its current id; "": not known yet
	Holds   func(execution.Fence) bool                         // whether a supervisor of the member has an attempt
	Ask     func(context.Context, Question) ([]Verdict, error) // asks the leader, within a time limit
	Log     *slog.Logger

	Open       pod.Opener // to mask the output of a pod that it reports
	ResultsKey []byte     // to seal the secret results of one; nil: they are only masked

	strangers map[stranger]int // in how many sweeps in a row each had idle pods

	failedLists int // in a row
	listError   atomic.Pointer[string]
}

// ListError says why the pods cannot be listed, once that has failed several times in a row. Otherwise it returns "".
// It may be called during Run.
func (s *Sweeper) ListError() string {
	return *cmp.Or(s.listError.Load(), new(string))
}

// noteList records how a list has ended.
func (s *Sweeper) noteList(err error) {
	if err == nil {
		s.failedLists = 0
		s.listError.Store(nil)
		return
	}
	s.failedLists++
	if s.failedLists >= warnAfter {
		why := fmt.Sprintf("cannot list the pods of the namespace %s: %v", s.Pods.Name, err)
		s.listError.Store(&why)
	}
}

// stranger is a member that the leader cannot speak for: one of a copy of this cluster.
type stranger struct{ cluster, member string }

// Run sweeps until ctx ends.
func (s *Sweeper) Run(ctx context.Context) {
	failures := 0
	for {
		listed, err := s.sweep(ctx)
		failures++
		if err == nil {
			failures = 0
		}
		if failures == warnAfter && ctx.Err() == nil {
			s.Log.Warn("cannot look after abandoned pods: they stay until this works again",
				"namespace", s.Pods.Name, "error", err)
		}
		select {
		case <-time.After(min(maxPause, minPause+time.Duration(listed)*pausePerPod)):
		case <-ctx.Done():
			return
		}
	}
}

// sweep lists first: an attempt is in the state and with a supervisor before its pod exists.
func (s *Sweeper) sweep(ctx context.Context) (listed int, err error) {
	cluster := s.Cluster()
	if cluster == "" {
		return 0, nil
	}
	pods, err := s.Pods.List(ctx, pod.OfCluster(cluster))
	s.noteList(err)
	if err != nil {
		return 0, fmt.Errorf("list pods: %w", err)
	}
	for some := range slices.Chunk(s.candidates(cluster, pods), maxCases) {
		err = cmp.Or(err, s.settle(ctx, cluster, some))
	}
	return len(pods), err
}

// candidates returns the pods to ask about.
func (s *Sweeper) candidates(cluster string, pods []*pod.Pod) (found []*pod.Pod) {
	idle := map[stranger]bool{}
	for _, p := range pods {
		owner, marked := p.Owner()
		own := owner.Member == s.Member
		switch {
		case !marked, isReleased(p), own && s.Holds(owner.Fence):
		case (owner.Cluster == cluster || isFormer(owner.Cluster, cluster)) && (!own || owner.Home == s.Pods.Client.Namespace()):
			found = append(found, p)
		case p.Ended(), p.Gated():
			idle[stranger{owner.Cluster, owner.Member}] = true
		}
	}
	s.reportStrangers(idle)
	return found
}

// isFormer reports whether a pod's cluster may be the current one before a recovery of its quorum.
func isFormer(ofPod, current string) bool {
	return ofPod != current && current != clusterid.Origin(current) && clusterid.SameCluster(ofPod, current)
}

// isReleased reports whether the rest of a pod's removal is up to Kubernetes.
func isReleased(p *pod.Pod) bool { return p.Deleted() && !p.Kept() }

func (s *Sweeper) reportStrangers(idle map[stranger]bool) {
	counts := map[stranger]int{}
	for who := range idle {
		counts[who] = s.strangers[who] + 1
		if counts[who] == warnAfter {
			s.Log.Warn("pods of a copy of this cluster are left alone: "+
				"if their member is gone, use orrery pod list and orrery pod delete",
				"namespace", s.Pods.Name, "cluster", who.cluster, "member", who.member)
		}
	}
	s.strangers = counts
}

// settle asks about some pods, and does what the leader says. A pod that fails does not hold up the others.
func (s *Sweeper) settle(ctx context.Context, cluster string, pods []*pod.Pod) error {
	q := Question{Cluster: cluster}
	for _, p := range pods {
		q.Cases = append(q.Cases, s.caseOf(cluster, p))
	}
	verdicts, err := s.ask(ctx, q)
	if err != nil {
		return err
	}
	for i, p := range pods {
		err = cmp.Or(err, s.carryOut(ctx, cluster, p, verdicts[i]))
	}
	return err
}

// ask returns a verdict for each case.
func (s *Sweeper) ask(ctx context.Context, q Question) ([]Verdict, error) {
	verdicts, err := s.Ask(ctx, q)
	if err != nil {
		return nil, fmt.Errorf("ask the leader: %w", err)
	}
	if len(verdicts) != len(q.Cases) {
		return nil, fmt.Errorf("the leader has answered for %d pods: expected %d", len(verdicts), len(q.Cases))
	}
	return verdicts, nil
}

// staleAfter is the age for [Case.Stale]. It leaves a person the time to look at a pod.
const staleAfter = 24 * time.Hour

func (s *Sweeper) caseOf(cluster string, p *pod.Pod) Case {
	owner, _ := p.Owner()
	_, exited := p.Times()
	return Case{
		Member:    owner.Member,
		Execution: owner.Attempt.Execution,
		Slot:      owner.Attempt.Slot,
		N:         owner.Attempt.N,
		Fence:     owner.Fence,
		Leased:    owner.Leased,
		Gated:     p.Gated() || p.NeverRan(),
		Pending:   p.IsPending(),
		Former:    owner.Cluster != cluster,
		Stale:     (p.Gated() || p.Ended()) && time.Since(cmp.Or(exited, p.Metadata.CreationTimestamp)) >= staleAfter,
		Stopped:   p.Ended() || p.Deleted() || p.WorkIsOver(),
		Runs:      !p.Ended(),
		Elsewhere: owner.Home != s.Pods.Client.Namespace(),
		End:       s.endOf(p),
	}
}

func (s *Sweeper) carryOut(ctx context.Context, cluster string, p *pod.Pod, v Verdict) (err error) {
	if v.Action == Report {
		v, err = s.report(ctx, cluster, p)
	}
	var done string
	switch v.Action {
	case Report:
		done = "reported a pod"
	case Stop:
		err = s.Pods.Stop(ctx, p)
		done = "stopped a pod"
	case Remove:
		err = s.Pods.Remove(ctx, p.Metadata.Name)
		done = "removed an abandoned pod"
	default:
		return err
	}
	if kube.CodeOf(err) == http.StatusConflict { // it has changed, so the next sweep decides again
		return nil
	}
	if err != nil {
		return fmt.Errorf("%s the pod %s: %w", v.Action, p.Metadata.Name, err)
	}
	owner, _ := p.Owner()
	log := s.Log.With("pod", p.Metadata.Name, "job", owner.Job, "attempt", owner.Attempt.String(), "member", owner.Member)
	if code, exited := p.ExitCode(); exited {
		log = log.With("exit_code", code)
	}
	log.Info(done, "why", v.Why)
	return nil
}
