package rehearse

import (
	"encoding/json"
	"flag"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
)

var update = flag.Bool("update", false, "rewrite the page in testdata")

const wholeAnswer = `
{"from":"2026-03-03T12:00:00Z","to":"2026-03-03T13:00:00Z","timezone":"UTC","sentence":"2 of 14 runs start more than 1m late, 1 never starts, 2 are skipped, 1 is lost with its member, 1 is still waiting at the end. There is no member with gpu=fast. Members with disk=fast are full from 12:10 to 12:20 and from 12:25 to 12:30.","sentences":["2 of 14 runs start more than 1m late, 1 never starts, 2 are skipped, 1 is lost with its member, 1 is still waiting at the end.","There is no member with gpu=fast.","Members with disk=fast are full from 12:10 to 12:20 and from 12:25 to 12:30."],"runs":14,"late":2,"missed":1,"skipped":2,"lost":1,"waiting":1,"groups":[
{"name":"no member with gpu=fast","members":0,"slots":0,"busy":0,"waiting":2,"full":[
{"from":"2026-03-03T12:30:00Z","to":"2026-03-03T13:00:00Z","share":1}],"chart":
{"busy":"M0 120H960V120Z","waiting":"M0 120H480V0H496V60H960V120Z","limit":""}},
{"name":"members with disk=fast","members":1,"slots":1,"busy":1,"waiting":1,"full":[
{"from":"2026-03-03T12:10:00Z","to":"2026-03-03T12:20:00Z","share":1},
{"from":"2026-03-03T12:25:00Z","to":"2026-03-03T12:30:00Z","share":1}],"chart":
{"busy":"M0 120H0V60H48V120H160V60H528V120H800V60H832V120H960V120Z","waiting":"M0 120H0V60H48V120H160V0H320V60H400V0H480V60H528V120H800V60H832V120H960V120Z","limit":"M0 60H960"}},
{"name":"members with cpu=fast","members":1,"slots":2,"busy":2,"waiting":0,"full":[],"chart":
{"busy":"M0 120H0V0H32V60H96V120H240V60H320V0H352V60H576V120H640V60H672V120H720V60H960V120Z","waiting":"","limit":"M0 0H960"}}],"before":
{"sentence":"4 of 4 runs never start. There is no member with cpu=fast. long, due every 15m, does not start for 1h.","sentences":["4 of 4 runs never start.","There is no member with cpu=fast.","long, due every 15m, does not start for 1h."],"runs":4,"late":0,"missed":4,"skipped":0,"lost":0,"waiting":0,"groups":[
{"name":"no member with cpu=fast","members":0,"slots":0,"busy":0,"waiting":1,"full":[
{"from":"2026-03-03T12:00:00Z","to":"2026-03-03T13:00:00Z","share":1}],"chart":
{"busy":"M0 120H960V120Z","waiting":"M0 120H0V0H960V120Z","limit":""}}]},"jobs":[
{"name":"cut \u003cshort\u003e","runs":3,"late":1,"missed":0,"skipped":0,"lost":1,"waiting":0,"before":
{"runs":0,"late":0,"missed":0,"skipped":0,"lost":0,"waiting":0},"reasons":
{"silent":1},"delay":300,"delay_of":"2026-03-03T12:25:00Z","gap":1800,"gap_from":"2026-03-03T12:00:00Z","usual_gap":1500,"assumed":true},
{"name":"long","runs":4,"late":0,"missed":0,"skipped":2,"lost":0,"waiting":0,"before":
{"runs":4,"late":0,"missed":4,"skipped":0,"lost":0,"waiting":0},"reasons":
{"overlap":2},"delay":0,"gap":1800,"gap_from":"2026-03-03T11:45:00Z","usual_gap":900,"assumed":true},
{"name":"second","runs":1,"late":1,"missed":0,"skipped":0,"lost":0,"waiting":0,"before":
{"runs":0,"late":0,"missed":0,"skipped":0,"lost":0,"waiting":0},"delay":600,"delay_of":"2026-03-03T12:10:00Z","gap":0,"usual_gap":0,"assumed":true},
{"name":"homeless","runs":1,"late":0,"missed":1,"skipped":0,"lost":0,"waiting":0,"before":
{"runs":0,"late":0,"missed":0,"skipped":0,"lost":0,"waiting":0},"reasons":
{"start_deadline":1},"delay":0,"gap":60,"gap_from":"2026-03-03T12:30:00Z","usual_gap":0,"assumed":true},
{"name":"patient","runs":1,"late":0,"missed":0,"skipped":0,"lost":0,"waiting":1,"before":
{"runs":0,"late":0,"missed":0,"skipped":0,"lost":0,"waiting":0},"delay":0,"gap":0,"usual_gap":0,"assumed":true}],"troubled_jobs":5,"all_jobs":7,"assumed_jobs":7,"members":[
{"name":"m2","runs":5,"slots":1,"busy":1,"used":0.42},
{"name":"m1","runs":5,"slots":2,"busy":2,"used":0.67}]}`

