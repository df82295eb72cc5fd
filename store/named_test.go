package store

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/catalog"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
)

func listNamed(s *State, req *orrerypb.ListNamedRequest) *orrerypb.Response {
	return s.Answer(&orrerypb.Request{Body: &orrerypb.Request_ListNamed{ListNamed: req}})
}

// scripted returns a script at the newest version that has run some lines, and checks its state in the end.
func scripted(t *testing.T, lines ...string) *script {
	s := newScript()
	t.Cleanup(func() {
		if err := s.state.CheckInvariants(); err != nil {
			t.Error(err)
		}
		_ = s.state.Close()
	})
	for _, line := range lines {
		s.run(line)
	}
	return s
}

func TestNamedVersionsAreBounded(t *testing.T) {
	s := scripted(t)
	for i := range 30 {
		s.run(fmt.Sprintf("calendar small %d-12-25", 2000+i))
		s.run(fmt.Sprintf("calendar large %d-12-25%s", 2000+i, strings.Repeat(" 2027-01-01", 5000)))
	}
	for name, want := range map[string]int{"small": catalog.VersionsKept, "large": 4} {
		view := listNamed(s.state, &orrerypb.ListNamedRequest{
			Kind:   wire.KindCalendar,
			Name:   name,
			Former: true,
		}).Named[0]
		if len(view.Former) != want-1 || view.Record.Version != 30 || view.Former[0].Version != 29 {
			t.Errorf("%s is at version %d with %d former ones, want %d",
				name, view.Record.Version, len(view.Former), want-1)
		}
	}
}

func TestNamedDefinitionsAreBoundedAndPaged(t *testing.T) {
	s := scripted(t)
	for i := range schedule.MaxCalendars {
		s.run(fmt.Sprintf("calendar c%04d %s", i, strings.Repeat(" 2027-01-01", 100)))
	}
	for line, want := range map[string]string{
		"calendar more":  "conflict: ",
		"calendar c0000": "done",
		"blackout p":     "done",
	} {
		if got := s.run(line); !strings.HasPrefix(got, want) {
			t.Errorf("%s: %s", line, got)
		}
	}
	first := listNamed(s.state, &orrerypb.ListNamedRequest{})
	rest := listNamed(s.state, &orrerypb.ListNamedRequest{
		After: "calendar/" + first.Named[len(first.Named)-1].Record.Named.Name,
	})
	if !first.Cut || rest.Cut || len(first.Named)+len(rest.Named) != schedule.MaxCalendars+1 {
		t.Errorf("pages of %d (cut: %t) and %d (cut: %t)", len(first.Named), first.Cut, len(rest.Named), rest.Cut)
	}
	for code, req := range map[check.Code]*orrerypb.ListNamedRequest{
		check.NotFound: {Kind: wire.KindPause, Name: "c0000"},
		check.Invalid:  {Kind: "job"},
	} {
		if got := listNamed(s.state, req).Answer; got.Code != string(code) {
			t.Errorf("%v: %v, want %s", req, got, code)
		}
	}
}

func TestAPanicUndoesTheCatalog(t *testing.T) {
	s := scripted(t, "calendar holidays 12-25", "put a except=holidays")
	s.state.data.OnEvent = func(*orrerypb.Event) { panic("a planted bug") }
	s.run("calendar holidays 12-26")
	s.state.data.OnEvent = nil
	s.state.data.Panics = nil
	if c, _ := s.state.Config().Calendars.Get("holidays"); c.Dates[0] != "12-25" || s.state.Walk(1) != nil {
		t.Errorf("the calendar is %v, and the walk at %v", c, s.state.Walk(1))
	}
}

func TestAPauseThatIsWrittenAgainIsNotForgotten(t *testing.T) {
	s := scripted(t, "blackout p", "resume p", "at 200h")
	forget := s.state.Retention(epoch.Add(s.now))
	s.run("blackout p members=web")
	s.propose(&orrerypb.Entry{
		Term:     s.term,
		Commands: []*orrerypb.Command{{AtNs: ns(s.now), Body: &orrerypb.Command_Forget{Forget: forget}}},
	})
	if len(forget.EndedPauses) != 1 || len(s.state.Catalog().Pauses()) != 1 {
		t.Errorf("%v were found ended, and %v are left", forget.EndedPauses, s.state.Catalog().Pauses())
	}
}

// The replaced state may have resumed the pause, and run what the backup still holds.
func TestARestoreDropsHeldDueTimesThatHaveRun(t *testing.T) {
	s := scripted(t, "put a next=10s", "blackout p", "at 10s", "move a due=10s next=10s held=p until=1h")
	replaced := scripted(t, "put a next=10s", "at 10s", "fire a fires=10s next=20s on=m1")
	s.state.Adapt(Raised{
		Index: 100,
		Term:  1,
		Floor: epoch.Add(time.Minute),
		Work:  replaced.asReplaced(),
	})
	if _, j := s.state.InForce("a"); j.LastDecidedNs != ns(10*time.Second) || j.PausedBy != "" {
		t.Errorf("the job is %v", j)
	}
}

func TestARestoreKeepsNamedPauses(t *testing.T) {
	origin := scripted(
		t, "calendar holidays 12-25", "calendar unused 12-26", "blackout both except=holidays by=ann", "blackout now",
	)
	replaced := origin.asReplaced()
	s := scripted(t, "blackout both members=web", "blackout old")
	s.state.Adapt(Raised{Index: 100, Term: 1, Floor: epoch.Add(time.Minute), Work: replaced})
	both := defs.Current(s.state.data.Catalog, "pause/both")
	got := fmt.Sprint(defs.Refs(s.state.data.Catalog, ""))
	if got != "[calendar/holidays pause/both pause/now pause/old]" || both.Author.GetWho() != "ann" {
		t.Errorf("there are %s, and %v", got, both)
	}
}
