package store

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// onLatest runs a line, in which # stands for the latest execution.
func onLatest(t *testing.T, s *script, lines ...string) {
	t.Helper()
	for _, line := range lines {
		s.do(t, strings.ReplaceAll(line, "#", fmt.Sprint(s.state.Meta().LastExecution)))
	}
}

func itemsOfLatest(s *script) (items []string) {
	for _, item := range s.wholeExecution(s.state.Meta().LastExecution).Rerun {
		items = append(items, item.Text)
	}
	return items
}

func wantInPlan(t *testing.T, plan []string, lines ...string) {
	t.Helper()
	for _, line := range lines {
		if !slices.Contains(plan, line) {
			t.Errorf("%q is not in %q", line, plan)
		}
	}
}

// witnessed restores a backup into its own cluster, and into a new one that reads the archive.
func witnessed(t *testing.T, r *restoring, s *script, check func(t *testing.T, got *script, plan []string)) {
	t.Run("its own cluster", func(t *testing.T) {
		got, plan := r.into("OLD", s)
		check(t, got, plan)
	})
	t.Run("the archive", func(t *testing.T) {
		r.readArchive(s)
		got, plan := r.into("NEW", scripted(t))
		check(t, got, plan)
	})
}

func TestAHeldBookingAndItsInterruptedRunAreSettledTogether(t *testing.T) {
	r := backUp(t, scripted(t, "put charge", "put receipt needs=charge", "book charge k", "assign 1 on=m1"))
	for _, c := range []struct{ first, booking, second string }{
		{"retry 1", "k started", "release-held charge k"},
		{"mark-done 1", "k succeeded", "release-held charge k"},
		{"release-held charge k; start charge", "k started", "retry 1"},
		{"release-held charge k; retry 1", "k started", "retry 1"},
		{"discard-held charge k; mark-done 1", "k succeeded", "retry 1"},
	} {
		t.Run(c.first, func(t *testing.T) {
			s, _ := r.into("NEW", scripted(t))
			s.do(t, strings.Split(c.first, "; ")...)
			wantLines(t, bookingsOf(s, "charge"), c.booking)
			begins(t, s.run(c.second), "conflict")
			if _, j := s.state.InForce("charge"); j.Bookings != 0 || j.Open > 1 {
				t.Errorf("the job is %v", j)
			}
		})
	}
	t.Run("and stay so in a second restore", func(t *testing.T) {
		s, _ := r.into("NEW", scripted(t))
		onLatest(t, s, "release-held charge k", "start charge", "work # ok")
		s, _ = r.into("NEW", s)
		wantLines(t, bookingsOf(s, "charge"), "k succeeded")
		begins(t, s.run("retry 1"), "conflict")
	})
}

func TestABookingThatFailedSinceKeepsItsItems(t *testing.T) {
	s := scripted(t, "set-archive file:///a", "put a each=x,y parallel=1")
	r := backUp(t, s)
	s.do(t, "book a k", "assign 1 on=m1", "done 1 ok", "assign 1 on=m1 slot=1", "done 1 fail slot=1")
	witnessed(t, r, s, func(t *testing.T, got *script, _ []string) {
		got.within(func(tx *txn.Tx) { applyUnchecked(tx, &orrerypb.Repair{Job: "a", Booking: "k"}) })
		wantLines(t, itemsOfLatest(got), "y")
	})
}

func TestFailuresThatARestoreRepeatsAreNotInARow(t *testing.T) {
	s := scripted(t, "set-archive file:///a", "put a pause_after=2")
	r := backUp(t, s)
	s.do(t, "book a x", "work 1 fail", "book a y", "work 2 ok", "book a z", "work 3 fail")
	witnessed(t, r, s, func(t *testing.T, got *script, _ []string) {
		if _, j := got.state.InForce("a"); j.PausedAfter || j.Kept != 2 {
			t.Errorf("the job is %v", j)
		}
	})
}

func TestAChainThatBeganSinceGoesOn(t *testing.T) {
	s := scripted(t, "put root", "put left needs=root", "put right needs=root", "put join needs=left,right")
	r := backUp(t, s)
	s.do(t, "run root", "work 1 ok", "chain 1 left", "chain 1 right", "work 3 ok")
	for _, line := range []string{"check", "assign 2 on=m1"} { // left waits, and then runs
		s.run(line)
		got, plan := r.into("OLD", s)
		wantLines(t, plan, "continue execution left 2", "skip execution right 3 has_run", "skip execution root 1 has_run")
		got.run("assign 2 on=m1")
		got.do(t, "done 2 ok", "chain 1 join")
		if _, j := got.state.InForce("join"); j.Open != 1 {
			t.Errorf("after %q, the join is %v", line, j)
		}
	}
}

