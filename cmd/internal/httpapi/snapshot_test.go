package httpapi_test

import (
	"testing"

	restoring "github.com/orrery-scheduler/orrery/internal/restore"
	"github.com/orrery-scheduler/orrery/store"
)

func TestARestoreKnowsItsCaller(t *testing.T) {
	w := newWorld(t)
	for _, test := range []struct {
		agent, query string
		want         restoring.Access
	}{
		{"orrery", "", restoring.AccessByID},
		{"orrery", "?access=snapshot", restoring.AccessOfSnapshot},
		{"orrery/1.1.0", "", restoring.AccessByID},
		{"curl/8", "", restoring.AccessByID},
	} {
		w.b.ask("POST", "/v1/snapshot:plan"+test.query, "state", "User-Agent: "+test.agent).want(200, "")
		if got := w.a.planned.Load(); got.Access != test.want || got.Caller.GetWay() != store.WayAnonymous {
			t.Errorf("%s%s: the leader gets %+v", test.agent, test.query, got)
		}
	}
}
