package merge

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/recording"
	"github.com/orrery-scheduler/orrery/cmd/internal/recording/recordingtest"
	"github.com/orrery-scheduler/orrery/sim"
	"github.com/orrery-scheduler/orrery/sim/promise"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// lived uses every feature that a recording can reconstruct.
const lived = `
members 3 servers, 1 agent
seeds 1..50
lasts 3m

tag m4 disk=fast
tag m4 role=web
slots m4 2
cluster lost-after 20s misfire-after 40s heartbeat 900ms max-clock-skew 600ms

job a every 10s takes 2s fails always delivery exclusive on role=web
job b every 7s takes 1s..3s fails 50% delivery exclusive
job c every 1h takes 1h delivery exclusive

at 30s run c
at 35s toggle b
at 40s put d every 20s takes 3s delivery exclusive on disk=fast
at 45s delete a
at 50s pause scheduler
at 55s resume scheduler
at 2m20s run d
at 1m0s crash m4 for 10s
at 1m20s pause m4 for 5s
at 1m40s partition m4 | rest for 15s
at 2m10s transfer-leader
at 2m30s crash leader for 10s
`

// relive runs lived, and returns its recording.
func relive(t *testing.T) ([]*recording.Part, *sim.Result) {
	t.Helper()
	s, err := scenario.Parse("lived", []byte(lived))
	if err != nil {
		t.Fatal(err)
	}
	c := &recordingtest.Cluster{T: t, Every: 1000}
	run, err := sim.Run(s, 1, sim.Options{Keep: true, Engine: sim.Watched(c.Watch)})
	if err != nil {
		t.Fatal(err)
	}
	parts, err := recording.Parse(c.Recording())
	if err != nil {
		t.Fatal(err)
	}
	return parts, run
}

var (
	precise = regexp.MustCompile(`\d[\dm.]*m?s\b`)

	// The fraction of a second: where a recording is cut depends on the number of steps.
	fraction = regexp.MustCompile(`(:\d\d)\.\d+`)

	columns = regexp.MustCompile(` +`)
)

// rounded returns a scenario's text in whole seconds, without its description.
func rounded(s *scenario.Scenario) string {
	_, text, _ := strings.Cut(string(scenario.Print(s)), "\n")
	text = columns.ReplaceAllString(text, " ")
	return precise.ReplaceAllStringFunc(text, func(text string) string {
		d, err := time.ParseDuration(text)
		if err != nil {
			return text
		}
		return d.Round(time.Second).String()
	})
}

const later = `
members 3 servers, 1 agent
seeds 1..50
lasts 3m45s
starts 2026-01-05T00:01:05Z

tag m4 disk=fast
slots m4 2
cluster lost-after 20s misfire-after 40s heartbeat 1s max-clock-skew 1s

job b every 7s delivery exclusive disabled
job c every 1h delivery exclusive
job d every 20s takes 3s delivery exclusive on disk=fast

at 1m15s run d
at 15s pause m4 for 5s
at 34s partition m4 | rest for 16s
at 1m5s transfer-leader
at 1m25s crash m1 for 10s
`

// A scenario's recording yields that scenario, and a later start yields its remainder. A fault spans from the last
// step before it to the next one.
func TestTheScenarioOfARecording(t *testing.T) {
	parts, run := relive(t)
	want := strings.NewReplacer(
		"900ms", "1s", "600ms", "1s", // rounded
		"takes 1s..3s", "takes 2s..3s", " takes 1h", "", // as far as observed
		"lasts 3m\n", "lasts 4m51s\nstarts 2026-01-04T23:59:59.963Z\n",
		"at 1m40s partition m4 | rest for 15s", "at 1m39s partition m4 | rest for 16s",
	).Replace(lived)
	if got := rounded(read(t, parts).Scenario()); got != want {
		t.Errorf("%s\nwant%s", got, want)
	}
	late := slices.DeleteFunc(slices.Clone(parts), func(p *recording.Part) bool {
		return p.Header.At.Sub(run.History.Start) < 52*time.Second
	})
	r := read(t, late)
	if got := fraction.ReplaceAllString(rounded(r.Scenario()), "$1"); got != later {
		t.Errorf("later: %s", got)
	}
	for _, v := range r.Judge().Verdicts { // on the available data
		want := uncheckable[v.Promise]
		if uncheckable[v.Promise] == "" {
			want = "the log before 00:01:20"
		}
		if n := len(v.Notes); n == 0 || fraction.ReplaceAllString(v.Notes[n-1], "$1") != want {
			t.Errorf("%s has the notes %q, want %s", v.Promise, v.Notes, want)
		}
	}
}

