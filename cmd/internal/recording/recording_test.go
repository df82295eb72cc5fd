package recording_test

import (
	"bytes"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
	"github.com/orrery-scheduler/orrery/cmd/internal/recording"
	"github.com/orrery-scheduler/orrery/cmd/internal/recording/recordingtest"
	"github.com/orrery-scheduler/orrery/internal/heavytest"
	"github.com/orrery-scheduler/orrery/scenarios"
	"github.com/orrery-scheduler/orrery/sim"
	"github.com/orrery-scheduler/orrery/sim/scenario"
	"github.com/orrery-scheduler/orrery/store"
)

// record runs a scenario and returns its recording, with many checkpoints.
func record(t testing.TB, s *scenario.Scenario) ([]*recording.Life, *sim.Result) {
	t.Helper()
	saved, r := (&recordingtest.Cluster{T: t, Release: "test", Every: 1_000}).Run(s)
	return livesOf(t, saved), r
}

func livesOf(t testing.TB, saved []byte) []*recording.Life {
	t.Helper()
	parts, err := recording.Parse(saved)
	if err != nil {
		t.Fatal(err)
	}
	return recording.Lives(parts)
}

func load(t testing.TB, name string) *scenario.Scenario {
	t.Helper()
	text, err := scenarios.Files.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	s, err := scenario.Parse(name, text)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// replayed replays a life from its start, and from each later checkpoint past the next one. It returns the life's
// number of steps.
func replayed(t testing.TB, l *recording.Life, o recording.Options) (steps int) {
	t.Helper()
	for i, p := range l.Parts {
		if !p.Complete {
			continue
		}
		end := len(l.Parts)
		if i > 0 {
			end = min(i+2, end)
		}
		out, err := (&recording.Life{Member: l.Member, Incarnation: l.Incarnation, Parts: l.Parts[i:end]}).Replay(o)
		if err != nil {
			t.Fatalf("%s, life %d, part %d: %v", l.Member, l.Incarnation, i, err)
		}
		if out.Difference != nil {
			t.Fatalf("%s, life %d, part %d of %d: %s",
				l.Member, l.Incarnation, i, len(l.Parts), playBack(out.Difference))
		}
		if out.Cut > 0 {
			t.Fatalf("%s, life %d: %d steps after a gap", l.Member, l.Incarnation, out.Cut)
		}
		steps = max(steps, out.Steps)
	}
	return steps
}

func playBack(d *recording.Difference) string {
	return fmt.Sprintf("step %d, %s was given %T %+v\nrecorded:\n\t%s\nnow:\n\t%s",
		d.N, d.Actor, d.Message, d.Message, strings.Join(d.Was, "\n\t"), strings.Join(d.Acts, "\n\t"))
}

// TestEveryLifeReplays replays the actors of a simulated cluster from the start of each life and from each
// checkpoint. Recording must not change the run.
func TestEveryLifeReplays(t *testing.T) {
	if testing.Short() {
		t.Skip("it takes its time, in one goroutine")
	}
	replayEveryLife(t, "taken-name.scenario")
}

func TestEveryLifeOfEveryScenarioReplays_soak(t *testing.T) {
	longtest.Only(t)
	names, err := fs.Glob(scenarios.Files, "*.scenario")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range names {
		if slices.Contains([]string{"long-haul.scenario", "many-members.scenario", "thundering-herd.scenario"}, name) {
			continue // they take minutes
		}
		t.Run(strings.TrimSuffix(name, ".scenario"), func(t *testing.T) {
			t.Parallel()
			replayEveryLife(t, name)
		})
	}
}

func replayEveryLife(t *testing.T, name string) {
	s := load(t, name)
	lives, r := record(t, s)
	steps, checkpoints := 0, 0
	for _, l := range lives {
		steps += replayed(t, l, recording.Options{Release: "test"})
		checkpoints += len(l.Parts)
	}
	t.Logf("%d steps of %d lives, from %d checkpoints", steps, len(lives), checkpoints)
	if steps < 1000 || checkpoints <= len(lives) {
		t.Errorf("only %d steps of %d lives, from %d checkpoints: this sees nothing", steps, len(lives), checkpoints)
	}
	plain, err := sim.Run(s, s.Seeds.First, sim.Options{})
	if err != nil {
		t.Fatal(err)
	}
	if plain.Hash != r.Hash {
		t.Errorf("the run was %s when it was recorded, and is %s", r.Hash, plain.Hash)
	}
}

// behind has a server that is down long enough to need a snapshot.
const behind = `
members  3 servers
lasts    2m
job a    every 1s  takes 50ms  times 5
at 5s    crash m3  for 100s
`

// TestAMaskedRecordingDecidesTheSame_heavy also checks that the recording contains neither commands nor output.
func TestAMaskedRecordingDecidesTheSame_heavy(t *testing.T) {
	heavytest.Only(t)
	if testing.Short() {
		t.Skip("it takes its time, in one goroutine")
	}
	s, err := scenario.Parse("behind", []byte(behind))
	if err != nil {
		t.Fatal(err)
	}
	lives, _ := record(t, s)
	commands, restored := map[bool]int{}, 0
	count := func(s recording.Step) bool {
		if s.Name == "Restore" {
			restored++
		}
		return true
	}
	for _, l := range lives {
		masked := &recording.Life{Member: l.Member, Incarnation: l.Incarnation}
		for _, p := range l.Parts {
			commands[false] += countCommands(t, p)
			var copied bytes.Buffer
			if err := p.Copy(&copied, recording.NewMask([]byte("key"))); err != nil {
				t.Fatal(err)
			}
			again, err := recording.Parse(copied.Bytes())
			if err != nil || len(again) != 1 || !again[0].Header.Masked {
				t.Fatalf("%d parts after masking: %v", len(again), err)
			}
			commands[true] += countCommands(t, again[0])
			masked.Parts = append(masked.Parts, again[0])
		}
		plain, now := replayed(t, l, recording.Options{}), replayed(t, masked, recording.Options{Each: count})
		if now != plain {
			t.Errorf("%s: %d steps when masked, %d before", l.Member, now, plain)
		}
	}
	if restored == 0 {
		t.Error("no server was given a snapshot: this sees nothing")
	}
	if commands[false] == 0 || commands[true] > 0 {
		t.Errorf("commands were found %d times before masking, %d times after", commands[false], commands[true])
	}
}

// countCommands counts the job commands that a part contains in plain text.
func countCommands(t testing.TB, p *recording.Part) (n int) {
	t.Helper()
	const before = "\x0a\x07command\x12" // the key of a map, and the tag of its value
	plain, err := p.Plain()
	if err != nil {
		t.Fatal(err)
	}
	for _, at := range bytes.Split(plain, []byte(before))[1:] {
		if bytes.ContainsAny(at[1:1+at[0]], "abcdefghijklmnopqrstuvwyz") {
			n++
		}
	}
	return n
}

// TestReplayFindsFirstDifference replays with a knob that the recording did not have. The replay must stop at the first
// step that differs.
func TestReplayFindsFirstDifference(t *testing.T) {
	lives, _ := record(t, load(t, "taken-name.scenario"))
	for knob, actor := range map[string]string{
		actors.KnobForgetDue:            actors.SchedulerName,
		actors.KnobFireEarly:            actors.SchedulerName,
		actors.KnobAckBeforeCommit:      actors.DispatcherName,
		actors.KnobGrantWithoutQuorum:   actors.DispatcherName,
		actors.KnobDropResult:           actors.ExecutorName,
		actors.KnobAckBeforeCommitWrite: actors.ProposerName,
		actors.KnobReadWithoutQuorum:    actors.GatewayName,
	} {
		t.Run(knob, func(t *testing.T) {
			for _, l := range lives {
				out, err := l.Replay(recording.Options{Knobs: []string{knob}})
				if err != nil {
					t.Fatal(err)
				}
				if d := out.Difference; d != nil {
					if d.Actor != actor || slices.Equal(d.Was, d.Acts) {
						t.Errorf("%s, want another decision of the %s", playBack(d), actor)
					}
					return
				}
			}
			t.Error("no step differs")
		})
	}
}

// TestReplayReproducesPanic replays a recording that ends with a panic.
func TestReplayReproducesPanic(t *testing.T) {
	s, err := scenario.Parse("panic", []byte("members 1 server\nlasts 20s\njob a every 1s takes 1s\n"))
	if err != nil {
		t.Fatal(err)
	}
	c := &recordingtest.Cluster{T: t}
	watch := func(member string, incarnation uint64, ports actors.Ports) []actors.Named {
		all := c.Watch(member, incarnation, ports)
		for i, a := range all {
			if a.Name == actors.StoreName {
				all[i].New = func(env actors.Env) actors.Actor { return skipping{a.New(env)} }
			}
		}
		return all
	}
	if _, err := sim.Run(s, 1, sim.Options{Engine: sim.Watched(watch)}); err != nil {
		t.Fatal(err)
	}
	out, err := livesOf(t, c.Recording())[0].Replay(recording.Options{})
	if err != nil {
		t.Fatal(err)
	}
	if out.Panic == nil || out.Panic.Actor != actors.StoreName ||
		!strings.Contains(out.Panic.Panic, "was given entry 21 after 19") {
		t.Errorf("the replay ended with %+v after %d steps", out.Panic, out.Steps)
	}
}

// skipping is a Store whose log skips an entry.
type skipping struct{ actors.Actor }

func (s skipping) Receive(msg any) {
	if m, ok := msg.(store.Committed); ok && m.Index == 20 {
		m.Index++
		msg = m
	}
	s.Actor.Receive(msg)
}
