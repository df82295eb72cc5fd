package store

import (
	"fmt"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/notices"
)

func recordTold(record *orrerypb.RecordTold) *orrerypb.Command {
	return &orrerypb.Command{Body: &orrerypb.Command_RecordTold{RecordTold: record}}
}

// told records changes for a receiver: "job:a=title" opens or changes an incident, and "job:a" ends it.
func (s *script) told(receiver string, changes ...string) string {
	record := &orrerypb.RecordTold{Receiver: receiver}
	for _, change := range changes {
		if id, title, isOpen := strings.Cut(change, "="); isOpen {
			record.Open = append(record.Open, &orrerypb.Told{Incident: id, Title: title})
		} else {
			record.Ended = append(record.Ended, id)
		}
	}
	return s.send(nil, recordTold(record))
}

// wantTold compares what all receivers were told with a text such as "pager(job:a=title)".
func (s *script) wantTold(t *testing.T, want string) {
	t.Helper()
	ask := func(r *orrerypb.StatusRequest) *orrerypb.Response {
		return s.state.Answer(&orrerypb.Request{Body: &orrerypb.Request_Status{Status: r}})
	}
	var receivers []string
	for _, receiver := range ask(&orrerypb.StatusRequest{ToldReceivers: true}).ToldReceivers {
		var open []string
		for _, told := range ask(&orrerypb.StatusRequest{ToldTo: receiver}).Told {
			open = append(open, told.Incident+"="+told.Title)
		}
		receivers = append(receivers, receiver+"("+strings.Join(open, " ")+")")
	}
	if got := strings.Join(receivers, " "); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	if err := s.state.CheckInvariants(); err != nil {
		t.Error(err)
	}
}

func TestEachReceiverHasItsOwnOpenIncidents(t *testing.T) {
	s := scripted(t, "put a")
	s.told("chat", "job:b=failed", "job:a=failed")
	s.told("chat/2", "job:a=failed") // its id begins with another
	s.wantTold(t, "chat(job:a=failed job:b=failed) chat/2(job:a=failed)")
	s.told("chat", "job:a=stuck", "job:b", "job:unknown")
	s.wantTold(t, "chat(job:a=stuck) chat/2(job:a=failed)")
	s.told("chat", "job:a")
	s.wantTold(t, "chat/2(job:a=failed)")
}

func TestOnlyAnAdminRecordsWhatAValidReceiverWasTold(t *testing.T) {
	s := scripted(t, "put a")
	begins(t, s.told("", "job:a=failed"), "invalid")
	begins(t, s.told("two words", "job:a=failed"), "invalid")
	record := &orrerypb.RecordTold{Receiver: "chat", Open: []*orrerypb.Told{{Incident: "job:a"}}}
	begins(t, s.send(s.writer("ann", "*"), recordTold(record)), "forbidden")
	s.wantTold(t, "")
}

func TestAFullRecordOfIncidentsStillTakesTheirEnds(t *testing.T) {
	s := scripted(t, "put a")
	all := make([]string, notices.MaxTold)
	for i := range all {
		all[i] = fmt.Sprintf("job:%06d=", i)
	}
	s.told("pager", all...)
	begins(t, s.told("pager", "job:new="), "conflict")
	begins(t, s.told("pager", "job:000000"), "done")
	begins(t, s.told("pager", "job:new="), "done")
}

func TestARestoreKeepsWhatReceiversWereLastTold(t *testing.T) {
	s := scripted(t, "put a")
	s.told("pager", "job:cured=failed", "job:worse=failed")
	r := backUp(t, s)
	s.told("pager", "job:cured", "job:worse=stuck")
	s.told("chat", "job:new=failed")
	same, _ := r.into("OLD", s)
	same.wantTold(t, "chat(job:new=failed) pager(job:worse=stuck)")
	rebuilt, _ := r.into("NEW", scripted(t))
	rebuilt.wantTold(t, "")
}
