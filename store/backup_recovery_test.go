package store

import (
	"bytes"
	"fmt"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/internal/heavytest"
	"github.com/orrery-scheduler/orrery/internal/restore"
)

func TestNothingSucceedsTwiceThroughRecoveries_heavy(t *testing.T) {
	heavytest.Only(t)
	for seed := range uint64(200) {
		play := func(t *testing.T) {
			s := newShop(t, seed)
			s.recovers = true
			s.play(100)
		}
		if !t.Run(fmt.Sprint(seed), play) {
			return
		}
	}
}

// recover continues with a survivor that has only the saved state.
func (s *shop) recover() {
	s.story = append(s.story, "recover")
	survivor, with := newState(s.test), s.saved.with
	must(survivor.Restore(bytes.NewReader(s.saved.backup)))
	survivor.data.BackupOf = ""
	survivor.MarkRecovered()
	survivor.AdaptRecovered(Raised{
		Index: 500, Term: 2, Floor: epoch.Add(s.now), SkipMissed: true, With: restore.Options{Archived: with.Archived},
	})
	s.script = scripted(s.test)
	must(s.state.Restore(bytes.NewReader(written(survivor, 1000))))
	if err := s.state.CheckInvariants(); err != nil {
		s.test.Fatal(err)
	}
	if a := s.state.Meta().Archive; a.GetLocation() == nil || a.Recovered {
		s.test.Fatalf("the archive is %v", a)
	}
	s.now = s.saved.at + time.Second
	s.index = 1000
	s.term = 2
}
