package rehearse

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/internal/schedule"
)

var noon = time.Date(2026, time.March, 3, 12, 0, 0, 0, time.UTC)

// hours returns a rehearsal of that many hours from noon, on members m1, m2 and so on, of which m1 to
// m3 are servers.
func hours(n, members, slots int, jobs ...Job) Rehearsal {
	r := Rehearsal{From: noon, To: noon.Add(time.Duration(n) * time.Hour), Late: time.Minute, Jobs: jobs}
	for i := range members {
		r.Members = append(r.Members, Member{Name: fmt.Sprintf("m%d", i+1), Slots: slots, Server: i < 3})
	}
	return r
}

func shellJob(name, schedule string, takes time.Duration, more ...func(*job.Job)) Job {
	j := Job{Job: job.Job{Name: name, Schedule: schedule, Executor: option.ExecutorShell}, Takes: takes}
	for _, change := range more {
		change(&j.Job)
	}
	return j
}

// rehearsed runs a rehearsal and keeps the results of all runs.
func rehearsed(t *testing.T, r Rehearsal, seed uint64) (*Report, []RunResult) {
	t.Helper()
	var fates []RunResult
	r.Watch = func(f RunResult) { fates = append(fates, f) }
	report, err := r.Run(seed, nil)
	if err != nil {
		t.Fatal(err)
	}
	return report, fates
}

// Three jobs that take ten minutes share a slot: each waits for the ones before it.
func TestWaitingForSlotIsLate(t *testing.T) {
	r := hours(2, 1, 1,
		shellJob("a", "0 0,30 13 * * *", 10*time.Minute), shellJob("b", "0 0,30 13 * * *", 10*time.Minute),
		shellJob("c", "0 0,30 13 * * *", 10*time.Minute))
	report, fates := rehearsed(t, r, 1)
	want := map[string]time.Duration{"a": 0, "b": 10 * time.Minute, "c": 20 * time.Minute}
	for _, f := range fates {
		if waited := f.Started.Sub(f.Due); waited.Round(time.Second) != want[f.Job] {
			t.Errorf("%s waited for %v, want %v", f.Job, waited, want[f.Job])
		}
	}
	if len(fates) != 6 || report.Runs != 6 || report.Late != 4 {
		t.Errorf("%d fates, %d runs, %d late", len(fates), report.Runs, report.Late)
	}
	const sentence = "4 of 6 runs start more than 1m late. All members are full from 13:00 to 13:20 and from 13:30 to 13:50."
	if got := report.Sentence(); got != sentence {
		t.Errorf("got\n%s\nwant\n%s", got, sentence)
	}
	if m := report.Members[0]; m.Runs != 6 || m.Peak != 1 || m.Used < 0.49 || m.Used > 0.51 {
		t.Errorf("the member ran %+v", m)
	}
}

// Due times before the day are not caught up, and take no slots.
func TestNothingFromBeforeTheDayIsCaughtUp(t *testing.T) {
	past, now := shellJob("past", "0 0 3 * * *", time.Hour), shellJob("now", "0 */10 * * * *", time.Second)
	past.Created = noon.AddDate(0, -1, 0)
	now.Created = noon.AddDate(0, -1, 0)
	for _, zone := range []string{"", "Asia/Tokyo"} {
		r := hours(1, 1, 1, past, now)
		r.Config.Zone = zone
		report, fates := rehearsed(t, r, 1)
		if report.Runs != 6 || len(fates) != 6 ||
			slices.ContainsFunc(fates, func(f RunResult) bool { return f.Started.Sub(f.Due) > time.Second }) {
			t.Errorf("%d runs in zone %q: %v", report.Runs, zone, fates)
		}
	}
}

// A job that never starts has the worst gap, although no start ends it.
func TestStarvedJobIsNamed(t *testing.T) {
	r := hours(
		2, 1, 1, shellJob("hog", "0 0 12 * * *", 3*time.Hour), shellJob("starved", "0 */10 * * * *", time.Second),
	)
	report, _ := rehearsed(t, r, 1)
	if sentence := report.Sentence(); !strings.Contains(sentence, "starved, due every 10m, does not start for 2h10m.") {
		t.Errorf("sentence: %s", sentence)
	}
}