// A recording's history matches the run's, up to clock skew.
func TestTheHistoryOfARecording(t *testing.T) {
	parts, run := relive(t)
	render := func(h *promise.History) (text string) {
		about := func(at time.Duration) string { return h.Start.Add(at).Round(time.Second).Format(time.TimeOnly) }
		for _, m := range h.Members {
			text += fmt.Sprintln(m)
		}
		for _, l := range h.Leaders {
			text += fmt.Sprintln(l.Member, "leads in", l.Term, "from", about(l.From))
		}
		for _, p := range h.Processes {
			text += fmt.Sprintln(
				p.Member, p.Incarnation, p.Attempt, p.Fence, p.Job, p.UID, p.Exclusive, about(p.Started),
				about(p.Ended), p.PowerLost, p.Result.Reason, p.Result.Succeeded,
			)
		}
		return text
	}
	all := read(t, parts)
	servers := slices.DeleteFunc(slices.Clone(parts), func(p *recording.Part) bool { return !p.Header.Server })
	for name, r := range map[string]*Run{"all members": all, "the servers": read(t, servers)} {
		h, missing := r.History()
		if got, want := render(h), render(run.History); got != want || missing != "" {
			t.Errorf("%s: %s\n%s\nwant\n%s", name, missing, got, want)
		}
	}
	h, _ := all.History()
	terms, elections := map[uint64]uint64{}, 0
	for _, e := range h.Logged {
		terms[e.Index] = e.Term
	}
	for _, e := range h.Logged {
		if before, known := terms[e.Index-1]; known && e.PrevTerm != before {
			t.Errorf("entry %d follows one of term %d, and says %d", e.Index, before, e.PrevTerm)
		}
		if e.PrevTerm != e.Term {
			elections++
		}
	}
	if elections < 2 {
		t.Errorf("only %d terms start after an entry", elections)
	}
	if slices.ContainsFunc(h.Hashes, func(s promise.StateHash) bool { return s.At < all.Begin() || s.At > h.End }) {
		t.Error("a state has a hash before or after the run")
	}
	judged := all.Judge()
	steps := uint64(all.Steps)
	if !judged.Kept || judged.Virtual < h.End || judged.Steps != steps ||
		judged.Messages != steps || judged.Faults != len(judged.History.Faults) {
		t.Errorf("%+v", judged)
	}
	broke := func(h *promise.History) (all []string) {
		for _, f := range h.Faults {
			all = append(all, f.Text)
		}
		for _, c := range h.Crashes {
			all = append(all, fmt.Sprint(c.Member, " at ", h.Start.Add(c.At).Round(time.Second)))
		}
		slices.Sort(all)
		return all
	}
	if got, want := broke(judged.History), broke(run.History); !slices.Equal(got, want) {
		t.Errorf("%q broke, want %q", got, want)
	}
}

// A recording's trace has the run's steps and their causes.
func TestTheTraceOfARecording(t *testing.T) {
	parts, run := relive(t)
	count := func(all []sim.Record) map[string]int {
		n := map[string]int{}
		for _, r := range all {
			if r.Actor == actors.ComparerName {
				continue // it is not recorded
			} else if r.Actor == "state" {
				r.Member = "" // the first that had it
			} else if r.Kind != sim.Delivered && (r.Kind != sim.Emitted || r.What == "StateHash") {
				continue
			}
			n[fmt.Sprint(r.Kind, r.Member, r.Actor, r.What)]++
		}
		return n
	}
	var trace []sim.Record
	Read(
		recording.Lives(parts),
		recording.Options{},
		func(r sim.Record) { trace = append(trace, r) },
		func() bool { return true },
	)
	got, want := count(trace), count(run.Records)
	for _, what := range slices.Sorted(maps.Keys(want)) {
		if got[what] != want[what] {
			t.Errorf("%s: %d times, want %d", what, got[what], want[what])
		}
	}
	if len(got) != len(want) {
		t.Errorf("%d different records, want %d", len(got), len(want))
	}
	if r := Read(recording.Lives(parts), recording.Options{}, nil, func() bool { return false }); r.Steps != 0 {
		t.Errorf("%d steps were read after more returned false", r.Steps)
	}
	connected, loose := 0, 0
	for i, r := range trace {
		if r.Step != uint64(i+1) || r.Cause >= r.Step || (i > 0 && r.At < trace[i-1].At) {
			t.Fatalf("record %d is %v", i+1, r)
		}
		if r.Kind == sim.Delivered && r.Data == nil {
			t.Fatalf("%v has no message", r)
		}
		if r.Cause == 0 {
			loose++
			continue
		}
		switch by := trace[r.Cause-1]; {
		case r.Kind == sim.Arrived && by.Kind == sim.Sent &&
			by.Member == r.Actor && by.Actor == r.Member && by.What == r.What:
			connected++
		case r.Kind == sim.Arrived || by.Member != r.Member ||
			(r.Kind != sim.Delivered && by.Kind != sim.Delivered) || (by.Kind == sim.Arrived && by.What != r.What):
			t.Fatalf("%v\nwas caused by\n%v", r, by)
		}
	}
	if connected < 10 { // of members whose clocks are not ahead
		t.Errorf("%d messages come from the member that sent them", connected)
	}
	if lasted := trace[len(trace)-1].At - trace[0].At; loose > len(trace)/4 || lasted < 4*time.Minute {
		t.Errorf("of %d records in %v %d have no cause", len(trace), lasted, loose)
	}
}

// A restore leaves a gap in the log, and no recorded state after it.
func TestTheLogBeforeAGapIsJudged(t *testing.T) {
	parts, _ := relive(t)
	r := read(t, parts)
	last := r.newest / 2
	r.entries[r.newest+1000] = r.entries[r.newest]
	for i := last + 1; i <= r.newest; i++ {
		delete(r.entries, i)
	}
	r.newest += 1000
	h, missing := r.History()
	if uint64(len(h.Commits)) != last || !strings.Contains(missing, "stop at a restore") {
		t.Errorf("%d entries are known, want %d; missing: %q", len(h.Commits), last, missing)
	}
	if judged := r.Judge(); !judged.Kept {
		t.Errorf("%+v", judged.Verdicts)
	}
}
