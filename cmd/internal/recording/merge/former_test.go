package merge

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/recording"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/sim"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// playBack reads recordings as a later release does, and returns the trace.
func playBack(t *testing.T, parts []*recording.Part) (r *Run, trace []sim.Record) {
	t.Helper()
	r = Read(
		recording.Lives(parts),
		recording.Options{Release: "a later one", AllowPlayback: true},
		func(r sim.Record) { trace = append(trace, r) },
		func() bool { return true },
	)
	for _, l := range r.Lives {
		if l.Err != nil || l.Outcome.Playback == nil || l.Outcome.Cut > 0 {
			t.Fatalf("%s: %v, %+v", l.Member, l.Err, l.Outcome)
		}
	}
	return r, trace
}

// TestRecordingsOfFormerReleasesAreRead opens recordings saved by the release that each file is named for. In them,
// the leader of three servers is killed and restarted.
func TestRecordingsOfFormerReleasesAreRead(t *testing.T) {
	parts, err := recording.Load([]string{"../testdata/48d6b2b.recording"})
	if err != nil {
		t.Fatal(err)
	}
	r, trace := playBack(t, parts)
	judged := r.Judge()
	for _, v := range judged.Verdicts {
		if !v.Kept() {
			t.Errorf("%s was broken: %v", v.Promise, v.Evidence)
		}
	}
	ran := map[string]int{}
	for _, p := range judged.History.Processes {
		ran[fmt.Sprintf("%s: exit %d", p.Job, p.Result.ExitCode)]++
	}
	for _, record := range trace {
		switch e := record.Data.(type) {
		case *orrerypb.Event:
			ran[e.GetKind()]++
		case actors.AttemptBegun:
			ran[e.Job+" begun"]++
		case actors.AttemptEnded:
			ran[e.Job+" ended"]++
		}
	}
	var broke []string
	for _, f := range judged.History.Faults {
		broke = append(broke, f.Text)
	}
	if len(judged.History.Leaders) != 2 || !slices.Equal(broke, []string{"crash s2"}) {
		t.Errorf("%+v led, and %q broke", judged.History.Leaders, broke)
	}
	if got := fmt.Sprint(ran); got != wantOfFormer {
		t.Errorf("it has\n%s\nwant\n%s", got, wantOfFormer)
	}
}

// A recording that includes its layout is read by it. In these, a single server runs a chain four times.
func TestRecordingsWithALayoutAreRead(t *testing.T) {
	for _, release := range []string{"f67f7f8", "d8f73a82", "34b3fcf3"} {
		t.Run(release, func(t *testing.T) {
			parts, err := recording.Load([]string{"../testdata/" + release + ".recording"})
			if err != nil {
				t.Fatal(err)
			}
			r, _ := playBack(t, parts)
			judged, ran := r.Judge(), map[string]int{}
			for _, p := range judged.History.Processes {
				ran[fmt.Sprintf("%s: exit %d", p.Job, p.Result.ExitCode)]++
			}
			want := map[string]int{"backup: exit 0": 4, "report: exit 3": 4}
			if !judged.Kept || !maps.Equal(ran, want) {
				t.Errorf("it ran %v, want %v; verdicts: %+v", ran, want, judged.Verdicts)
			}
		})
	}
}

// TestScenarioUsesValidNames uses jobs that are pinned to an address, named like a keyword, or named
// with letters that scenarios do not allow.
func TestScenarioUsesValidNames(t *testing.T) {
	parts, err := recording.Load([]string{"../testdata/48d6b2b.recording"})
	if err != nil {
		t.Fatal(err)
	}
	r, _ := playBack(t, parts)
	text := string(scenario.Print(r.Scenario()))
	s, err := scenario.Parse("recorded", []byte(text))
	if err != nil {
		t.Fatalf("%v\n%s", err, text)
	}
	for _, want := range []string{
		"rpc_addr=127.0.0.1_27203\n",
		" on rpc_addr=127.0.0.1_27203",
		" on Role=worker:1",
		"role=worker\n",
		"job a-crash ",
		"job _bung ",
		"crash is a-crash, übung is _bung",
	} {
		if !strings.Contains(text, want) {
			t.Errorf("no %q in\n%s", want, text)
		}
	}
	run, err := sim.Run(s, 1, sim.Options{})
	if err != nil || !run.Kept {
		t.Fatalf("it runs with %v, %+v\n%s", err, run.Verdicts, text)
	}
	for _, p := range run.History.Processes {
		if (p.Job == "a-crash" && p.Member != "m3") || (p.Job == "_bung" && p.Member != "m4") {
			t.Errorf("%s runs on %s", p.Job, p.Member)
		}
	}
}

const wantOfFormer = "map[attempt_assigned:40 attempt_ended:40 backoff_set:5 backup begun:8 backup ended:8 backup: exit 0:8 crash begun:6 crash ended:6 crash: exit 0:6 " +
	"decided:27 execution_closed:35 execution_created:36 execution_ready:12 import begun:6 import ended:6 import: exit 0:6 job_put:6 outbox_added:8 outbox_settled:8 " +
	"publish begun:9 publish ended:9 publish: exit 0:9 report begun:9 report ended:9 report: exit 3:9 version_raised:1 übung begun:2 übung ended:2 übung: exit 0:2]"

// A single server of an earlier release did not record its own proposals. That is reported, and the rest is shown.
func TestMissingEntriesAreReported(t *testing.T) {
	parts, err := recording.Load([]string{"../testdata/48d6b2b-single.recording"})
	if err != nil {
		t.Fatal(err)
	}
	r, trace := playBack(t, parts)
	got := r.Lives[0].Outcome.Missing
	if !strings.Contains(got, "use the sim of that release") || r.Steps < 700 || len(trace) < r.Steps {
		t.Errorf("%d steps, %d records; missing: %q", r.Steps, len(trace), got)
	}
	if judged := r.Judge(); !judged.Kept {
		t.Errorf("a promise was checked without data: %+v", judged.Verdicts)
	}
}

// TestPlaybackMatchesReplay checks that a later release, with other messages and decisions, can play back all
// events, processes and messages between members that this one records.
func TestPlaybackMatchesReplay(t *testing.T) {
	parts, _ := relive(t)
	count := func(trace []sim.Record) map[string]int {
		n := map[string]int{}
		for _, r := range trace {
			text := ""
			if r.Kind == sim.Arrived {
				r.Actor = "" // the sender is inferred from the message's size
			}
			if r.Kind == sim.Sent && r.What == "ClientReply" {
				continue // to a client, of which nothing more is known
			}
			switch e := r.Data.(type) {
			case *orrerypb.Event, actors.AttemptBegun, actors.AttemptEnded, actors.Probe:
				text = fmt.Sprintf("%+v", e)
			}
			n[fmt.Sprint(r.Kind, " ", r.Member, " ", r.Actor, " ", r.What, " ", text)]++
		}
		return n
	}
	var repeated []sim.Record
	Read(
		recording.Lives(parts),
		recording.Options{},
		func(r sim.Record) { repeated = append(repeated, r) },
		func() bool { return true },
	)
	_, trace := playBack(t, parts)
	got, want := count(trace), count(repeated)
	for _, what := range slices.Sorted(maps.Keys(want)) {
		if got[what] != want[what] {
			t.Errorf("%s: %d times, want %d", what, got[what], want[what])
		}
	}
	if len(got) != len(want) || len(got) < 100 {
		t.Errorf("%d different records, want %d", len(got), len(want))
	}
}
