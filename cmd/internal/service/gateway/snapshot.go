package gateway

import (
	"context"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// OfState returns a client that reads a state outside any cluster, such as that of a snapshot. It sees everything,
// knows no members, and must not write.
func OfState(ctx context.Context, state *store.State) *Client {
	return New(offline{state}, Options{}).AsMember(ctx)
}

// offline is a member that has nothing but a state.
type offline struct{ state *store.State }

func (offline) Self() Self            { return Self{} }
func (offline) Members() []api.Member { return nil }
func (offline) Leader() string        { return "" }
func (offline) Standing() Standing    { return Standing{CaughtUp: true} }

// Ask adds the run times to jobs that ran before the state recorded those. That takes a pass over their history, which
// a server cannot afford.
func (o offline) Ask(_ context.Context, r *orrerypb.Request) (*orrerypb.Response, error) {
	response := o.state.Answer(r)
	for _, v := range response.GetJobs() {
		v.State.Succeeded, v.State.Failed = o.state.Spans(v.GetState())
	}
	return response, nil
}
