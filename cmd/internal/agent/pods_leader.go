package agent

import (
	"context"
	"encoding/json"
	"net/http"
	"slices"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/pod/sweep"
	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// podsPath is where the leader answers the POST of a [sweep.Question], from a member or over a link.
const podsPath = "/abandoned-pods"

// servePods answers a request for podsPath. admission is that of a remote worker, and 0 for another member.
func (m *clusterMember) servePods(w http.ResponseWriter, r *http.Request, member string, admission uint64) {
	var q sweep.Question
	if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, sweep.MaxMessage)).Decode(&q); err != nil {
		http.Error(w, "read the question about pods: "+err.Error(), http.StatusBadRequest)
		return
	}
	verdicts, err := m.judgePods(r.Context(), member, admission, q)
	if err != nil {
		http.Error(w, err.Error(), http.StatusConflict)
		return
	}
	_ = json.NewEncoder(w).Encode(verdicts) // fails only if the other member disconnected
}

// judgePods answers one question at a time, so that no number of them can keep the state busy.
func (m *clusterMember) judgePods(
	ctx context.Context, member string, admission uint64, q sweep.Question,
) ([]sweep.Verdict, error) {
	ctx, cancel := context.WithTimeout(ctx, questionTimeout)
	defer cancel()
	select {
	case m.judging <- struct{}{}:
		defer func() { <-m.judging }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	if m.leader.get() != m.name {
		return nil, check.Errorf(check.Unavailable, "%s is not the leader", m.name)
	}
	list, err := m.ask(ctx, &orrerypb.Request{
		Body: &orrerypb.Request_ListWorkers{ListWorkers: &orrerypb.ListWorkersRequest{Consistent: true}},
	})
	if err != nil {
		return nil, err
	}
	from := sweep.Asker{Member: member, Scope: access.AllScopes, Remote: admission != 0}
	if admission != 0 {
		i := slices.IndexFunc(list.Workers, func(w *orrerypb.WorkerRecord) bool { return w.Admission == admission })
		if i < 0 {
			return nil, check.Errorf(check.Forbidden, "the worker %s was removed", member)
		}
		from.Scope = list.Workers[i].Scope
	}
	judge := sweep.Judge{
		Cluster:   m.file.get().Cluster,
		Presence:  m.presences(list.Workers),
		Execution: m.latestExecution,
		Finish:    func(done *orrerypb.AttemptDone) { m.host.Post(actors.DispatcherName, done) },
	}
	return judge.Answer(ctx, from, q)
}

// presences returns the presence of members by name. Only the records have the remote workers that were removed.
func (m *clusterMember) presences(records []*orrerypb.WorkerRecord) func(string) sweep.Presence {
	known := map[string]sweep.Presence{}
	for _, w := range records {
		if w.RemovedNs != 0 {
			known[w.Name] = sweep.Removed
		}
	}
	for _, name := range m.gossip.Removed() {
		known[name] = sweep.Removed
	}
	for _, listed := range (backend{m}).Members() {
		switch {
		case listed.Status == api.MemberLeft:
			known[listed.Name] = sweep.Removed
		case listed.Status == api.MemberAlive && slices.Contains(listed.Executors, option.ExecutorKubernetes):
			known[listed.Name] = sweep.Present
		default:
			known[listed.Name] = sweep.Silent
		}
	}
	return func(name string) sweep.Presence {
		if presence, listed := known[name]; listed {
			return presence
		}
		return sweep.Silent
	}
}

// latestExecution reads an execution linearizably. It returns nil if the state does not have it.
func (m *clusterMember) latestExecution(ctx context.Context, id execution.ID) (*orrerypb.ExecutionRecord, error) {
	get := &orrerypb.GetExecutionRequest{Consistent: true, Id: uint64(id)}
	response, err := m.ask(ctx, &orrerypb.Request{Body: &orrerypb.Request_GetExecution{GetExecution: get}})
	if check.CodeOf(err) == check.NotFound {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return response.Executions[0], nil
}
