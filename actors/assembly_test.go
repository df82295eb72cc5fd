package actors

import (
	"slices"
	"testing"

	"github.com/orrery-scheduler/orrery/store"
)

func TestActorsOfServersAndAgents(t *testing.T) {
	state, err := store.Open()
	if err != nil {
		t.Fatal(err)
	}
	defer state.Close()
	everywhere := []string{GatewayName, ExecutorName, RosterName}
	servers := []string{ProposerName, DispatcherName, SchedulerName, ChainName, JanitorName, NotifierName, StoreName}
	for name, test := range map[string]struct {
		ports Ports
		want  []string
	}{
		"agent": {Ports{Membership: &tagSink{}}, everywhere},
		"server": {
			Ports{Server: true, Log: &sinkLog{}, State: state, Membership: &tagSink{}}, append(servers, everywhere...),
		},
	} {
		t.Run(name, func(t *testing.T) {
			var names []string
			for _, a := range test.ports.Actors() {
				names = append(names, a.Name)
				env := newFakeEnv("m1")
				env.Actor = a.New(env)
				env.Give(Start{})
				if reason := panics(func() { env.Give(t) }); reason != "actors: "+a.Name+" was sent *testing.T" {
					t.Errorf("%s took a message from nowhere: %q", a.Name, reason)
				}
			}
			if !slices.Equal(names, test.want) {
				t.Fatalf("%v", names)
			}
		})
	}
}