// Of those that wait, the one with the highest priority is next, whenever its job was created.
func TestPriorityOrder(t *testing.T) {
	r := hours(2, 1, 1, shellJob("a", "0 0 13 * * *", 10*time.Minute), shellJob("b", "0 0 13 * * *", 10*time.Minute),
		shellJob("urgent", "0 5 13 * * *", time.Minute, func(j *job.Job) { j.Priority = 10 }),
		shellJob("first", "0 0 13 * * *", 10*time.Minute, func(j *job.Job) { j.Priority = 20 }))
	_, fates := rehearsed(t, r, 1)
	var order []string
	for _, f := range fates {
		order = append(order, f.Job)
	}
	if want := []string{"first", "urgent", "a", "b"}; !slices.Equal(order, want) {
		t.Errorf("they began in the order %v, want %v", order, want)
	}
}

func TestWhyRunsDoNotStart(t *testing.T) {
	r := hours(1, 1, 4,
		shellJob("long", "0 */10 * * * *", 15*time.Minute, func(j *job.Job) { j.Overlap = job.OverlapSkip }),
		shellJob("nowhere", "0 30 12 * * *", time.Minute, func(j *job.Job) {
			j.Tags = map[string]string{"disk": "fast"}
			j.StartDeadline = time.Minute
		}))
	report, _ := rehearsed(t, r, 1)
	got := map[string]string{}
	for _, j := range report.Jobs {
		got[j.Name] = fmt.Sprint(j.Runs, j.Late, j.Missed, j.Skipped, j.Reasons)
	}
	want := map[string]string{"long": "6 0 0 3 map[overlap:3]", "nowhere": "1 0 1 0 map[start_deadline:1]"}
	if !maps.Equal(got, want) {
		t.Errorf("runs, late, missed, skipped and why: %v, want %v", got, want)
	}
	if sentence := report.Sentence(); !strings.Contains(sentence, " There is no member with disk=fast.") {
		t.Errorf("sentence: %s", sentence)
	}
}

// Members are named by the tags of their jobs, unless all have them.
func TestMembersAreNamedByTheirTags(t *testing.T) {
	on := func(tags map[string]string) func(j *job.Job) { return func(j *job.Job) { j.Tags = tags } }
	r := hours(
		1,
		2,
		1,
		shellJob("a", "0 * * * * *", time.Second, on(map[string]string{"zone": "a"})),
		shellJob("b", "0 * * * * *", time.Second, on(map[string]string{"zone": "a", "disk": "fast:1"})),
	)
	r.Members[0].Tags = map[string]string{"zone": "a", "disk": "fast"}
	r.Members[1].Tags = map[string]string{"zone": "a"}
	report, _ := rehearsed(t, r, 1)
	names := []string{report.Groups[0].Name, report.Groups[1].Name}
	slices.Sort(names)
	if want := []string{"all members", "members with disk=fast, zone=a"}; !slices.Equal(names, want) {
		t.Errorf("%q, want %q", names, want)
	}
}

// A job that waits for its own earlier run does not make members full, and two that share a slot for a
// minute are not worth a sentence.
func TestWhenMembersAreFull(t *testing.T) {
	queue := shellJob("a", "0 * * * * *", 150*time.Second, func(j *job.Job) {
		j.Overlap = job.OverlapQueue
		j.QueueLimit = 5
	})
	pair := []Job{shellJob("a", "0 */5 * * * *", 30*time.Second), shellJob("b", "0 */5 * * * *", 30*time.Second)}
	for want, r := range map[string]Rehearsal{
		"": hours(2, 1, 8, queue),
		" All members are full 10 % of the time.": hours(2, 1, 1, pair...),
	} {
		report, _ := rehearsed(t, r, 1)
		sentence := report.Sentence()
		if (want == "" && strings.Contains(sentence, "full")) || !strings.Contains(sentence, want) {
			t.Errorf("got %q, want %q", sentence, want)
		}
	}
}

// For a job created after the rehearsal starts, the leader must not take its creation time as the
// current time.
func TestJobCreatedDuringTheDay(t *testing.T) {
	r := hours(1, 1, 4, shellJob("cron", "0 */10 * * * *", time.Second), shellJob("every", "@every 10m", time.Second))
	for i := range r.Jobs {
		r.Jobs[i].Created = noon.Add(25 * time.Minute)
	}
	_, fates := rehearsed(t, r, 1)
	var began []string
	for _, f := range fates {
		began = append(began, f.Job+f.Started.Format(" 15:04"))
	}
	slices.Sort(began)
	got := strings.Join(began, ", ")
	if got != "cron 12:30, cron 12:40, cron 12:50, every 12:35, every 12:45, every 12:55" {
		t.Errorf("began: %s", got)
	}
}

