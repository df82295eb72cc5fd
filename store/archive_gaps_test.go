package store

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"
	"pgregory.net/rapid"

	"github.com/orrery-scheduler/orrery/internal/gap"
	"github.com/orrery-scheduler/orrery/internal/restore"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
)

// noHistory is the option of a job with history: 0.
const noHistory = " no_history=true"

// storing plays the Archiver of a state with the current version, and keeps the rows that it writes.
type storing struct {
	archiving
	rows []*orrerypb.ArchiveRow
}

func newStoring(t *testing.T, lines ...string) *storing {
	return &storing{archiving: archiving{scripted(t, lines...), t}}
}

// located returns the same URL and history at an endpoint.
func located(endpoint string) *orrerypb.ArchiveLocation {
	return &orrerypb.ArchiveLocation{Url: "s3://one", Endpoint: endpoint, Identity: &orrerypb.ArchiveIdentity{Id: "h"}}
}

func (s *storing) setTo(set *orrerypb.SetArchive) *orrerypb.Answer {
	return s.apply(&orrerypb.Command{Body: &orrerypb.Command_SetArchive{SetArchive: set}})
}

func (s *storing) turnOn() { s.setTo(&orrerypb.SetArchive{Location: located("")}) }

// ran runs each job to its end, a second after the one before.
func (s *storing) ran(jobs ...string) {
	for _, job := range jobs {
		s.now += time.Second
		s.succeed(job)
	}
}

// write copies and writes everything, and returns the new rows.
func (s *storing) write() []*orrerypb.ArchiveRow {
	before := len(s.rows)
	for w := s.state.ArchiveWork(); w.Copy || !w.Waiting.IsZero(); w = s.state.ArchiveWork() {
		if w.Copy {
			s.apply(&orrerypb.Command{Body: &orrerypb.Command_CopyHistory{CopyHistory: &orrerypb.CopyHistory{}}})
			continue
		}
		name := s.seal()
		s.rows = append(s.rows, s.state.SealedRows()...)
		s.report(name, w.URL, "")
	}
	return s.rows[before:]
}

// restoreInto replaces a cluster's state with a backup, with the written rows as evidence, and continues there.
func (s *storing) restoreInto(r *restoring, cluster string, replaced *script) {
	r.at = s.now + time.Second
	r.with.Archived = restore.NewEvidence(r.meta, r.open)
	for _, row := range s.rows {
		r.with.Archived.Add(proto.CloneOf(row))
	}
	s.script, _ = r.into(cluster, replaced)
}

// linesOf describes rows, and gaps with their cause, subject, count and times of creation.
func linesOf(rows []*orrerypb.ArchiveRow) (lines []string) {
	since := func(at int64) string { return pick.If(at == 0, "", time.Duration(at-ns(0)).String()) }
	for i, row := range rows {
		if row.GetAccepted() != nil { // it is no history
			continue
		}
		line := describeRows(rows[i : i+1])
		if g := row.GetGap(); g != nil {
			line = fmt.Sprintf("%s %s/%s %d %s..%s",
				g.Cause, g.Scope, g.Job, g.Executions+g.AuditEntries, since(g.CreatedNs), since(g.ToNs))
		}
		lines = append(lines, line)
	}
	return lines
}

func (s *storing) wantWritten(want ...string) {
	s.t.Helper()
	wantLines(s.t, linesOf(s.write()), want...)
}

func TestAnArchiveIsAdoptedOnce(t *testing.T) {
	const last = "runs/2026/01/01/20260101T000000Z-0000000000000007.jsonl.gz"
	s := newStoring(t)
	adopt := func(endpoint string) bool {
		set := &orrerypb.SetArchive{Location: located(endpoint), Adopt: true, LastFile: last}
		return s.setTo(set).Changed
	}
	changed := []bool{adopt("")}
	s.set("s3://one")
	changed = append(changed, adopt("other"), adopt(""), adopt(""), s.set("s3://one").Changed)
	if !slices.Equal(changed, []bool{false, false, true, false, false}) {
		t.Errorf("the changes are %v", changed)
	}
	s.set("")
	if a := s.state.Meta().Archive; a.Identity.GetId() != "h" || a.LastFile != last {
		t.Errorf("while it is off: %v", a)
	}
}

