package actors

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	"github.com/orrery-scheduler/orrery/actors/internal/actortest"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// sinkLog is a log that only notes what it is asked.
type sinkLog struct {
	proposed []sunk
	verified []uint64
	chunks   []sunkChunk
	restored []error
	applied  uint64
}

type sunk struct {
	seq, term uint64
	entry     *orrerypb.Entry
}

type sunkChunk struct {
	id, index uint64
	chunk     []byte
	last      bool
}

func (l *sinkLog) Propose(seq, term uint64, data []byte) {
	entry, err := wire.DecodeEntry(data)
	if err != nil {
		panic(err)
	}
	l.proposed = append(l.proposed, sunk{seq, term, entry})
}
func (l *sinkLog) Verify(seq, term uint64) { l.verified = append(l.verified, seq) }
func (l *sinkLog) TransferLeadership()     {}
func (l *sinkLog) Servers() []string       { return nil }
func (l *sinkLog) Applied(index uint64)    { l.applied = index }
func (l *sinkLog) SnapshotChunk(id, index uint64, chunk []byte, last bool) {
	l.chunks = append(l.chunks, sunkChunk{id, index, slices.Clone(chunk), last})
}
func (l *sinkLog) Restored(_ uint64, err error) { l.restored = append(l.restored, err) }

func newTestProposer() (*actortest.Env, *sinkLog) {
	env, log := newFakeEnv("m1"), &sinkLog{}
	env.Actor = NewProposer(env, log)
	env.Give(Start{})
	return env, log
}

// command returns a command with a recognizable number.
func command(n uint64) *orrerypb.Command {
	return &orrerypb.Command{Body: &orrerypb.Command_Cancel{Cancel: &orrerypb.Cancel{Execution: n}}}
}

func propose(term, n uint64) Propose {
	return Propose{ReplyTo: "asker", Ref: n, Term: term, Command: command(n)}
}

// commandsOf are the numbers of an entry's commands.
func commandsOf(e *orrerypb.Entry) (numbers []uint64) {
	for _, c := range e.GetCommands() {
		numbers = append(numbers, c.GetCancel().GetExecution())
	}
	return numbers
}

func answersFor(e *orrerypb.Entry) []*orrerypb.Answer {
	answers := make([]*orrerypb.Answer, len(e.GetCommands()))
	for i, n := range commandsOf(e) {
		answers[i] = &orrerypb.Answer{Execution: n}
	}
	return answers
}

// proposerWorld is the Proposer against a log that may do anything, and what is known
// of each command.
type proposerWorld struct {
	env  *actortest.Env
	log  *sinkLog
	term uint64

	asked   uint64
	fates   map[uint64]Fate
	flying  []sunk          // without a fate from the log
	applied map[uint64]bool // commands that came out of the log
}

// outcomes records the Proposer's replies, and checks that each is unique and true.
func (w *proposerWorld) outcomes(t *rapid.T) {
	for ; len(w.log.proposed) > 0; w.log.proposed = w.log.proposed[1:] {
		entry := w.log.proposed[0]
		if entry.term != w.term {
			t.Fatalf("entry %d was proposed under term %d, held is %d", entry.seq, entry.term, w.term)
		}
		w.flying = append(w.flying, entry)
	}
	for _, p := range actortest.OfType[Proposed](w.env.Taken()) {
		if fate, reported := w.fates[p.Ref]; reported {
			t.Fatalf("command %d got fate %d after %d", p.Ref, p.Fate, fate)
		}
		w.fates[p.Ref] = p.Fate
		if (p.Fate == FateApplied) != (w.applied[p.Ref]) {
			t.Fatalf("command %d got fate %d; it came out of the log: %v", p.Ref, p.Fate, w.applied[p.Ref])
		}
		if p.Fate == FateApplied && p.Answer.GetExecution() != p.Ref {
			t.Fatalf("command %d got the answer of command %d", p.Ref, p.Answer.GetExecution())
		}
	}
}

