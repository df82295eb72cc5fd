package store

import (
	"bytes"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/audit"
	"github.com/orrery-scheduler/orrery/store/internal/secrets"
)

func noting(at time.Duration, about string) *orrerypb.Command {
	return &orrerypb.Command{
		AtNs:   ns(at),
		Author: &orrerypb.Author{Who: "ann"},
		Body:   &orrerypb.Command_Note{Note: &orrerypb.Note{Action: ActionLeave, About: about}},
	}
}

// The number of rows is bounded immediately, and their age by retention.
func TestAuditLogIsBounded(t *testing.T) {
	s := newState(t)
	notes := make([]*orrerypb.Command, audit.MaxRows+2)
	for i := range notes {
		notes[i] = noting(time.Duration(i), "")
	}
	s.Apply(2, 1, entryOf(notes...))
	rows := s.Answer(&orrerypb.Request{
		Body: &orrerypb.Request_ListAudit{ListAudit: &orrerypb.ListAuditRequest{Ascending: true, Limit: 1}},
	})
	if rows.Total != audit.MaxRows || rows.Audit[0].Id != 3 {
		t.Errorf("%d rows are kept from %v on, want %d from 3 on", rows.Total, rows.Audit, audit.MaxRows)
	}
	if f := s.Retention(epoch.Add(AuditMaxAge)); f != nil {
		t.Errorf("in time is forgotten: %v", f)
	}
	if f := s.Retention(epoch.Add(AuditMaxAge + time.Second)); f == nil || f.AuditBeforeNs != ns(time.Second) {
		t.Errorf("later is forgotten: %v", f)
	}
}

// Restoring an older state, or that of another cluster, keeps the audit rows of the restore and of
// everything since the backup.
func TestAuditLogSurvivesRestore(t *testing.T) {
	s := newScript()
	defer func() { _ = s.state.Close() }()
	s.run("note leave about=both by=ann")
	older := written(s.state, 1000)
	s.run("at 5s")
	s.run("note restore_snapshot about=now by=ann")

	other := newScript()
	defer func() { _ = other.state.Close() }()
	other.run("at 3s")
	other.run("note leave about=elsewhere by=bob")

	for name, test := range map[string]struct {
		from []byte
		want []string
	}{
		"an older state":          {older, []string{"both", "now"}},
		"that of another cluster": {written(other.state, 1000), []string{"both", "elsewhere", "now"}},
	} {
		t.Run(name, func(t *testing.T) {
			replaced, err := ReadReplaced(bytes.NewReader(written(s.state, 1000)))
			if err != nil {
				t.Fatal(err)
			}
			var raised bytes.Buffer
			if err := Raise(&raised, bytes.NewReader(test.from), Raised{
				Index: 50,
				Term:  2,
				Above: replaced.Counters,
				Audit: replaced.Audit,
			}); err != nil {
				t.Fatal(err)
			}
			got := newState(t)
			if err := got.Restore(&raised); err != nil {
				t.Fatal(err)
			}
			if err := got.CheckInvariants(); err != nil {
				t.Error(err)
			}
			got.Apply(51, 2, &orrerypb.Entry{
				Term:     2,
				Commands: []*orrerypb.Command{noting(time.Minute, "next")},
			})
			var about []string
			ids := map[uint64]bool{}
			for _, row := range got.Answer(&orrerypb.Request{
				Body: &orrerypb.Request_ListAudit{ListAudit: &orrerypb.ListAuditRequest{Ascending: true}},
			}).Audit {
				about = append(about, row.About)
				ids[row.Id] = true
			}
			if want := append(slices.Clone(test.want), "next"); !slices.Equal(about, want) || len(ids) != len(want) {
				t.Errorf("rows are about %v, with the numbers %v; want %v", about, ids, want)
			}
		})
	}
}

// BenchmarkPutAsked is BenchmarkPut with a row for each write.
func BenchmarkPutAsked(b *testing.B) {
	s := filled(b, fleet)
	b.ReportAllocs()
	i := fleet
	for b.Loop() {
		put := putCommand(i)
		put.Author = &orrerypb.Author{Who: "continuous-integration", From: "10.20.30.40", Member: "server-1"}
		s.Apply(s.Index()+1, 1, entryOf(put))
		i++
	}
}

// The state keeps no more secrets than it can hold in memory and in a snapshot.
func TestSecretsAreBounded(t *testing.T) {
	s := newState(t)
	set := func(i int) *orrerypb.Answer {
		answers, _ := s.Apply(s.Index()+1, 1, entryOf(&orrerypb.Command{
			Body: &orrerypb.Command_PutSecret{PutSecret: &orrerypb.PutSecret{Name: fmt.Sprint(i), Sealed: []byte{1}}},
		}))
		return answers[0]
	}
	for i := range secrets.MaxSecrets {
		if a := set(i); a.Code != "" {
			t.Fatal(a)
		}
	}
	if a := set(secrets.MaxSecrets); a.Code != "conflict" {
		t.Errorf("one more is answered %v", a)
	}
	if a := set(0); a.Code != "" {
		t.Errorf("another value of one that is there is answered %v", a)
	}
}