// A day with every kind of problem, as the API, the SVG and the HTML page show it.
func TestTheWholeAnswer_golden(t *testing.T) {
	on := func(tag string, more ...func(*job.Job)) func(j *job.Job) {
		return func(j *job.Job) {
			j.Tags = map[string]string{tag: "fast"}
			for _, change := range more {
				change(j)
			}
		}
	}
	r := hours(1, 2, 2,
		shellJob("first", "0 10 12 * * *", 10*time.Minute, on("disk")),
		shellJob("second", "0 10 12 * * *", 10*time.Minute, on("disk")),
		shellJob("cut <short>", "0 */25 * * * *", 2*time.Minute, on("disk")),
		shellJob(
			"long", "0 */15 * * * *", 20*time.Minute, on("cpu", func(j *job.Job) { j.Overlap = job.OverlapSkip }),
		),
		shellJob(
			"homeless", "0 30 12 * * *", time.Minute, on("gpu", func(j *job.Job) { j.StartDeadline = time.Minute }),
		),
		shellJob("patient", "0 30 12 * * *", time.Minute, on("gpu")),
		shellJob(
			"fine", "0 */20 * * * *", time.Minute, on("cpu", func(j *job.Job) { j.Executor = option.ExecutorHTTP }),
		),
	)
	r.Members[0].Tags = map[string]string{"cpu": "fast"}
	r.Members[1] = Member{Name: "m2", Slots: 1, Tags: map[string]string{"disk": "fast"}}
	r.Faults = []Fault{{At: noon.Add(51 * time.Minute), Member: "m2", For: time.Minute}}
	before, _ := rehearsed(t, hours(1, 1, 2, r.Jobs[3]), 1)
	report, _ := rehearsed(t, r, 1)
	text, err := json.Marshal(report.ForAPI(before))
	if err != nil {
		t.Fatal(err)
	}
	if got := strings.ReplaceAll(string(text), `{"`, "\n{\""); got != wholeAnswer {
		t.Errorf("the API says%s\nwant%s", got, wholeAnswer)
	}
	page := (&Answer{Sentence: report.Sentence(), Report: report}).HTML()
	const file = "testdata/page.html"
	if *update {
		if err := os.WriteFile(file, []byte(page), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(strings.Split(string(want), "\n"), strings.Split(page, "\n")); diff != "" {
		t.Errorf("rewrite %s with -update if this is meant (-want +got):\n%s", file, diff)
	}
}

// Which of two runs waits is random, so each day differs. The answer is the median.
func TestAnswerIsMedianDay(t *testing.T) {
	r := hours(
		1,
		1,
		1,
		shellJob("a", "0 */5 * * * *", time.Minute),
		shellJob("b", "0 */5 * * * *", time.Minute),
		shellJob("c", "0 */5 * * * *", time.Minute),
	)
	for i := range r.Jobs {
		r.Jobs[i].TakesMost = 4 * time.Minute
	}
	var troubles []int
	for seed := range uint64(6) {
		day, _ := rehearsed(t, r, seed+1)
		troubles = append(troubles, day.Trouble())
	}
	inOrder := slices.Clone(troubles)
	slices.Sort(troubles)
	if troubles[0] == inOrder[0] || troubles[0] == troubles[2] {
		t.Fatalf("these days say nothing about their order: %v", inOrder)
	}
	a, err := r.RunAll(6, nil)
	if err != nil {
		t.Fatal(err)
	}
	got := []int{a.Least, a.Trouble(), a.Most}
	if a.Days != 6 || !slices.Equal(got, []int{troubles[0], troubles[2], troubles[5]}) ||
		a.Sentence != a.Report.Sentence() {
		t.Errorf("troubles %v: the answer over %d days has %v", troubles, a.Days, got)
	}
	for until, days := range map[float64]int{0.1: 1, 0.3: 1, 0.6: 2} { // of four days
		last := 0.0
		a, err = r.RunAll(4, func(part float64) bool {
			if part < last || last > until {
				t.Errorf("progress went from %v to %v, want an end at %v", last, part, until)
			}
			last = part
			return part <= until
		})
		if err != nil || a.Days != days || a.To.Equal(r.To) != (until > 0.25) {
			t.Errorf("ended at %v, it answers for %d days, to %v, error %v", until, a.Days, a.To, err)
		}
	}
	r.Jobs[0].Schedule = "never"
	if _, err := r.RunAll(1, nil); check.CodeOf(err) != check.Invalid {
		t.Errorf("error %v for a bad schedule", err)
	}
}
