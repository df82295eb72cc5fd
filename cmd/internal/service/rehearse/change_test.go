package rehearse

import (
	"fmt"
	"maps"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// A changed rehearsal has the change and everything else; the original is not modified.
func TestChanges(t *testing.T) {
	day := func() Rehearsal {
		return hours(1, 4, 1, shellJob("a", "0 1 * * * *", time.Minute), shellJob("b", "0 2 * * * *", time.Hour))
	}
	r := day()
	describe := func(r Rehearsal) (text string) {
		for _, j := range r.Jobs {
			text += fmt.Sprintf("%s at %s for %v, ", j.Name, strings.Fields(j.Schedule)[1], j.Takes)
		}
		return text + fmt.Sprint(len(r.Members), " members")
	}
	fewer, err := r.Without("m2")
	if err != nil {
		t.Fatal(err)
	}
	needs := job.Job{Name: "c", Schedule: "0 4 * * * *", Needs: []job.Need{{Job: "d"}}}
	for want, got := range map[string]Rehearsal{
		"a at 1 for 1m0s, b at 3 for 1h0m0s, 4 members": r.Put(
			shellJob("b", "0 3 * * * *", 0).Job,
		),
		"a at 1 for 1m0s, b at 2 for 1h0m0s, c at 3 for 0s, 4 members": r.Put(
			shellJob("c", "0 3 * * * *", 0).Job,
		),
		"a at 3 for 1m0s, b at 2 for 1h0m0s, d at 5 for 0s, c at 4 for 0s, 4 members": r.PutAll([]job.Job{
			needs,
			shellJob("a", "0 3 * * * *", 0).Job,
			shellJob("d", "0 5 * * * *", 0).Job,
		}),
		"a at 1 for 1m0s, b at 2 for 1h0m0s, 3 members": fewer,
	} {
		if describe(got) != want {
			t.Errorf("%s; want %s", describe(got), want)
		}
	}
	if !reflect.DeepEqual(r, day()) {
		t.Errorf("the first day is another now: %+v", r)
	}
	for member, want := range map[string]string{
		"n2": `there is no member "n2": did you mean m2?`, "database": `there is no member "database"`,
	} {
		if _, err := r.Without(member); err == nil || err.Error() != want || check.CodeOf(err) != check.Invalid {
			t.Errorf("without %s: %v, want %s", member, err, want)
		}
	}
	if _, err := hours(1, 1, 1).Without("m1"); err == nil ||
		err.Error() != "m1 is the last server: at least one must remain" {
		t.Errorf("without the last server: %v", err)
	}
}

// A rehearsal has the members and jobs of its cluster.
func TestRehearsalOfCluster(t *testing.T) {
	known := api.Member{
		Name:      "m1",
		Status:    api.MemberAlive,
		Tags:      map[string]string{"disk": "fast"},
		Slots:     3,
		Server:    true,
		Executors: []string{"shell"},
	}
	left := known
	draining := known
	away := known
	left.Status = api.MemberLeft
	draining.Draining = true
	away.Name = "m2"
	want := Member{Name: "m1", Tags: known.Tags, Slots: 3, Server: true, Executors: known.Executors}
	got := MembersOf([]api.Member{known, left, draining, away})
	if len(got) != 2 || !reflect.DeepEqual(got[0], want) || got[1].Name != "m2" {
		t.Errorf("%+v, want %+v and m2", got, want)
	}
	succeeded, failed := &orrerypb.Spans{First: 1}, &orrerypb.Spans{First: 2}
	j := JobOf(&orrerypb.JobView{
		Record: &orrerypb.JobRecord{Job: &orrerypb.Job{Name: "a"}, CreatedNs: noon.UnixNano()},
		State:  &orrerypb.JobState{Succeeded: succeeded, Failed: failed, Disabled: true},
	})
	if j.Name != "a" || !j.Created.Equal(noon) || j.Succeeded != succeeded || j.Failed != failed || !j.Disabled {
		t.Errorf("%+v", j)
	}
}

// Attempts take as long as recent ones, and fail as often.
func TestRunsFollowRecentDurations(t *testing.T) {
	lately := func(from time.Duration) *orrerypb.Spans { // a hundred of that long, to 15 %
		return &orrerypb.Spans{
			First:  map[time.Duration]uint32{2 * time.Minute: 63, 4 * time.Minute: 67}[from],
			Counts: []byte{100},
		}
	}
	retry := func(j *job.Job) { j.Retry = job.Retry{Max: 1} }
	for name, c := range map[string]struct {
		job      Job
		attempts int
		minutes  float64 // of all
	}{
		"assumed": {shellJob("a", "0 */10 * * * *", time.Minute, retry), 6, 6},
		"all succeeded": {
			Job{Job: shellJob("a", "0 */10 * * * *", 0, retry).Job, Succeeded: lately(2 * time.Minute)}, 6, 12,
		},
		"all failed": {
			Job{Job: shellJob("a", "0 */10 * * * *", 0, retry).Job, Failed: lately(4 * time.Minute)}, 12, 48,
		},
		"a timeout is shorter": {
			shellJob("a", "0 */10 * * * *", 2*time.Minute, retry, func(j *job.Job) { j.Timeout = time.Minute }), 12, 12,
		},
		"a timeout is longer": {
			shellJob("a", "0 */10 * * * *", time.Minute, retry, func(j *job.Job) { j.Timeout = 2 * time.Minute }), 6, 6,
		},
		"more than assumed": {
			Job{Job: shellJob("a", "0 */10 * * * *", 0).Job, Takes: 4 * time.Minute, TakesMost: 4 * time.Minute}, 6, 24,
		},
	} {
		t.Run(name, func(t *testing.T) {
			report, _ := rehearsed(t, hours(1, 1, 1, c.job), 1)
			m := report.Members[0]
			took := m.Used * 60
			if m.Runs != c.attempts || took < c.minutes*0.85 ||
				took > c.minutes*1.15 || (report.Assumed > 0) == c.job.known() {
				t.Errorf("%d attempts took %.1f minutes, want %d and %v; %d assumed",
					m.Runs, took, c.attempts, c.minutes, report.Assumed)
			}
		})
	}
}

// Jobs move as far as needed to find a slot, also considering jobs that other members could run.
func TestWhichJobsMove(t *testing.T) {
	const at = "0 13 * * *"
	movable := func(name string, takes time.Duration, more ...func(*job.Job)) Job {
		j := shellJob(name, at, takes, more...)
		j.Later = time.Hour
		return j
	}
	onM1 := func(j *job.Job) { j.Tags = map[string]string{"disk": "fast"} }
	call := func(j *job.Job) { j.Executor = option.ExecutorHTTP }
	for name, c := range map[string]struct {
		slots int
		jobs  []Job
		want  map[string]string
	}{
		"slots are free": {1, []Job{movable("a", 10*time.Minute), movable("b", 10*time.Minute)}, nil},
		"one too many": {
			1,
			[]Job{shellJob("a", at, 10*time.Minute), shellJob("b", at, 20*time.Minute), movable("c", time.Minute)},
			map[string]string{"c": "10 13 * * *"},
		},
		"beside jobs of one": {
			1,
			[]Job{shellJob("a", at, 30*time.Minute, onM1), shellJob("b", at, 10*time.Minute), movable("c", time.Minute)},
			map[string]string{"c": "10 13 * * *"},
		},
		"on one": {
			1,
			[]Job{shellJob("a", at, 30*time.Minute, onM1), movable("c", time.Minute, onM1)},
			map[string]string{"c": "30 13 * * *"},
		},
		"calls need little of a slot": {
			1,
			[]Job{
				shellJob("a", at, 30*time.Minute, onM1),
				shellJob("b", at, 10*time.Minute, call),
				movable("c", time.Minute, call),
			},
			nil,
		},
		"there is no limit": {
			0, []Job{shellJob("a", at, 30*time.Minute), shellJob("b", at, 30*time.Minute), movable("c", time.Minute)}, nil,
		},
		"a disabled job": {
			1,
			[]Job{
				shellJob("a", at, 30*time.Minute, onM1, func(j *job.Job) { j.Disabled = true }),
				movable("c", time.Minute, onM1),
			},
			nil,
		},
		"the larger first": {
			1,
			[]Job{movable("a", time.Minute, onM1), movable("b", 10*time.Minute, onM1)},
			map[string]string{"b": "1 13 * * *"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := hours(4, 2, c.slots, c.jobs...)
			r.Members[0].Tags = map[string]string{"disk": "fast"}
			got, err := r.Suggest()
			if err != nil || !maps.Equal(got, c.want) {
				t.Errorf("%v, %v, want %v", got, err, c.want)
			}
		})
	}
	r := hours(4, 1, 1, shellJob("a", "never", time.Minute))
	if _, err := r.Suggest(); check.CodeOf(err) != check.Invalid {
		t.Errorf("error %v for a bad schedule", err)
	}
	r.Members = nil
	if _, err := r.Suggest(); check.CodeOf(err) != check.Invalid {
		t.Errorf("error %v without members", err)
	}
}