// A run that waits for a member that does not exist counts as a problem, although its wait never ends.
func TestStillWaitingAtTheEnd(t *testing.T) {
	const once = "0 30 12 * * *"
	lacks := func(tag string) func(j *job.Job) {
		return func(j *job.Job) { j.Tags = map[string]string{tag: "fast"} }
	}
	r := hours(
		1,
		1,
		4,
		shellJob("nowhere", once, time.Minute, lacks("disk")),
		shellJob("fine", "0 * * * * *", time.Second),
		shellJob("long", "0 0 12 * * *", 5*time.Hour),
	)
	report, _ := rehearsed(t, r, 1)
	const want = "1 of 62 runs is still waiting at the end. There is no member with disk=fast."
	sentence := report.Sentence()
	if sentence != want || report.Trouble() != 1 || report.Jobs[0].Name != "nowhere" || report.Jobs[0].Waiting != 1 {
		t.Errorf("%d runs are troubled, most of them of %+v, and it says: %s",
			report.Trouble(), report.Jobs[0], sentence)
	}
	for _, tag := range []string{"disk", "gpu", "net", "tape", "wifi"} {
		r.Jobs = append(r.Jobs, shellJob("without "+tag, once, time.Minute, lacks(tag)))
	}
	report, _ = rehearsed(t, r, 1)
	const more = "6 of 67 runs are still waiting at the end. There is no member with disk=fast or gpu=fast or net=fast or others."
	if sentence := report.Sentence(); sentence != more {
		t.Errorf("sentence: %s", sentence)
	}
}

// A leader that loses power loses its running jobs; the next one continues.
func TestLeaderPowerLoss(t *testing.T) {
	r := hours(
		1, 3, 0, shellJob("each", "0 * * * * *", 50*time.Second, func(j *job.Job) { j.Targets = placement.TargetsAll }),
	)
	r.Faults = []Fault{{At: noon.Add(10*time.Minute + 10*time.Second), Member: "leader", For: 5 * time.Minute}}
	report, fates := rehearsed(t, r, 1)
	if report.Runs != 60 || report.Missed != 0 || report.Lost == 0 || report.Lost > 2 {
		t.Errorf("of %d runs %d were missed and %d lost", report.Runs, report.Missed, report.Lost)
	}
	last := fates[len(fates)-1]
	if late := last.Started.Sub(last.Due); last.Due != noon.Add(59*time.Minute) || late > time.Second {
		t.Errorf("the last run was due at %v and began %v later", last.Due, late)
	}
}

// While no server has power, no due time is decided, but each gets a result later.
func TestHourWithoutServers(t *testing.T) {
	r := hours(2, 1, 0, shellJob("each", "0 */5 * * * *", time.Second))
	r.Faults = []Fault{{At: noon.Add(31 * time.Minute), Member: "m1", For: 30 * time.Minute}}
	report, fates := rehearsed(t, r, 1)
	due := map[time.Time]bool{}
	for _, f := range fates {
		due[f.Due] = true
	}
	j := report.Jobs[0]
	if len(fates) != 24 || len(due) != 24 || j.Runs != 24 || j.Usual != 5*time.Minute ||
		j.Gap < 30*time.Minute || j.Reasons["misfire"] != 5 {
		t.Errorf("%d fates, and %+v", len(fates), j)
	}
}

// drawn returns many jobs on few slots, which all wait for each other.
func drawn(seed uint64) Rehearsal {
	chance := rand.New(rand.NewPCG(seed, 0))
	r := hours(2, 1+chance.IntN(4), 1+chance.IntN(3))
	for i := range 5 + chance.IntN(20) {
		schedule := []string{"0 * * * * *", "0 */5 * * * *", "30 */7 * * * *", "0 15 * * * *"}[chance.IntN(4)]
		r.Jobs = append(
			r.Jobs,
			shellJob(fmt.Sprintf("j%d", i), schedule, time.Duration(5+chance.IntN(200))*time.Second, func(j *job.Job) {
				j.Overlap = job.Overlap(chance.IntN(3))
				j.StartDeadline = time.Duration(chance.IntN(2)*chance.IntN(300)) * time.Second
			}),
		)
	}
	return r
}

