package httpapi_test

import (
	"testing"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

func TestDroppedWritesAreReportedUntilTheyAreDealtWith(t *testing.T) {
	state, err := store.Open()
	if err != nil {
		t.Fatal(err)
	}
	raise := &orrerypb.RaiseVersion{Version: store.Version}
	for _, name := range []string{"one", "two"} {
		job := &orrerypb.Job{
			Name:           name,
			Schedule:       "@daily",
			Executor:       "shell",
			ExecutorConfig: map[string]string{"command": "say " + name},
		}
		raise.Dropped = append(raise.Dropped, &orrerypb.DroppedWrite{Job: name, AtNs: 1, Definition: job})
	}
	state.Apply(1, 1, &orrerypb.Entry{
		Term:     1,
		Commands: []*orrerypb.Command{{Body: &orrerypb.Command_RaiseVersion{RaiseVersion: raise}}},
	})
	w := newWorldOn(t, state, store.Version)

	w.a.ask("GET", "/v1/status", "").want(200, "job one is missing, because an upgrade to release f67f7f8 dropped a write: to restore it, run orrery job dropped one")
	w.a.ask("GET", "/v1/dropped-writes", "").want(200, "say two")
	w.a.ask("PUT", "/v1/jobs/one", `{"schedule":"@daily","command":"say one"}`).want(201, "")
	w.a.ask("GET", "/v1/status", "").want(200, "lost in an upgrade: 1;")
	w.a.ask("DELETE", "/v1/dropped-writes", "").want(200, "dismissed")
	w.a.ask("GET", "/v1/dropped-writes", "").want(200, "[]")
}