// TestProposerGivesEachCommandOneTrueOutcome: exactly one outcome a command; applied
// only from an entry that came out of the log; refused only what never does.
func TestProposerGivesEachCommandOneTrueOutcome(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := &proposerWorld{fates: map[uint64]Fate{}, applied: map[uint64]bool{}}
		w.env, w.log = newTestProposer()
		t.Repeat(map[string]func(*rapid.T){
			"": w.outcomes,
			"gain": func(t *rapid.T) {
				w.term += 1 + uint64(rapid.IntRange(0, 2).Draw(t, "skipped terms"))
				w.env.Give(LeadershipGained{Term: w.term})
			},
			"lose": func(t *rapid.T) {
				w.env.Give(LeadershipLost{Term: w.term - uint64(rapid.IntRange(0, 1).Draw(t, "older"))})
			},
			"propose": func(t *rapid.T) {
				for range rapid.IntRange(1, 700).Draw(t, "commands") {
					w.asked++
					w.env.Give(propose(w.term-uint64(rapid.IntRange(0, 20).Draw(t, "older")/20), w.asked))
				}
			},
			"comes out of the log, late or not": func(t *rapid.T) {
				if len(w.flying) == 0 {
					t.Skip()
				}
				i := rapid.IntRange(0, len(w.flying)-1).Draw(t, "entry")
				entry := w.flying[i]
				w.flying = slices.Delete(w.flying, i, i+1)
				for _, n := range commandsOf(entry.entry) {
					fate, reported := w.fates[n]
					if reported && fate == FateRefused {
						t.Fatalf("command %d was refused and came out of the log", n)
					}
					w.applied[n] = !reported
				}
				w.env.Give(Applied{Seq: entry.seq, Answers: answersFor(entry.entry)})
			},
			"refused": func(t *rapid.T) {
				if len(w.flying) == 0 {
					t.Skip()
				}
				entry := w.flying[len(w.flying)-1]
				w.flying = w.flying[:len(w.flying)-1]
				w.env.Give(store.ProposalFailed{Seq: entry.seq})
			},
			"unknown": func(t *rapid.T) { // it may come out of the log later
				if len(w.flying) == 0 {
					t.Skip()
				}
				w.env.Give(store.ProposalFailed{Seq: w.flying[0].seq, Unknown: true})
			},
			"time": func(t *rapid.T) { w.env.Pass(proposeDeadline / 3) },
			"stale timer": func(t *rapid.T) {
				if n := len(w.env.Spent); n > 0 {
					w.env.Fire(w.env.Spent[rapid.IntRange(0, n-1).Draw(t, "timer")])
				}
			},
		})
		w.env.Give(LeadershipLost{Term: w.term})
		w.outcomes(t)
		for n := uint64(1); n <= w.asked; n++ {
			if _, reported := w.fates[n]; !reported {
				t.Fatalf("no outcome for command %d", n)
			}
		}
	})
}

func TestProposerKeepsTheOrderOfCommands(t *testing.T) {
	env, log := newTestProposer()
	env.Give(LeadershipGained{Term: 1})
	var want, got []uint64
	for n := range uint64(3000) {
		env.Give(propose(1, n))
		want = append(want, n)
	}
	for i := 0; i < len(log.proposed); i++ {
		got = append(got, commandsOf(log.proposed[i].entry)...)
		env.Give(Applied{Seq: log.proposed[i].seq, Answers: answersFor(log.proposed[i].entry)})
	}
	if !slices.Equal(want, got) {
		t.Fatalf("%d commands came out as %v…", len(want), got[:10])
	}
	if n := len(log.proposed); n != maxInFlight+(3000-maxInFlight+maxBatch-1)/maxBatch {
		t.Errorf("3000 commands went in %d entries", n)
	}
}

func TestProposerBatches(t *testing.T) {
	fill := func(env *actortest.Env) { // the first commands fill all entries in flight
		for n := range uint64(maxInFlight) {
			env.Give(propose(1, n))
		}
	}
	t.Run("at most 512 commands an entry", func(t *testing.T) {
		env, log := newTestProposer()
		env.Give(LeadershipGained{Term: 1})
		fill(env)
		for n := range uint64(maxBatch + 1) {
			env.Give(propose(1, 100+n))
		}
		env.Give(Applied{Seq: 1, Answers: answersFor(log.proposed[0].entry)})
		if n := len(log.proposed[maxInFlight].entry.GetCommands()); n != maxBatch {
			t.Fatalf("%d commands in an entry", n)
		}
	})
	t.Run("at most 1 MB an entry, and one command at least", func(t *testing.T) {
		env, log := newTestProposer()
		env.Give(LeadershipGained{Term: 1})
		fill(env)
		big := func(ref uint64, size int) Propose {
			p := propose(1, ref)
			p.Command.RequestId = strings.Repeat("x", size)
			return p
		}
		env.Give(
			big(10, actor.MaxEntryBytes/2), big(11, actor.MaxEntryBytes/2), big(12, actor.MaxEntryBytes+1), big(13, 1),
		)
		var sizes []int
		for i := range maxInFlight {
			env.Give(Applied{Seq: uint64(i + 1), Answers: answersFor(log.proposed[i].entry)})
		}
		for _, p := range log.proposed[maxInFlight:] {
			sizes = append(sizes, len(p.entry.GetCommands()))
		}
		if !slices.Equal(sizes, []int{1, 1, 1, 1}) {
			t.Fatalf("entries of %v commands", sizes)
		}
	})
	t.Run("an entry carries term, ticket and version", func(t *testing.T) {
		env, log := newTestProposer()
		env.Give(LeadershipGained{Term: 7}, propose(7, 1))
		e := log.proposed[0].entry
		got := fmt.Sprintln(
			e.GetTerm(),
			e.GetNeedsVersion(),
			e.GetTicket().GetMember(),
			e.GetTicket().GetIncarnation(),
			e.GetTicket().GetSeq(),
		)
		if got != fmt.Sprintln(7, store.FirstVersion, "m1", 1, 1) {
			t.Fatal(got)
		}
	})
}