func TestAMoveKeepsTheLinksAndCopiesTheHistory(t *testing.T) {
	s := newStoring(t, "put a", "put open")
	s.turnOn()
	s.ran("a")
	s.write()
	first := s.state.Meta().Archive.LastFile
	s.do(t, "run open")
	s.ran("a")
	second := s.seal()
	s.setTo(&orrerypb.SetArchive{Location: located("new"), Moved: true})
	stale := &orrerypb.Archived{Name: second, Url: "s3://one", Location: located("")}
	s.apply(&orrerypb.Command{Body: &orrerypb.Command_Archived{Archived: stale}})
	s.wantWritten("a 3 succeeded", "a 1 succeeded")
	files := slices.DeleteFunc(slices.Clone(s.rows), func(row *orrerypb.ArchiveRow) bool { return row.Link == nil })
	for i, previous := range []string{"", first, second} {
		if link := files[i].Link; link.GetPrevious() != previous || link.GetSettledNs() != ns(time.Second) {
			t.Errorf("file %d has the link %v, want one to %q", i, link, previous)
		}
	}
	s.setTo(&orrerypb.SetArchive{Location: located("copy"), LastRow: 100})
	written := len(s.rows)
	s.ran("a")
	s.wantWritten("a 4 succeeded")
	if n := s.rows[written].Number; n != 101 {
		t.Errorf("the row after 100 is %d", n)
	}
}

func TestNoFileIsOlderThanItsRows(t *testing.T) {
	s := newStoring(t, "put a")
	s.turnOn()
	s.ran("a")
	s.now = 0
	if name := s.seal(); !strings.Contains(name, "T000001Z") {
		t.Errorf("after a step back, the file is %s", name)
	}
}

func TestARebuildGivesNewIDsToItsOwnAuditEntries(t *testing.T) {
	s, _ := backUp(t, scripted(t)).into("NEW", scripted(t, "put a by=ann"))
	r := s.state.Answer(&orrerypb.Request{Body: &orrerypb.Request_ListAudit{ListAudit: &orrerypb.ListAuditRequest{}}})
	if len(r.Audit) != 1 || r.Audit[0].Id < facts.RestoreGap {
		t.Errorf("the audit log is %v", r.Audit)
	}
}

func TestATimeWithoutHistoryIsOneGap(t *testing.T) {
	s := newStoring(t, "put a scope=shop"+noHistory)
	s.define("shop")
	s.define("bank")
	s.turnOn()
	s.ran("a", "a", "a")
	all := &orrerypb.ListArchiveRowsRequest{}
	wantLines(t, linesOf(s.list(s.writer("ci", "shop"), all).ArchiveRows), "no_history shop/a 3 1s..3s")
	wantLines(t, linesOf(s.list(s.writer("ci", "bank"), all).ArchiveRows))
	s.seal()
	s.ran("a")
	s.do(t, "put a scope=shop")
	s.ran("a")
	s.wantWritten("no_history shop/a 3 1s..3s", "no_history shop/a 1 4s..4s", "a 5 succeeded")
}

func TestWhatLeavesTheStateWithoutAnArchiveIsAGap(t *testing.T) {
	s := newStoring(t, "put a history=1 by=ann", "put whole")
	forgetAudit := func() {
		s.apply(&orrerypb.Command{Body: &orrerypb.Command_Forget{Forget: &orrerypb.Forget{AuditBeforeNs: ns(s.now)}}})
	}
	s.ran("a", "a", "whole")
	forgetAudit()
	s.turnOn()
	s.wantWritten("audit_before / 0 ..3s", "before */a 0 ..1s", "a 2 succeeded", "whole 3 succeeded")

	s.set("")
	s.ran("a")
	s.turnOn()
	s.wantWritten("a 4 succeeded")

	s.ran("a", "a")
	s.set("")
	s.do(t, "put b by=ann")
	s.ran("a")
	forgetAudit()
	s.turnOn()
	s.ran("a") // before the copy has reached the run before it
	s.wantWritten("off */a 3 5s..7s", "off */ 1 6s..6s", "a 8 succeeded")
}

func TestGapsThatWaitAreBounded(t *testing.T) {
	const jobs = 200
	s := newStoring(t)
	s.turnOn()
	s.set("")
	for i := range jobs {
		s.do(t, fmt.Sprintf("put j%d scope=s%d%s", i, i, noHistory))
		s.ran(fmt.Sprint("j", i))
	}
	sum, gaps := new(orrerypb.ArchiveGap), s.state.Meta().Archive.PendingGaps
	for _, g := range gaps {
		gap.Extend(sum, g)
	}
	if len(gaps) > jobs/2 || sum.Executions != jobs {
		t.Errorf("%d gaps count %d runs", len(gaps), sum.Executions)
	}
}

