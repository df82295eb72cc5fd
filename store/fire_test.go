package store

import (
	"slices"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/internal/job"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// machines is a script with @reboot jobs.
func machines(t *testing.T, jobs ...job.Job) *script {
	s := newScript()
	t.Cleanup(func() { _ = s.state.Close() })
	for _, job := range jobs {
		job.Executor = "shell"
		s.propose(&orrerypb.Entry{
			Term: 1,
			Commands: []*orrerypb.Command{{Body: &orrerypb.Command_PutJob{PutJob: &orrerypb.PutJob{
				Job: wire.FromJob(job), Base: &orrerypb.JobBase{},
			}}}},
		})
	}
	return s
}

func TestBootRunsJobsOnceOnItsMember(t *testing.T) {
	s := machines(t,
		job.Job{Name: "a", Schedule: "@reboot"},
		job.Job{Name: "b", Schedule: "@reboot", Overlap: job.OverlapSkip},
	)
	got := s.run("boot m1 one a b")
	if !strings.Contains(got, "a 1.0.1 fence 1 on m1") || !strings.Contains(got, "b 2.0.1 fence 2 on m1") {
		t.Fatalf("the first start: %s", got)
	}
	if got := s.run("boot m1 one a b"); got != "unchanged\n" {
		t.Errorf("repeated: %s", got)
	}
	if got := s.run("boot m2 one a b"); !strings.Contains(got, "a 3.0.1 fence 3 on m2") ||
		!strings.Contains(got, "execution_created b 4") || strings.Contains(got, "attempt_assigned b") { // it waits for the first
		t.Errorf("on another machine: %s", got)
	}
	if got := s.run("boot m1 two a"); !strings.Contains(got, "a 5.0.1 fence 4 on m1") {
		t.Errorf("the next start: %s", got)
	}
}

func TestBootRequiresCurrentJobs(t *testing.T) {
	s := machines(t, job.Job{Name: "a", Schedule: "@reboot"})
	s.run("disable a")
	if got := s.run("boot m1 one a"); !strings.HasPrefix(got, "unavailable: ") {
		t.Errorf("with a job that was turned off: %s", got)
	}
	s.run("enable a")
	if got := s.run("boot m1 one a"); !strings.HasPrefix(got, "done") {
		t.Errorf("then: %s", got)
	}
}

func TestNewStarts(t *testing.T) {
	s := machines(t,
		job.Job{Name: "a", Schedule: " @reboot"},
		job.Job{Name: "b", Schedule: "@every 1h"},
		job.Job{Name: "c", Schedule: "@reboot", Disabled: true},
	)
	s.run("boot m1 one")
	s.run("boot m3 one")
	asked := map[string]string{"m1": "one", "m2": "one", "m3": "two"}
	news, jobs, noted := s.state.NewStarts(asked)
	if len(news) != 2 || !news["m2"] || !news["m3"] || len(jobs) != 1 ||
		jobs[0].Job.Name != "a" || !slices.Equal(noted, []string{"m1", "m3"}) {
		t.Errorf("news %v, jobs %v, noted %v; want m2 and m3, a, m1 and m3", news, jobs, noted)
	}
	s.run("boot m3")
	if news, jobs, noted := s.state.NewStarts(map[string]string{"m1": "one"}); len(news)+len(jobs) != 0 ||
		!slices.Equal(noted, []string{"m1"}) {
		t.Errorf("without news and with m3 gone: %v, %v, %v", news, jobs, noted)
	}
}