func TestProposerRefusesImmediately(t *testing.T) {
	for name, test := range map[string]struct {
		before []any
		term   uint64
	}{
		"without a leadership":             {nil, 1},
		"for a leadership that is over":    {[]any{LeadershipGained{Term: 2}}, 1},
		"for a leadership that is to come": {[]any{LeadershipGained{Term: 2}}, 3},
		"after the leadership was lost":    {[]any{LeadershipGained{Term: 2}, LeadershipLost{Term: 2}}, 2},
	} {
		t.Run(name, func(t *testing.T) {
			env, log := newTestProposer()
			env.Give(test.before...)
			env.Give(propose(test.term, 1))
			reported := actortest.OfType[Proposed](env.Taken())
			if len(reported) != 1 || reported[0].Fate != FateRefused || len(log.proposed) != 0 {
				t.Fatalf("sent %v, proposed %v", reported, log.proposed)
			}
		})
	}
	t.Run("beyond the bound of the queue", func(t *testing.T) {
		env, _ := newTestProposer()
		env.Give(LeadershipGained{Term: 1})
		for n := range uint64(maxInFlight + maxQueue) {
			env.Give(propose(1, n))
		}
		if reported := env.Taken(); len(reported) != 0 {
			t.Fatalf("%d were answered before the bound", len(reported))
		}
		env.Give(propose(1, 1<<20))
		if reported := actortest.OfType[Proposed](env.Taken()); len(reported) != 1 || reported[0].Fate != FateRefused {
			t.Fatalf("sent %v", reported)
		}
	})
}

// Term 0 never counts as a leadership.
func TestProposerRefusesTermZero(t *testing.T) {
	env, log := newTestProposer()
	env.Give(propose(0, 1))
	reported := actortest.OfType[Proposed](env.Taken())
	if len(reported) != 1 || reported[0].Fate != FateRefused || len(log.proposed) != 0 {
		t.Fatalf("sent %v", reported)
	}
}

// A failed proposal is reported immediately, and lets the next entry be proposed.
func TestProposerReportsFailures(t *testing.T) {
	for _, unknown := range []bool{false, true} {
		env, log := newTestProposer()
		env.Give(LeadershipGained{Term: 1})
		for n := range uint64(maxInFlight + 1) {
			env.Give(propose(1, n))
		}
		env.Give(store.ProposalFailed{Seq: 2, Unknown: unknown})
		want := map[bool]Fate{false: FateRefused, true: FateUnknown}[unknown]
		reported := actortest.OfType[Proposed](env.Taken())
		if len(reported) != 1 || reported[0].Fate != want ||
			reported[0].Ref != 1 || len(log.proposed) != maxInFlight+1 {
			t.Fatalf("sent %v, %d entries", reported, len(log.proposed))
		}
		env.Give(LeadershipLost{Term: 1})
		if len(env.Armed) != 0 {
			t.Fatalf("%d timers are left", len(env.Armed))
		}
	}
}

func TestProposerTimesOut(t *testing.T) {
	env, _ := newTestProposer()
	env.Give(LeadershipGained{Term: 1})
	for n := range uint64(maxInFlight + 1) {
		env.Give(propose(1, n))
	}
	env.Pass(proposeDeadline - 1)
	if reported := env.Taken(); len(reported) != 0 {
		t.Fatalf("sent %v before the deadline", reported)
	}
	env.Pass(1)
	fates := map[Fate]int{}
	for _, p := range actortest.OfType[Proposed](env.Taken()) {
		fates[p.Fate]++
	}
	if fates[FateUnknown] != maxInFlight || fates[FateRefused] != 1 {
		t.Fatalf("what was proposed is unknown, what was not is refused; sent %v", fates)
	}
}

func TestWritesOfJobsShareTheNextEntry(t *testing.T) {
	env, log := newTestProposer()
	put := func(n uint64) Propose {
		return Propose{
			ReplyTo: "asker",
			Ref:     n,
			Term:    1,
			Command: &orrerypb.Command{Body: &orrerypb.Command_PutJob{PutJob: &orrerypb.PutJob{}}},
		}
	}
	wantEntries := func(when string, want ...int) {
		t.Helper()
		var sizes []int
		for _, p := range log.proposed {
			sizes = append(sizes, len(p.entry.GetCommands()))
		}
		if !slices.Equal(sizes, want) {
			t.Fatalf("%s: entries of %v commands, want %v", when, sizes, want)
		}
	}
	env.Give(LeadershipGained{Term: 1}, put(1), put(2), put(3))
	wantEntries("while the first is in flight", 1)
	env.Give(Applied{Index: 1, Seq: 1, Answers: []*orrerypb.Answer{{}}}, put(4))
	wantEntries("after it", 1, 2)
	env.Give(propose(1, 5))
	wantEntries("with another command", 1, 2, 2)
	for n := range uint64(maxBatch) {
		env.Give(put(6 + n))
	}
	wantEntries("with enough for an entry", 1, 2, 2, maxBatch)
}
