package script

import (
	"io/fs"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/scenarios"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// TestJobLikeRoundTrips converts the definitions of all jobs in scenarios back to lines, and expects the same
// definitions.
func TestJobLikeRoundTrips(t *testing.T) {
	names, err := fs.Glob(scenarios.Files, "*.scenario")
	if err != nil {
		t.Fatal(err)
	}
	jobs := 0
	for _, name := range names {
		text, err := scenarios.Files.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		s, err := scenario.Parse(name, text)
		if err != nil {
			t.Fatal(err)
		}
		cfg := job.ClusterConfig{Zone: s.Zone}.WithDefaults()
		for _, j := range s.Jobs {
			def := Definition(j.Name, j, s.Starts)
			again := Definition(j.Name, JobLike(def, cfg, s.Starts), s.Starts)
			again.Delivery, def.Delivery = again.WithDefaults(cfg).Delivery, def.WithDefaults(cfg).Delivery
			def.Notify = job.Notify{}         // a scenario has its own receivers
			delete(def.ExecutorConfig, "env") // its secrets
			def.Params = nil
			def.Triggers = nil
			def.Approval = job.Approval{}
			if def.MemberOf == def.Each.From {
				def.MemberOf = ""
			}
			if def.Each.Name != "" {
				def.Each = job.Each{Shards: max(1, len(def.Each.List))}
			}
			if diff := cmp.Diff(def, again); diff != "" {
				t.Errorf("%s, job %s (-want +got):\n%s", name, j.Name, diff)
			}
			jobs++
		}
	}
	if jobs < 50 {
		t.Errorf("only %d jobs were compared", jobs)
	}
}
