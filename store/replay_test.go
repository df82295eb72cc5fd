package store

import (
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// template is an option that needs version 6 if this release writes it.
const template = `Dear {{param "name"}}`

// putAs proposes a line "put …" whose job is edited first, in an entry that says what it needs.
func (s *script) putAs(needs uint32, line string, edit func(*orrerypb.Job)) string {
	command := s.command(parseLine(line))
	command.AtNs = ns(s.now)
	edit(command.GetPutJob().Job)
	return s.propose(&orrerypb.Entry{NeedsVersion: needs, Term: s.term, Commands: []*orrerypb.Command{command}})
}

func withTemplate(j *orrerypb.Job) { j.ExecutorConfig = map[string]string{"body": template} }

func TestTheProposerSaysWhatATextNeeds(t *testing.T) {
	for name, edit := range map[string]func(*orrerypb.Job){
		"template":    withTemplate,
		"working day": func(j *orrerypb.Job) { j.Schedule = "0 0 6 w#3 * *" },
		"last one":    func(j *orrerypb.Job) { j.Schedule = "0 0 6 LW-1 * *" },
		"executor":    func(j *orrerypb.Job) { j.Executor = "elsewhere" },
	} {
		t.Run(name, func(t *testing.T) {
			s := newScript()
			defer func() { _ = s.state.Close() }()
			s.do(t, "raise-version 5")
			if got := s.putAs(6, "put new", edit); !strings.HasPrefix(got, "conflict: the command needs version 6") {
				t.Errorf("an entry that needs version 6: %s", got)
			}
			if got := s.putAs(1, "put old", edit); !strings.HasPrefix(got, "done uid 1") {
				t.Errorf("an entry of a release that gave the text no meaning: %s", got)
			}
			if got := NeedsVersion(s.last.Commands[0]); got != 6 {
				t.Errorf("this release would say that it needs version %d, want 6", got)
			}
		})
	}
}

// Before version 6, "elsewhere" was the name of a plugin.
func TestElsewhereWasAnExecutorLikeAnyOther(t *testing.T) {
	s := newScript()
	defer func() { _ = s.state.Close() }()
	s.do(t, "raise-version 5")
	for _, name := range []string{"a", "b"} {
		got := s.putAs(1, "put "+name+" elsewhere uuid=5bf66975-d4c7-4bf5-bcc8-b8d8a82ea278", func(*orrerypb.Job) {})
		if !strings.HasPrefix(got, "done") {
			t.Fatalf("put %s: %s", name, got)
		}
	}
	s.do(t, "run a", "backfill b 1s")
	if def, _ := s.state.InForce("a"); def.Job.StartDeadline != 0 || def.Job.Deadline != 0 {
		t.Errorf("it has the deadlines %v and %v", def.Job.StartDeadline, def.Job.Deadline)
	}
	s.do(t, "raise-version 7")
	if err := s.state.CheckInvariants(); err != nil {
		t.Error(err)
	}
}

// In version 5, a start deadline does not shorten the wait of due times that were missed before it was set.
func TestAStartDeadlineJoinsTheMisfireWindowInVersion6(t *testing.T) {
	for version, skips := range map[string]bool{"5": false, "6": true} {
		s := newScript()
		s.do(t,
			"raise-version "+version,
			"put a misfire=once next=10s",
			"at 10s",
			"fire a fires=10s next=1h",
			"put a misfire=once start_deadline=5s next=1h",
			"at 30s",
		)
		if got := s.run("assign 1"); strings.Contains(got, "skipped") != skips {
			t.Errorf("version %s: %s", version, got)
		}
		_ = s.state.Close()
	}
}

// Version 5 did not name the job of a cancelled execution that left the history at once.
func TestTheAuditRowOfACancelIsThatOfItsVersion(t *testing.T) {
	for version, want := range map[string]string{"5": "", "6": "a"} {
		s := newScript()
		s.do(t, "raise-version "+version, "put a history=1", "run a", "run a", "work 2 ok", "cancel 1 by=ann")
		rows := s.state.Answer(&orrerypb.Request{
			Body: &orrerypb.Request_ListAudit{ListAudit: &orrerypb.ListAuditRequest{Limit: 1}},
		}).Audit
		if len(rows) != 1 || rows[0].Job != want {
			t.Errorf("version %s: %v, want the job %q", version, rows, want)
		}
		_ = s.state.Close()
	}
}

func TestADelayOfIncidentsIsRefusedBeforeVersion9(t *testing.T) {
	for _, notify := range []*orrerypb.Notify{{AlertAfterFailures: 3}, {AlertAfterNs: 1}} {
		put := &orrerypb.Command{
			Body: &orrerypb.Command_PutJob{PutJob: &orrerypb.PutJob{Job: &orrerypb.Job{Notify: notify}}},
		}
		if CheckRaised(put, 8) == nil || CheckRaised(put, 9) != nil {
			t.Errorf("%v needs version %d, want 9", notify, NeedsVersion(put))
		}
	}
}
