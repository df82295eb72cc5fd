package agent

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/pod"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/pod/sweep"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/kube"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/status"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/health"
)

// questionTimeout bounds a question about pods: a hundred reads, behind those of other members.
const questionTimeout = 20 * time.Second

// startSweeper looks after abandoned pods until ctx ends, if the member has the executor.
func (m *member) startSweeper(ctx context.Context) error {
	if m.cfg.KubernetesNamespace == "" {
		return nil
	}
	client, err := kube.Connect(m.cfg.Kubeconfig)
	if err != nil {
		return err
	}
	m.onClose(func() error { client.Close(); return nil })
	sweeper := &sweep.Sweeper{
		Pods:    pod.Namespace{Client: client, Name: m.cfg.KubernetesNamespace},
		Member:  m.name,
		Cluster: func() string { return m.file.get().Cluster },
		Holds:   m.executor.Holds,
		Ask:     m.kind.askAboutPods,
		Log:     m.logger("executor"),

		Open:       m.vault.Open,
		ResultsKey: m.vault.ResultsKey(),
	}
	m.sweeper.Store(sweeper)
	m.loops.Go(func() { sweeper.Run(ctx) })
	m.loops.Go(func() { m.watchSource(ctx, health.Kubernetes, func() {}, m.kubernetesState) }) // each sweep is a probe
	return nil
}

// handBackTimeout is how long a stopping member waits for the leader to learn of the attempts that it has handed back. Otherwise it
// reports them after its restart.
const handBackTimeout = 5 * time.Second

// awaitDependent waits until no attempt needs this member. Those whose pods have to wait, as for a quota, go back to the queue.
func (m *member) awaitDependent() {
	if m.executor.Dependent() > 0 && !m.isDraining() {
		m.peers.setDrainTag(tagStopping)
	}
	var handedBack []execution.Fence
	m.await("attempts to end", m.cfg.StopTimeout, func() bool {
		handedBack = append(handedBack, m.executor.HandBack()...)
		return m.executor.Dependent() == 0
	})
	m.await("the leader to take attempts back", handBackTimeout, func() bool {
		return !slices.ContainsFunc(handedBack, m.executor.Holds)
	})
}

func (m *member) kubernetesState() health.State {
	if m.PodsError() == "" {
		return health.State{}
	}
	return health.State{Trouble: health.StartsFail}
}

var _, _ status.PodLister = backend{}, workerBackend{}

// PodsError implements [status.PodLister].
func (m *member) PodsError() string {
	sweeper := m.sweeper.Load()
	if sweeper == nil {
		return ""
	}
	return sweeper.ListError()
}

func (m *clusterMember) askAboutPods(ctx context.Context, q sweep.Question) ([]sweep.Verdict, error) {
	if err := m.rejection(); err != nil { // the pods with its name may be another machine's
		return nil, err
	}
	if m.leader.get() == m.name {
		return m.judgePods(ctx, m.name, 0, q)
	}
	return m.sendQuestion(ctx, q)
}

func (m *remoteWorker) askAboutPods(ctx context.Context, q sweep.Question) ([]sweep.Verdict, error) {
	return m.sendQuestion(ctx, q)
}

func (m *member) sendQuestion(ctx context.Context, q sweep.Question) (verdicts []sweep.Verdict, err error) {
	ctx, cancel := context.WithTimeout(ctx, questionTimeout)
	defer cancel()
	question, err := json.Marshal(q)
	if err != nil {
		return nil, err
	}
	answer, err := m.postToLeader(ctx, podsPath, bytes.NewReader(question), "the executor kubernetes")
	if err != nil {
		return nil, err
	}
	defer answer.Close()
	err = json.NewDecoder(io.LimitReader(answer, sweep.MaxMessage)).Decode(&verdicts)
	return verdicts, err
}