// Each due time has one result, and the same seed gives the same results.
func TestEachDueTimeHasOneResult(t *testing.T) {
	for seed := range uint64(5) {
		r := drawn(seed)
		report, fates := rehearsed(t, r, seed)
		again, _ := rehearsed(t, r, seed)
		if !reflect.DeepEqual(report, again) {
			t.Fatalf("seed %d: two days of one seed differ", seed)
		}
		inMinutes := 0
		for _, g := range report.Groups {
			for _, m := range g.Minutes {
				inMinutes += int(m.Due)
			}
		}
		if inMinutes != report.Runs {
			t.Errorf("seed %d: %d of %d runs are due in a minute", seed, inMinutes, report.Runs)
		}
		due := map[string]int{}
		for _, f := range fates {
			due[f.Job+f.Due.String()]++
		}
		for i := range r.Jobs {
			schedule, err := schedule.Parse(r.Jobs[i].ScheduleSpec(job.ClusterConfig{}, noon))
			if err != nil {
				t.Fatal(err)
			}
			for at := schedule.Next(noon.Add(-1)); at.Before(r.To); at = schedule.Next(at) {
				if n := due[r.Jobs[i].Name+at.String()]; n != 1 {
					t.Errorf("seed %d: %s at %v has %d fates", seed, r.Jobs[i].Name, at, n)
				}
				delete(due, r.Jobs[i].Name+at.String())
			}
		}
		if len(due) > 0 {
			t.Errorf("seed %d: fates of what was never due: %v", seed, slices.Sorted(maps.Keys(due)))
		}
	}
}

// Without faults, members send fewer heartbeats than in reality. Under load that moves single runs by
// seconds, and hardly changes any total.
func TestSlowHeartbeatsChangeNoSum(t *testing.T) {
	runs := 0
	troubles := 0
	moved := 0
	for seed := range uint64(4) {
		r := drawn(seed)
		slow, _ := rehearsed(t, r, seed)
		r.Faults = []Fault{{At: r.To.Add(overtime), Member: "m1"}} // after everything that is reported
		usual, _ := rehearsed(t, r, seed)
		if slow.Runs != usual.Runs {
			t.Errorf("seed %d: %d runs instead of %d", seed, slow.Runs, usual.Runs)
		}
		runs, troubles = runs+usual.Runs, troubles+usual.Trouble()
		moved += max(slow.Trouble()-usual.Trouble(), usual.Trouble()-slow.Trouble())
	}
	if troubles < runs/10 || moved > runs/50 {
		t.Errorf("%d of %d runs are troubled, %d more or fewer with slow heartbeats", troubles, runs, moved)
	}
}

func TestInvalidRehearsals(t *testing.T) {
	for name, test := range map[string]struct {
		change func(r *Rehearsal)
		want   string
	}{
		"no server": {
			func(r *Rehearsal) { r.Members[0].Server = false },
			"members: no server: expected at least one with server: true",
		},
		"a name twice": {
			func(r *Rehearsal) { r.Members = append(r.Members, r.Members[0]) },
			`members: "m1": expected unique names other than leader`,
		},
		"no time":        {func(r *Rehearsal) { r.To = r.From }, "the rehearsal ends before it starts"},
		"unknown member": {func(r *Rehearsal) { r.Faults = []Fault{{Member: "m7"}} }, `fault: there is no member "m7"`},
		"a missing job":  {func(r *Rehearsal) { r.Jobs[0].Needs = []job.Need{{Job: "b"}} }, ""},
		"a bad schedule": {func(r *Rehearsal) { r.Jobs[0].Schedule = "0 61 * * * *" }, ""},
	} {
		t.Run(name, func(t *testing.T) {
			r := hours(1, 1, 1, shellJob("a", "0 * * * * *", time.Second))
			test.change(&r)
			_, err := r.Run(1, nil)
			if err == nil || check.CodeOf(err) != check.Invalid || (test.want != "" && err.Error() != test.want) {
				t.Errorf("error %v, want %q", err, test.want)
			}
		})
	}
}