func TestARebuildNamesTheJobsThatHaveNotFollowedABooking(t *testing.T) {
	s := scripted(t, "set-archive file:///a", "put order", "put ship needs=order")
	r := backUp(t, s)
	s.do(t, "book order done", "work 1 ok", "chain 1 ship", "work 2 ok", "book order open", "work 3 ok", "chain 3 ship")
	r.readArchive(s)
	got, plan := r.into("NEW", scripted(t))
	wantLines(t, plan, "skip booking order done,open has_run", "skip execution order 3 has_run",
		"drop execution ship 3 follows", "revive job order,ship")
	onLatest(t, got, "retry #", "work # ok")

	r.readArchive(s)
	_, plan = r.into("NEW", got)
	if slices.Contains(plan, "drop execution ship 3 follows") {
		t.Errorf("a second restore offers it again: %q", plan)
	}
}

func TestARetryWithAnUnknownEndIsHeld(t *testing.T) {
	s := scripted(t, "set-archive file:///a", "put charge overlap=allow", "put manual")
	s.do(t, "book charge before", "work 1 fail", "run manual", "work 2 fail")
	r := backUp(t, s)
	s.do(t, "book charge since", "work 3 fail", "book charge again", "work 4 fail",
		"retry 4 by=ann", "work 5 fail", "retry 1 by=ann", "retry 2 by=ann", "retry 3 by=ann")
	r.readArchive(s)
	got, plan := r.into("NEW", scripted(t))
	wantInPlan(t, plan, "hold booking charge before,since retried", "hold execution manual 7 retried",
		"skip booking charge again has_run")
	wantLines(t, bookingsOf(got, "charge"), "again failed", "before held", "since held")
	for _, original := range []string{"1", "2", "3"} {
		begins(t, got.run("retry "+original), "conflict")
	}
	wantInPlan(t, undoneWork(got), "manual in_doubt")

	r.with.Archived = nil
	got, plan = r.into("OLD", s)
	wantInPlan(t, plan, "continue execution charge 6,8", "continue execution manual 7")
	got.do(t, "work 6 ok", "work 8 ok")
	wantLines(t, bookingsOf(got, "charge"), "again failed", "before succeeded", "since succeeded")
}

func TestThePlanNamesTheKeysThatGoWithTheirJob(t *testing.T) {
	s := scripted(t, "set-archive file:///a")
	r := backUp(t, s)
	s.do(t, "put new", "book new k", "work 1 ok")
	witnessed(t, r, s, func(t *testing.T, _ *script, plan []string) { wantInPlan(t, plan, "drop booking new k has_run") })
}

func TestAHeldBookingCanBeMovedAndStaysHeld(t *testing.T) {
	s, _ := backUp(t, scripted(t, "put a", "book a k at=1m")).into("NEW", scripted(t))
	s.do(t, "book a k at=5h")
	wantLines(t, bookingsOf(s, "a"), "k held")
	s.do(t, "release-held a")
	s.run("start a")
	wantLines(t, bookingsOf(s, "a"), "k waits")
}

func TestAJobThatHasLeftTheHistoryIsNotOfferedAgain(t *testing.T) {
	s := scripted(t, "put order", "put mail needs=order history=1", "put ship needs=order")
	r := backUp(t, s)
	s.do(t, "book order k", "work 1 ok", "chain 1 mail", "work 2 ok", "run mail", "work 3 ok", "clear mail", "chain 1 ship",
		"assign 4 on=m1")
	_, plan := r.into("OLD", s)
	wantLines(t, plan, "continue execution ship 4", "skip booking order k has_run")
}

func TestAHeldRetryRunsOnlyItsOpenItems(t *testing.T) {
	s := scripted(t, "set-archive file:///a", "put a each=x,y parallel=1")
	s.do(t, "book a k", "assign 1 on=m1", "done 1 ok", "assign 1 on=m1 slot=1", "done 1 fail slot=1")
	r := backUp(t, s)
	s.do(t, "retry 1 by=ann")
	r.readArchive(s)
	got, _ := r.into("NEW", scripted(t))
	got.do(t, "release-held a", "start a")
	wantLines(t, itemsOfLatest(got), "y")
}

func TestAWithdrawnRetryIsNotInDoubt(t *testing.T) {
	s := scripted(t, "put a", "book a k", "assign 1 on=m1", "lost 1")
	r := backUp(t, s)
	s.do(t, "retry 1 by=ann", "still-runs 1", "done 1 fail")
	got, _ := r.into("OLD", s)
	wantLines(t, bookingsOf(got, "a"), "k failed")
}

// The first restore was of the wrong snapshot, and has taken the runs out of the history.
func TestARestoreAfterAnOlderOneRepeatsNothing(t *testing.T) {
	for name, first := range map[string]string{"with rows that wait": "set-archive file:///a", "without an archive": "put other"} {
		t.Run(name, func(t *testing.T) {
			s := scripted(t, first, "put charge overlap=allow")
			wrong := backUp(t, s)
			s.do(t, "run charge", "work 1 fail", "book charge k", "assign 2 on=m1")
			right := backUp(t, s)
			s.do(t, "done 2 ok", "retry 1 by=ann", "work 3 ok")
			s, _ = wrong.into("OLD", s)
			right.runMissed = true
			s, _ = right.into("OLD", s)
			wantLines(t, bookingsOf(s, "charge"), "k succeeded")
			begins(t, s.run("retry 1"), "conflict")
			begins(t, s.run("retry 2"), "conflict")
		})
	}
}
