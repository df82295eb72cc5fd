package sim

import (
	"testing"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// The first change of a new cluster's state is the raise of its version.
func TestANewClusterBeginsAtTheNewestVersion(t *testing.T) {
	for name, test := range map[string]struct {
		lines string
		want  uint32
	}{
		"one server":       {"members 1 server", store.Version},
		"three servers":    {"members 3 servers", store.Version},
		"an older release": {"members 3 servers\nat 15s upgrade all", store.FormerVersions[0]},
	} {
		t.Run(name, func(t *testing.T) {
			var first *orrerypb.Event
			r := run(t, load(t, test.lines+"\nlasts 20s\njob a every 1s"), 1, Options{Watch: func(r Record) {
				if e, ok := r.Data.(*orrerypb.Event); ok && first == nil {
					first = e
				}
			}})
			if first.GetKind() != store.EventVersionRaised || first.GetVersion() != uint64(test.want) {
				t.Errorf("the first event is %v, want the raise to version %d", first, test.want)
			}
			if !r.Kept || len(r.History.Processes) == 0 {
				t.Errorf("kept: %v, %d processes", r.Kept, len(r.History.Processes))
			}
		})
	}
}