func TestTheTeamThatFillsTheOutboxGivesWay(t *testing.T) {
	s := newStoring(t, "put quiet scope=bank")
	s.define("shop")
	s.define("bank")
	s.state.LimitArchive(0, 2000)
	s.turnOn()
	s.write()
	s.ran("quiet")
	s.as(s.writer("ci", "shop"), "put loud scope=shop")
	s.ran(slices.Repeat([]string{"loud"}, 50)...)
	lines := linesOf(s.write())
	dropped := 50 - len(lines[3:])
	wantLines(t, lines[:3], "quiet 1 succeeded", "create_job", fmt.Sprintf(" shop/ %d 2s..%ds", dropped, dropped+1))
}

func TestARestoreOverItselfLeavesNoGap(t *testing.T) {
	s := newStoring(t, "put a")
	s.turnOn()
	s.write()
	r := backUp(t, s.script)
	s.ran("a")
	s.do(t, "run a")
	s.restoreInto(r, "OLD", s.script)
	s.wantWritten("a 1 succeeded", "a 2 cancelled")
}

func TestARebuildNamesWhatWasNotWritten(t *testing.T) {
	s := newStoring(t, "put a history=1", "put open")
	s.turnOn()
	s.write()
	s.ran("a", "a")
	r, away := backUp(t, s.script), *s
	away.restoreInto(r, "NEW", scripted(t))
	away.turnOn()
	away.wantWritten("a 1 succeeded", "lost / 0 2s..3s", "a 2 succeeded")

	s.ran("a")
	s.do(t, "run open")
	s.ran("a")
	s.write()
	s.ran("a")
	s.restoreInto(r, "NEW", scripted(t))
	s.turnOn()
	s.wantWritten("lost / 0 3s..6s", "a 2 succeeded")
}

func TestEachRunHasARowOrAGap(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		s := newStoring(t, "put a history=1 overlap=allow", "put b overlap=allow")
		s.state.LimitArchive(0, 1000)
		saved, cluster := backUp(t, s.script), "OLD"
		created := map[int64]string{}
		job := func() string { return rapid.SampledFrom([]string{"a", "b"}).Draw(rt, "job") }
		start := func(*rapid.T) {
			s.now += time.Second
			created[ns(s.now)] = job()
			s.do(t, "run "+created[ns(s.now)])
		}
		rt.Repeat(map[string]func(*rapid.T){
			"start": start,
			"run": func(*rapid.T) {
				start(rt)
				s.do(t, fmt.Sprintf("work %d ok", s.state.Meta().LastExecution))
			},
			"edit": func(*rapid.T) {
				history := rapid.SampledFrom([]string{"", " history=1", noHistory}).Draw(rt, "history")
				s.run("put " + job() + " overlap=allow" + history)
			},
			"replace": func(*rapid.T) { s.do(t, "delete a", "put a history=1 overlap=allow") },
			"on":      func(*rapid.T) { s.turnOn() },
			"off":     func(*rapid.T) { s.set("") },
			"move":    func(*rapid.T) { s.setTo(&orrerypb.SetArchive{Location: located("new"), Moved: true}) },
			"seal":    func(*rapid.T) { s.seal() },
			"write":   func(*rapid.T) { s.write() },
			"save":    func(*rapid.T) { saved = backUp(t, s.script) },
			"restore": func(*rapid.T) { s.restoreInto(saved, cluster, s.script) },
			"rebuild": func(*rapid.T) {
				cluster += "X"
				s.restoreInto(saved, cluster, scripted(t))
			},
		})
		s.do(t, "delete a", "delete b") // which ends the open runs
		s.turnOn()
		s.write()
		for _, at := range slices.Sorted(maps.Keys(created)) {
			hasIt := func(row *orrerypb.ArchiveRow) bool { return hasRun(row, created[at], at) }
			if !slices.ContainsFunc(s.rows, hasIt) {
				rt.Fatalf("the run of %s at %v is not in %q", created[at], time.Duration(at-ns(0)), linesOf(s.rows))
			}
		}
	})
}

// hasRun reports whether a row is that of the run which was created at a time, or a gap that has it.
func hasRun(row *orrerypb.ArchiveRow, job string, created int64) bool {
	if g := row.GetGap(); g != nil {
		return gap.HasExecutions(g) && cmp.Or(g.Job, job) == job && g.CreatedNs <= created && created <= g.ToNs
	}
	return row.GetExecution().GetCreatedNs() == created
}
