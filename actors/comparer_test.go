package actors

import (
	"slices"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/actors/internal/actortest"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// votersLog is a log with voters, which counts the requests to transfer its leadership.
type votersLog struct {
	sinkLog
	voters    []string
	transfers int
}

func (l *votersLog) Servers() []string   { return l.voters }
func (l *votersLog) TransferLeadership() { l.transfers++ }

// comparerHarness is the Comparer of m1, with its ports.
type comparerHarness struct {
	*actortest.Env
	log      *votersLog
	own      HashRead // what the Store answers
	diverged uint64
	copied   uint64
	rebuilds []string
}

func (c *comparerHarness) Copied() uint64 { return c.copied }

func (c *comparerHarness) Confirm(index uint64) {
	if c.copied <= index {
		c.copied = 0
	}
}

func (c *comparerHarness) SetDiverged(index uint64) { c.diverged = index }
func (c *comparerHarness) Rebuild(from string)      { c.rebuilds = append(c.rebuilds, from) }

func newComparerHarness(voters string, diverged uint64) *comparerHarness {
	c := &comparerHarness{
		Env: newFakeEnv("m1"), log: &votersLog{voters: strings.Fields(voters)}, diverged: diverged,
		own: HashRead{Index: 50, Term: 2, Hash: 'a', Known: true, Leader: "m2"},
	}
	c.Actor = NewComparer(c.Env, c.log, c, diverged)
	c.Give(Start{})
	return c
}

// ask begins the next round, and returns its questions.
func (c *comparerHarness) ask() (asked []actortest.Message) {
	c.Pass(c.NextTimer().At - c.Uptime)
	c.Taken()
	c.Give(c.own)
	return c.Taken()
}

// round runs a round. There is a word for each other voter: its hash, a letter, followed by a digit if it
// was chosen at that index and by ' if it is a copy; or - for no answer.
func (c *comparerHarness) round(answers string) (verdict Verdict) {
	asked := c.ask()
	for i, word := range strings.Fields(answers) {
		q := asked[i].Msg.(*orrerypb.AskHash)
		known := &orrerypb.HashKnown{Member: asked[i].To.Member, Round: q.Round, Index: q.Index, Hash: uint64(word[0])}
		word, known.Copy = strings.CutSuffix(word, "'")
		if word != "-" {
			if len(word) > 1 {
				known.Chosen = uint64(word[1] - '0')
			}
			c.Give(known)
		}
	}
	if strings.Contains(answers, "-") {
		c.Pass(answerWithin)
	}
	for _, e := range c.TakenEvents() {
		if compared, ok := e.(Compared); ok {
			verdict = compared.Verdict
		}
	}
	return verdict
}

func TestVerdictsOfAComparison(t *testing.T) {
	const two, three, five = "m1 m2", "m1 m2 m3", "m1 m2 m3 m4 m5"
	for name, test := range map[string]struct {
		voters, answers string // m1 has the state a, and m2 leads
		want            Verdict
		from            string
	}{
		"alone":                       {"m1", "", VerdictAgrees, ""},
		"all agree":                   {three, "a a", VerdictAgrees, ""},
		"another differs":             {three, "b a", VerdictAgrees, ""},
		"one is down":                 {three, "- a", VerdictAgrees, ""},
		"two are down":                {three, "- -", VerdictUnknown, ""},
		"it differs":                  {three, "b b", VerdictDiverged, "m2"},
		"it differs, one is down":     {three, "b -", VerdictSplit, ""},
		"three states":                {three, "b c", VerdictSplit, ""},
		"two servers":                 {two, "b", VerdictSplit, ""},
		"two of five are no majority": {five, "b b - -", VerdictSplit, ""},
		"the leader differs too":      {five, "c b b b", VerdictDiverged, ""},
		"another was chosen":          {three, "b c1", VerdictDiverged, "m3"},
		"the later choice counts":     {three, "b2 c1", VerdictDiverged, "m2"},
		"it has the chosen state":     {five, "b c d a1", VerdictAgrees, ""},
		"a non-voter differs":         {"m2 m3 m4", "b b -", VerdictDiverged, "m2"},
		"a non-voter does not count":  {"m2 m3 m4", "a b -", VerdictSplit, ""},
	} {
		t.Run(name, func(t *testing.T) {
			c := newComparerHarness(test.voters, 0)
			got := c.round(test.answers)
			if got != test.want || strings.Join(c.rebuilds, " ") != test.from ||
				(c.diverged == 50) != (got == VerdictDiverged) {
				t.Errorf("verdict %d, diverged at %d, rebuilt from %v; want %d and %q",
					got, c.diverged, c.rebuilds, test.want, test.from)
			}
		})
	}
}

func TestACopyHasNoVote(t *testing.T) {
	const three, five = "m1 m2 m3", "m1 m2 m3 m4 m5"
	for name, test := range map[string]struct {
		voters, answers string // m1 has the state a, and m2 leads
		copied          uint64 // m1's, which compares at index 50
		want            Verdict
		stillCopied     uint64
	}{
		"the leader and its copy":          {three, "b b'", 0, VerdictSplit, 0},
		"it and its copy":                  {three, "b a'", 0, VerdictSplit, 0},
		"it is the copy":                   {three, "a b", 40, VerdictSplit, 40},
		"two votes and two copies of five": {five, "b b b' b'", 0, VerdictSplit, 0},
		"three votes of five":              {five, "b b b b'", 0, VerdictDiverged, 0},
		"a copy is outvoted":               {three, "b b", 40, VerdictDiverged, 40},
		"all agree":                        {three, "a a", 40, VerdictAgrees, 0},
		"all agree, and all are copies":    {three, "a' a'", 40, VerdictAgrees, 0},
		"a majority agrees without it":     {five, "a a a b", 40, VerdictAgrees, 0},
		"its state is chosen":              {three, "a1 b", 40, VerdictAgrees, 0},
		"one that may differ is down":      {three, "a -", 40, VerdictAgrees, 40},
		"the copy came during the round":   {three, "a a", 60, VerdictAgrees, 60},
		"a non-voter differs from all":     {"m2 m3", "b b'", 0, VerdictDiverged, 0},
		"alone":                            {"m1", "", 40, VerdictAgrees, 0},
	} {
		t.Run(name, func(t *testing.T) {
			c := newComparerHarness(test.voters, 0)
			c.copied = test.copied
			got := c.round(test.answers)
			if got != test.want || c.copied != test.stillCopied {
				t.Errorf("verdict %d, a copy from %d; want %d and %d", got, c.copied, test.want, test.stillCopied)
			}
		})
	}
}

func TestACopyEndsNoDoubt(t *testing.T) {
	c := newComparerHarness("m1 m2 m3", 0)
	c.round("b a'")
	if got := c.round("- a'"); got != VerdictUnknown {
		t.Errorf("the other state of a split is down: verdict %d", got)
	}
	c.round("b1 a'")
	c.Give(Rebuilt{From: "m2", Err: "no answer"})
	c.round("- a'")
	if c.diverged == 0 {
		t.Error("its own copy has put it back in use")
	}
	c = newComparerHarness("m1 m2 m3", 50)
	if c.round("- a'") != VerdictUnknown {
		t.Error("its own copy has put it back in use after a restart")
	}
}

func TestARebuiltStateIsUsedWhileAServerIsDown(t *testing.T) {
	c := newComparerHarness("m1 m2 m3", 0)
	c.round("b b")
	c.copied = 50
	c.own.Hash = 'b'
	c.Give(Rebuilt{From: "m2"})
	c.round("b -")
	if c.diverged != 0 || c.copied != 50 {
		t.Errorf("diverged at %d, a copy from %d", c.diverged, c.copied)
	}
}

func TestACopySaysThatItIsOne(t *testing.T) {
	c := newComparerHarness("m1 m2 m3", 0)
	asked := c.ask()[0].Msg.(*orrerypb.AskHash)
	for _, copied := range []uint64{0, 40} {
		c.copied = copied
		c.Give(HashRead{Asked: asked, Known: true})
		if sent := c.Taken(); len(sent) != 1 || sent[0].Msg.(*orrerypb.HashKnown).GetCopy() != (copied > 0) {
			t.Errorf("after a copy of entry %d, it sent %v", copied, sent)
		}
	}
}

func TestAnswersOfEarlierRoundsDoNotCount(t *testing.T) {
	c := newComparerHarness("m1 m2 m3", 0)
	old := c.ask()[0].Msg.(*orrerypb.AskHash)
	c.Pass(answerWithin)
	c.ask()
	for _, name := range []string{"m2", "m3"} {
		c.Give(&orrerypb.HashKnown{Member: name, Round: old.Round, Index: old.Index, Hash: 'b'})
	}
	c.Pass(answerWithin)
	if c.diverged != 0 {
		t.Error("it has diverged")
	}
}

func TestOnlyAgreementPutsAStateBackInUse(t *testing.T) {
	c := newComparerHarness("m1 m2 m3", 60) // it has restarted
	if asked := c.ask(); asked != nil {
		t.Fatalf("it compares a state from before the difference: %v", asked)
	}
	c.own.Index = 60
	for _, answers := range []string{"- -", "b -", "b c"} {
		c.round(answers)
		if c.diverged != 60 {
			t.Fatalf("in use after %q", answers)
		}
	}
	c.round("a -")
	if c.diverged != 0 ||
		!slices.Contains(c.Taken(), actortest.Message{To: Address{Actor: StoreName}, Msg: SetDiverged{}}) {
		t.Error("not in use")
	}
}

func TestRebuildsArePacedAndRepeated(t *testing.T) {
	c := newComparerHarness("m1 m2 m3", 0)
	c.round("b b")
	if c.NextTimer() != nil {
		t.Fatal("it compares during a rebuild")
	}
	c.Give(Rebuilt{From: "m2", Err: "no answer"})
	failed := c.Uptime
	for range 100 {
		if len(c.rebuilds) == 1 {
			c.round("b b")
		}
	}
	if len(c.rebuilds) != 2 || c.Uptime-failed != rebuildEvery {
		t.Errorf("rebuilt from %v, after %v", c.rebuilds, c.Uptime-failed)
	}
}

func TestAChoiceLastsFromASplitToAMajority(t *testing.T) {
	c := newComparerHarness("m1 m2 m3", 0)
	offered := func() bool {
		c.Taken()
		c.Give(HashRead{Asked: &orrerypb.AskHash{Member: "m2"}, Known: true})
		return c.Taken()[0].Msg.(*orrerypb.HashKnown).GetChosen() != 0
	}
	c.round("a a")
	c.Give(ChooseState{})
	if c.round("b c") != VerdictSplit || offered() {
		t.Fatal("a choice without a split has an effect")
	}
	c.Give(ChooseState{})
	if c.round("b c") != VerdictAgrees || !offered() {
		t.Fatal("the choice has no effect")
	}
	c.round("a c")
	if offered() {
		t.Error("the choice lasts")
	}
}

func newDivergedStore(t *testing.T, voters string) (*actortest.Env, *votersLog) {
	env, _, state := newTestStore(t)
	log := &votersLog{voters: strings.Fields(voters)}
	all := Ports{Server: true, Log: log, State: state, Diverged: 1}.Actors()
	env.Actor = all[slices.IndexFunc(all, func(a Named) bool { return a.Name == StoreName })].New(env)
	env.Give(Start{}, timeHeard(env))
	return env, log
}

func TestADivergedStoreNeitherAnswersNorLeads(t *testing.T) {
	env, log := newDivergedStore(t, "m1 m2 m3")
	refused := func() bool {
		env.Taken()
		env.Give(Read{
			ReplyTo: GatewayName,
			Request: &orrerypb.Request{Body: &orrerypb.Request_Status{Status: &orrerypb.StatusRequest{}}},
		})
		return env.Taken()[0].Msg.(ReadDone).Response.GetAnswer().GetCode() == string(check.Unavailable)
	}
	env.Give(store.LeadershipGained{Term: 2})
	if sent := env.Taken(); sent != nil || log.transfers != 1 || !refused() {
		t.Fatalf("sent %v, %d transfers, refused: %v", sent, log.transfers, refused())
	}
	env.Give(SetDiverged{}, store.LeadershipLost{Term: 2})
	if sent := env.Taken(); sent != nil || refused() {
		t.Fatalf("back in use: sent %v, refused: %v", sent, refused())
	}
	env.Give(store.LeadershipGained{Term: 3})
	env.Taken()
	env.Give(SetDiverged{true})
	sent := env.Taken()
	if len(sent) != len(leaderActors) || sent[0].Msg != (LeadershipLost{Term: 3}) || log.transfers != 2 || !refused() {
		t.Fatalf("as the leader: sent %v, %d transfers", sent, log.transfers)
	}
}

func TestTheOnlyServerLeadsInTheTermThatItDeclined(t *testing.T) {
	env, _ := newDivergedStore(t, "m1")
	env.Give(store.LeadershipGained{Term: 2}, SetDiverged{})
	if sent := env.Taken(); len(sent) == 0 || sent[0].Msg.(LeadershipGained).Term != 2 {
		t.Errorf("sent %v", sent)
	}
}

func TestAStoreThatIsBehindAnswersAtTheIndex(t *testing.T) {
	env, _, state := newTestStore(t)
	env.Give(ReadHash{&orrerypb.AskHash{Member: "m2", Index: 2, Term: 1}}, committed(1, 1, nil, pauseCommand(false)))
	if sent := env.Taken(); sent != nil {
		t.Fatalf("sent %v", sent)
	}
	env.Give(committed(2, 1, nil, pauseCommand(true)))
	want := state.Hash()
	env.Give(committed(3, 1, nil, pauseCommand(false)))
	if sent := env.Taken(); len(sent) != 1 || sent[0].Msg.(HashRead).Hash != want {
		t.Errorf("sent %v, want the hash %x", sent, want)
	}
}
