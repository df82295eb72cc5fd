package store

import (
	"cmp"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/heavytest"
	"github.com/orrery-scheduler/orrery/internal/restore"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// The operator retries and releases whatever the cluster allows. Each end has a witness, so nothing may succeed twice,
// and no chain may be left half done.
func TestNothingSucceedsTwiceThroughRetriesAndRestores_heavy(t *testing.T) {
	heavytest.Only(t)
	for seed := range uint64(400) {
		if !t.Run(fmt.Sprint(seed), func(t *testing.T) { newShop(t, seed).play(100) }) {
			return
		}
	}
}

// A step of the time moves the creation of open runs, so the backup and its witnesses disagree about it.
func TestNothingSucceedsTwiceThroughRestoresAndStepsOfTheTime_heavy(t *testing.T) {
	heavytest.Only(t)
	for seed := range uint64(200) {
		play := func(t *testing.T) {
			s := newShop(t, seed)
			s.now = 24 * time.Hour
			s.timeSteps = true
			s.play(100)
		}
		if !t.Run(fmt.Sprint(seed), play) {
			return
		}
	}
}

func TestNothingSucceedsTwiceIfTheArchiveIsReadLate_heavy(t *testing.T) {
	heavytest.Only(t)
	for seed := range uint64(200) {
		play := func(t *testing.T) {
			s := newShop(t, seed)
			s.readsLate = true
			s.play(100)
		}
		if !t.Run(fmt.Sprint(seed), play) {
			return
		}
	}
}

// shop is a cluster whose bookings begin a chain with a join, and that is restored and rebuilt at random.
type shop struct {
	*script
	test      *testing.T
	random    *rand.Rand
	cluster   string
	saved     *restoring
	archived  []*orrerypb.ArchiveRow
	keyOf     map[uint64]string // by root
	succeeded map[string]bool   // by job and key
	story     []string
	timeSteps bool
	readsLate bool // a new cluster reads the archive only after its restore
	recovers  bool // a lost cluster continues from the backup, as from the state of a survivor
}

func newShop(t *testing.T, seed uint64) *shop {
	s := &shop{
		test: t, random: rand.New(rand.NewPCG(seed, 0)), cluster: "OLD",
		keyOf: map[uint64]string{}, succeeded: map[string]bool{},
		script: scripted(t, "set-archive file:///a", "put pay overlap=queue", "put mail needs=pay overlap=queue",
			"put ship needs=pay overlap=queue", "put close needs=mail,ship overlap=queue"),
	}
	s.save()
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(strings.Join(s.story, "\n"))
		}
	})
	return s
}

func (s *shop) play(steps int) {
	for i := range steps {
		s.now += time.Second
		if s.timeSteps && s.random.IntN(10) == 0 {
			s.stepTime()
		}
		switch n := s.random.IntN(40); {
		case n < 3:
			s.try("book pay k%d by=ann", i)
		case n < 5:
			s.try("release-held pay")
		case n < 8:
			s.try("start pay")
		case n < 15:
			s.follow()
		case n < 37:
			if all := s.unfinished(); len(all) > 0 {
				s.advance(all[s.random.IntN(len(all))])
			}
		case n == 37:
			s.save()
		default:
			s.restore(n == 38)
		}
	}
	s.finish()
}

func (s *shop) stepTime() {
	by := time.Duration(s.random.IntN(120)-60) * time.Second
	if !s.try("set-clock by=%v", by) {
		s.test.Fatal("the time did not step")
	}
	s.now += by
}

// finish works until nothing is left to do. Then each payment must have its whole chain.
func (s *shop) finish() {
	s.try("release-held pay")
	for before := -1; before < len(s.story); {
		before = len(s.story)
		s.now += time.Second
		s.try("start pay")
		s.follow()
		for _, x := range s.unfinished() {
			s.advance(x)
		}
	}
	for _, key := range s.keyOf {
		if s.succeeded["pay "+key] && !s.succeeded["close "+key] {
			s.test.Fatalf("the chain of %s cannot be finished", key)
		}
	}
}

// try runs a line, and reports whether it has changed something.
func (s *shop) try(format string, args ...any) bool {
	line := fmt.Sprintf(format, args...)
	out, _, _ := strings.Cut(s.run(line), "\n")
	changed := strings.HasPrefix(out, "done")
	if changed {
		s.story = append(s.story, line+": "+out)
	}
	return changed
}

func (s *shop) save() {
	if s.cluster == "OLD" { // which the backup names
		s.saved = backUp(s.test, s.script)
		s.story = append(s.story, "save")
	}
}

// follow starts a job that is to run after another.
func (s *shop) follow() {
	rows := s.state.Outbox(math.MaxInt)
	if len(rows) > 0 {
		key := rows[s.random.IntN(len(rows))].Key
		s.try("chain %d %s", key.Parent, []string{"pay", "mail", "ship", "close"}[key.Child-1])
	}
}

// unfinished returns the executions that are open, or can be retried.
func (s *shop) unfinished() (all []*orrerypb.ExecutionRecord) {
	s.state.data.KV.View(func(t *kv.Tx) {
		for _, id := range records.AllIDs(t, records.Executions.Prefix) {
			x := load.Execution(t, id)
			s.keyOf[x.Root] = cmp.Or(BookingKeyOf(x), s.keyOf[x.Root])
			if x.Outcome != uint32(execution.OutcomeSucceeded) && x.RepairedBy == 0 {
				all = append(all, x)
			}
		}
	})
	return all
}

// advance starts, ends or retries an execution.
func (s *shop) advance(x *orrerypb.ExecutionRecord) {
	switch {
	case x.Outcome != 0:
		s.try("retry %d by=ann", x.Id)
	case !facts.HasSlots(x):
		s.try("assign %d on=m1", x.Id)
	case s.random.IntN(4) == 0:
		s.try("done %d fail", x.Id)
	case s.try("done %d ok", x.Id):
		work := x.JobName + " " + s.keyOf[x.Root]
		if s.succeeded[work] {
			s.test.Fatalf("%s has succeeded twice", work)
		}
		s.succeeded[work] = true
	}
}

// restore restores the backup into this cluster, or into a new one. Both read the archive, which lacks nothing.
func (s *shop) restore(isLost bool) {
	s.archived = append(s.archived, waitingRows(s.script)...)
	s.saved.at = s.now
	s.saved.with.Archived = restore.NewEvidence(s.saved.meta, s.saved.open)
	for _, row := range slices.Backward(s.archived) {
		s.saved.with.Archived.Add(row)
	}
	if isLost && s.recovers {
		s.recover()
		return
	}
	var unread *restore.Evidence
	if isLost && s.readsLate {
		unread = s.saved.leaveUnread()
	}
	if isLost {
		s.cluster = fmt.Sprint("NEW", len(s.story))
		s.script = scripted(s.test, "set-archive file:///a")
	}
	s.story = append(s.story, "restore into "+s.cluster)
	var plan []string
	s.script, plan = s.saved.into(s.cluster, s.script)
	s.story = append(s.story, "\t"+strings.Join(plan, "; "))
	if unread != nil {
		s.state.SkipIDs(restore.LastIDIn(unread) + restore.IDGap) // as setting the archive would
		s.learn(s.test, unread)
	}
}