// A stopped rehearsal reports the part that was simulated.
func TestStoppedRehearsal(t *testing.T) {
	r := hours(24, 1, 0, shellJob("a", "0 * * * * *", time.Second))
	reports := 0
	report, err := r.Run(1, func(part float64) bool { reports++; return part < 0.5 })
	if err != nil || reports > 200 || report.Runs < 600 ||
		report.Runs > 800 || report.To.Sub(report.From) > 13*time.Hour {
		t.Errorf("%d runs until %v, %d progress reports, error %v", report.Runs, report.To, reports, err)
	}
}

func TestShift(t *testing.T) {
	for _, test := range []struct {
		schedule string
		minutes  int
		want     string
	}{
		{"0 2 * * *", 45, "45 2 * * *"},
		{"30 2 * * *", 45, "15 3 * * *"},
		{"0 30 2 * * *", 90, "0 0 4 * * *"},
		{"CRON_TZ=Europe/Berlin 5 * * * *", 10, "CRON_TZ=Europe/Berlin 15 * * * *"},
		{"5 * * * *", 55, ""},
		{"30 23 * * *", 30, ""},
		{"*/5 * * * *", 1, ""},
		{"@daily", 61, "1 1 * * *"},
		{"TZ=UTC @hourly", 7, "TZ=UTC 7 * * * *"},
		{"@daily", 0, "@daily"},
		{"@reboot", 0, ""},
		{"@every 1h", 1, ""},
		{"10 2 * * *", -25, "45 1 * * *"},
		{"10 0 * * *", -11, ""},
		{"10 2,14 * * *", -11, ""},
		{"", 1, ""},
		{"0 2 * * *; 0 4 * * *", 1, ""},
		{"0 2 * * *\n@daily", 1, ""},
	} {
		if got, ok := Shift(test.schedule, test.minutes); ok != (test.want != "") || (ok && got != test.want) {
			t.Errorf("%s, %d minutes later: %q %t, want %q", test.schedule, test.minutes, got, ok, test.want)
		}
	}
}

// Movable jobs are spread within their bounds, and no further than helps.
func TestSuggestionsSpreadLoad(t *testing.T) {
	r := hours(
		4,
		1,
		1,
		shellJob("a", "0 13 * * *", 10*time.Minute),
		shellJob("b", "0 13 * * *", 10*time.Minute),
		shellJob("c", "0 13 * * *", 10*time.Minute),
	)
	r.Jobs[1].Later, r.Jobs[2].Later = time.Hour, time.Hour
	schedules, err := r.Suggest()
	if err != nil {
		t.Fatal(err)
	}
	before, _ := rehearsed(t, r, 1)
	for name, schedule := range schedules {
		for _, j := range r.Jobs {
			if j.Name == name {
				j.Schedule = schedule
				r = r.Put(j.Job)
			}
		}
	}
	after, _ := rehearsed(t, r, 1)
	if before.Late != 2 || after.Late != 0 || len(schedules) != 2 || schedules["a"] != "" {
		t.Errorf("%d late before, %d after %v", before.Late, after.Late, schedules)
	}
}

func TestNextClockChange(t *testing.T) {
	berlin, err := schedule.LoadZone("Europe/Berlin")
	if err != nil {
		t.Fatal(err)
	}
	r := Rehearsal{From: time.Date(2027, time.March, 9, 22, 0, 0, 0, berlin)}
	r.To = r.From.Add(time.Hour)
	turned, ok := r.NextClockChange()
	if want := time.Date(2027, time.March, 28, 0, 0, 0, 0, berlin); !ok || !turned.From.Equal(want) {
		t.Errorf("%v %t, want %v", turned.From, ok, want)
	}
	r.To = r.From.Add(24 * time.Hour)
	turned, ok = r.NextClockChange()
	want := time.Date(2027, time.March, 28, 22, 0, 0, 0, berlin)
	if !ok || !turned.From.Equal(want) || turned.To.Sub(turned.From) != 24*time.Hour {
		t.Errorf("a whole day: from %v to %v %t, want from %v", turned.From, turned.To, ok, want)
	}
	r.From = r.From.UTC()
	if _, ok := r.NextClockChange(); ok {
		t.Error("the clocks of UTC are turned")
	}
}
