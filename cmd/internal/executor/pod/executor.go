// Package pod is the kubernetes executor: each attempt is a bare pod.
//
// A pod outlives the supervisor and its machine, and the next supervisor takes it over by its name. Any request may be
// lost, or arrive late. These rules keep a pod from running twice, and its exit code from being lost:
//
//   - It is created behind a scheduling gate. Only the supervisor that created it opens the gate, by the pod's uid, and
//     when the attempt is on disk. So a late create never runs.
//   - Only Kubernetes says that it has ended. While the API is away, the attempt runs.
//   - The patch that opens the gate adds a finalizer, which keeps the pod until its result is recorded.
//   - An attempt only goes back to the queue if its pod has provably never run: see [Pod.NeverRan].
package pod

import (
	"sync"
	"sync/atomic"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/supervisorpb"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/task"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/kube"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

var options, _ = option.OfExecutor(option.ExecutorKubernetes)

// Executor runs the pods of one supervisor. The zero value is ready for concurrent use.
type Executor struct {
	mu    sync.Mutex
	sites map[siteKey]*site // one, unless the settings have changed
}

type siteKey struct{ kubeconfig, namespace, member string }

// site is what the attempts of a member in one namespace share.
type site struct {
	Namespace
	member   string
	watcher  *watcher
	warnings warnings

	turns   chan struct{}                  // holds a value for each step of a start that is under way
	granted [len(neededRights)]atomic.Bool // those that the member was found to have
}

// maxStarting bounds the concurrent requests for starts, so that a burst leaves room for the API server's other clients.
const maxStarting = 8

func (e *Executor) site(s *supervisorpb.Settings) (*site, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	key := siteKey{s.GetKubeconfig(), s.GetKubernetesNamespace(), s.GetMember()}
	if e.sites[key] != nil {
		return e.sites[key], nil
	}
	client, err := kube.Connect(key.kubeconfig)
	if err != nil {
		return nil, err
	}
	if e.sites == nil {
		e.sites = map[siteKey]*site{}
	}
	namespace := Namespace{client, key.namespace}
	e.sites[key] = &site{
		Namespace: namespace,
		member:    key.member,
		watcher:   newWatcher(namespace, OfMember(key.member)),
		turns:     make(chan struct{}, maxStarting),
	}
	return e.sites[key], nil
}

// Plan is the [task.Planner] of new attempts.
func (e *Executor) Plan(run *orrerypb.RunAttempt, s *supervisorpb.Settings) (task.Plan, error) {
	site, err := e.site(s)
	if err != nil {
		return task.Plan{}, err
	}
	j, err := parseJob(run)
	if err != nil {
		return task.Plan{}, err
	}
	a := newAttempt(site, run)
	plan := a.plan(func() task.Exit { return a.launch(j) })
	plan.Timeout = j.timeout
	return plan, nil
}

// Resume is the [task.Planner] of attempts that an earlier supervisor has started.
func (e *Executor) Resume(run *orrerypb.RunAttempt, s *supervisorpb.Settings) (task.Plan, error) {
	site, err := e.site(s)
	if err != nil {
		return task.Plan{}, err
	}
	a := newAttempt(site, run)
	a.inherited = true
	a.mayExist = true
	return a.plan(a.takeOver), nil
}
