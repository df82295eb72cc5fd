package store

import (
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/internal/pause"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
)

func TestASkipMovesWithItsJobToAnotherScope(t *testing.T) {
	s := shopAndData(t, "put a scope=shop")
	want := map[string]string{"skip-a": "data", "disable-a": "data", "freeze": "shop"}
	for name := range want {
		p := pause.Pause{
			Name: name, Jobs: []string{"a"}, Scope: "shop", Missed: pause.MissedSkip,
			From: epoch.Add(time.Hour), Until: epoch.Add(2 * time.Hour),
		}
		begins(t, s.send(nil, writeNamed(options{}, wire.FromPause(p), &orrerypb.WriteNamed{})), "done")
	}
	s.do(t, "put a scope=data")
	for name, scope := range want {
		if got := defs.Current(s.state.data.Catalog, defs.RefOf(wire.KindPause, name)).Named.Pause.Scope; got != scope {
			t.Errorf("the pause %s is in the scope %s, want %s", name, got, scope)
		}
	}
}
