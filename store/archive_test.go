package store

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/archive"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// archiving is a script that also plays the Archiver.
type archiving struct {
	*script
	t *testing.T
}

func newArchiving(t *testing.T, lines ...string) archiving {
	s := archiving{newScript(), t}
	t.Cleanup(func() {
		if err := s.state.CheckInvariants(); err != nil {
			t.Error(err)
		}
		_ = s.state.Close()
	})
	s.do(t, lines...)
	return s
}

func (s archiving) apply(c *orrerypb.Command) *orrerypb.Answer {
	s.index++
	c.AtNs = ns(s.now)
	answers, _ := s.state.Apply(s.index, s.term, &orrerypb.Entry{Term: s.term, Commands: []*orrerypb.Command{c}})
	return answers[0]
}

// set turns the archive off for "".
func (s archiving) set(url string) *orrerypb.Answer {
	set := &orrerypb.SetArchive{}
	if url != "" {
		set.Location = &orrerypb.ArchiveLocation{Url: url}
	}
	return s.apply(&orrerypb.Command{Body: &orrerypb.Command_SetArchive{SetArchive: set}})
}

func (s archiving) seal() (name string) {
	s.apply(&orrerypb.Command{Body: &orrerypb.Command_Seal{Seal: &orrerypb.Seal{}}})
	return s.state.ArchiveWork().Sealed
}

func (s archiving) report(name, url, err string) {
	s.apply(&orrerypb.Command{
		Body: &orrerypb.Command_Archived{Archived: &orrerypb.Archived{Name: name, Url: url, Error: err}},
	})
}

// succeed runs a job to its end.
func (s archiving) succeed(job string) {
	s.do(s.t, "run "+job)
	s.do(s.t, fmt.Sprintf("work %d ok", s.state.Meta().LastExecution))
}

// drain copies and writes everything, and returns the files as day: rows.
func (s archiving) drain() (files []string) {
	for {
		switch w := s.state.ArchiveWork(); {
		case w.Copy:
			s.apply(&orrerypb.Command{Body: &orrerypb.Command_CopyHistory{CopyHistory: &orrerypb.CopyHistory{}}})
		case w.Waiting.IsZero():
			return files
		default:
			name := s.seal()
			files = append(files, name[len("runs/2026/"):][:5]+": "+describeRows(s.state.SealedRows()))
			s.report(name, w.URL, "")
		}
	}
}

func (s archiving) wantFiles(want ...string) {
	s.t.Helper()
	if got := s.drain(); !slices.Equal(got, want) {
		s.t.Errorf("the files are %q, want %q", got, want)
	}
}

func (s archiving) list(author *orrerypb.Author, list *orrerypb.ListArchiveRowsRequest) *orrerypb.Response {
	return s.state.Answer(&orrerypb.Request{
		Author: author,
		Body:   &orrerypb.Request_ListArchiveRows{ListArchiveRows: list},
	})
}

func describeRows(rows []*orrerypb.ArchiveRow) string {
	var all []string
	for _, row := range rows {
		switch x := row.GetExecution(); {
		case row.GetGap() != nil:
			all = append(all, fmt.Sprintf("gap of %d", row.GetGap().Executions))
		case row.GetAccepted() != nil:
			all = append(all, "accepted "+row.GetAccepted().Job)
		case x == nil:
			all = append(all, row.GetAudit().Action)
		case x.Skips > 0:
			all = append(all, fmt.Sprintf("%s %d skips", x.JobName, x.Skips))
		default:
			all = append(all, fmt.Sprintf("%s %d %v", x.JobName, x.Id, execution.Outcome(x.Outcome)))
		}
	}
	return strings.Join(all, ", ")
}

func TestArchiveDropsOnlyWhatWasWritten(t *testing.T) {
	s := newArchiving(t, "put a", "at 90s")
	s.set("s3://one")
	s.succeed("a")
	name := s.seal()
	if want := "runs/2026/01/01/20260101T000130Z-0000000000000001.jsonl.gz"; name != want {
		t.Errorf("the file is %s, want %s", name, want)
	}
	s.succeed("a")
	s.report("runs/another", "s3://one", "")
	s.report(name, "s3://former", "")
	s.report(name, "s3://one", strings.Repeat("ü", 1000))
	a := s.state.Meta().Archive
	if a.Rows != 4 || a.Failures != 1 || a.FailingNs != ns(90*time.Second) || len(a.Error) != archive.MaxErrorBytes {
		t.Errorf("after a failure and two stale reports: %v", a)
	}
	s.report(name, "s3://one", "")
	s.report(name, "s3://one", "")
	if a := s.state.Meta().Archive; a.Error != "" || a.Failures != 0 {
		t.Errorf("after the success: %v", a)
	}
	s.wantFiles("01/01: accepted a, a 2 succeeded")
}

func TestSealedRowsNeverChange(t *testing.T) {
	s := newArchiving(t, "put a overlap=skip next=1s", "run a")
	s.set("s3://one")
	s.do(t, "at 1s", "fire a fires=1s next=2s", "at 2s", "fire a fires=2s next=3s")
	name := s.seal()
	s.do(t, "at 3s", "fire a fires=3s next=4s", "at 4s", "fire a fires=4s next=1h")
	if again := s.seal(); again != name {
		t.Errorf("%s was sealed again as %s", name, again)
	}
	s.wantFiles("01/01: a 2 skips", "01/01: a 4 skips")
}

func TestALateSuccessIsArchivedOnTheDayOfItsNewEnd(t *testing.T) {
	s := newArchiving(t, "put a", "put b", "run a", "assign 1 on=m1")
	s.set("s3://one")
	s.do(t, "lost 1")
	s.wantFiles("01/01: a 1 lost")
	s.do(t, "at 25h")
	s.succeed("b")
	s.do(t, "done 1 ok")
	s.wantFiles("01/02: accepted b, b 2 succeeded, a 1 succeeded")
}

func TestAFullOutboxNamesItsGaps(t *testing.T) {
	const limit = 1000
	s := newArchiving(t, "put a")
	s.state.LimitArchive(0, limit)
	s.set("s3://one")
	s.drain()
	s.succeed("a")
	s.seal()
	for i := range 40 {
		s.now = time.Duration(i/10) * 24 * time.Hour
		s.succeed("a")
		if s.state.Meta().Archive.Bytes > limit {
			t.Fatalf("the outbox has %d bytes", s.state.Meta().Archive.Bytes)
		}
	}
	dropped, files := s.state.Meta().Archive.Dropped, s.drain()
	want := []string{"01/01: accepted a, a 1 succeeded", "01/01: gap of 10", "01/02: gap of 10", "01/03: gap of 10"}
	if len(files) != 5 || !slices.Equal(files[:4], want) {
		t.Fatalf("the files are %q", files)
	}
	kept := strings.Count(files[4], "succeeded")
	if !strings.HasPrefix(files[4], fmt.Sprintf("01/04: gap of %d, ", 10-kept)) ||
		!strings.HasSuffix(files[4], "a 41 succeeded") ||
		dropped.Executions != uint64(40-kept) {
		t.Errorf("the last file is %q, and %v were dropped", files[4], dropped)
	}
}

func TestSettingAnArchiveCopiesTheHistory(t *testing.T) {
	s := newArchiving(t, "put a by=anna")
	s.succeed("a")
	s.do(t, "at 24h")
	s.succeed("a")
	s.set("s3://one")
	s.succeed("a")
	s.wantFiles("01/02: accepted a, a 3 succeeded", "01/01: a 1 succeeded", "01/02: a 2 succeeded", "01/01: create_job")

	s.succeed("a")
	if dropped := s.set("").Rows; dropped != 2 {
		t.Errorf("turning it off dropped %d rows", dropped)
	}
	s.succeed("a")
	s.set("s3://one")
	s.wantFiles("01/02: a 4 succeeded, a 5 succeeded")

	s.succeed("a")
	s.seal()
	s.set("s3://two")
	s.wantFiles(
		"01/02: accepted a, a 6 succeeded",
		"01/01: a 1 succeeded",
		"01/02: a 2 succeeded, a 3 succeeded, a 4 succeeded, a 5 succeeded",
		"01/01: create_job",
	)
}

func TestCopyingALongHistoryMakesNoGap(t *testing.T) {
	const runs = archive.CopyBatch + 50
	s := newArchiving(t, fmt.Sprintf("put a history=%d", runs))
	for range runs {
		s.succeed("a")
	}
	for i, outbox := range []int64{0, 10_000} {
		s.state.LimitArchive(2000, outbox)
		s.set(fmt.Sprint("s3://", i))
		files := strings.Join(s.drain(), " ")
		if strings.Count(files, "succeeded") != runs || strings.Contains(files, "gap") {
			t.Errorf("with an outbox of %d bytes, %d of %d runs were copied",
				outbox, strings.Count(files, "succeeded"), runs)
		}
	}
}

func TestTheArchiveGetsNoSecretsAndNoJobWithoutHistory(t *testing.T) {
	s := newArchiving(t, "put a params=customer:0,pin:0")
	s.set("s3://one")
	s.apply(&orrerypb.Command{
		Body: &orrerypb.Command_PutJob{
			PutJob: &orrerypb.PutJob{
				Job: &orrerypb.Job{Name: "none", Schedule: "@manually", Executor: "shell", History: job.NoHistory},
			},
		},
	})
	s.succeed("none")
	given := &orrerypb.Values{
		Plain:  map[string]string{"customer": "42"},
		Sealed: map[string][]byte{"pin": []byte("ciphertext")},
	}
	s.apply(&orrerypb.Command{
		Body: &orrerypb.Command_Trigger{
			Trigger: &orrerypb.Trigger{
				Cause: &orrerypb.Trigger_Manual{Manual: &orrerypb.Manual{Job: "a", Values: given}},
			},
		},
	})
	s.do(t, "work 2 ok")
	rows := s.list(nil, &orrerypb.ListArchiveRowsRequest{}).ArchiveRows
	hasSecret := func(row *orrerypb.ArchiveRow) bool { return strings.Contains(records.Encode(row), "ciphertext") }
	if !strings.HasPrefix(describeRows(rows), "a 2 succeeded") || slices.ContainsFunc(rows, hasSecret) {
		t.Fatalf("the rows are %v", rows)
	}
	if values := rows[0].GetExecution().Values; len(values) != 2 || values[0].Value != "42" || values[1].Name != "pin" {
		t.Errorf("the values are %v", values)
	}
	kept := s.state.Executions([]execution.ID{2})
	if string(kept[0].Execution.Given.Sealed["pin"]) != "ciphertext" {
		t.Error("the state has lost the value that a retry needs")
	}
}

func TestTheOutboxIsListedByPagesAndRights(t *testing.T) {
	s := newArchiving(t, "put a")
	s.set("s3://one")
	s.do(t, "put b by=anna")
	for i, job := range []string{"a", "b", "a"} {
		s.now = time.Duration(i) * time.Hour
		s.succeed(job)
	}
	first := s.list(nil, &orrerypb.ListArchiveRowsRequest{Limit: 1})
	for want, list := range map[string]*orrerypb.ListArchiveRowsRequest{
		"b 2 succeeded, a 1 succeeded": {Before: first.More},
		"a 3 succeeded, a 1 succeeded": {Job: "a"},
		"a 3 succeeded, b 2 succeeded": {FromNs: ns(time.Hour)},
		"a 1 succeeded":                {ToNs: ns(time.Hour)},
		"b 2 succeeded":                {Uid: 2},
		"a 3 succeeded":                {Execution: 3},
		"create_job":                   {Audit: true},
	} {
		if got := describeRows(s.list(nil, list).ArchiveRows); got != want {
			t.Errorf("%v lists %q, want %q", list, got, want)
		}
	}
	pinger := &orrerypb.Author{Who: "x", Way: WayConfiguration, Role: uint32(access.RolePing)}
	for _, audit := range []bool{false, true} {
		if rows := s.list(pinger, &orrerypb.ListArchiveRowsRequest{Audit: audit}).ArchiveRows; len(rows) > 0 {
			t.Errorf("a caller who may not read gets %v", rows)
		}
	}
}

func TestRestoreKeepsTheArchive(t *testing.T) {
	s := newArchiving(t, "put a")
	s.set("s3://one")
	s.succeed("a")
	s.drain()
	s.succeed("a")
	s.do(t, "run a", "assign 3 on=m1")
	backup := bytes.Clone(written(s.state, 1000))
	s.drain()
	s.do(t, "done 3 ok")
	s.seal()
	after := func(replaced *State) archiving {
		state, _ := restored(t, backup, replaced, true)
		return archiving{&script{state: state, index: state.Index(), term: state.Term(), now: 4 * time.Hour}, t}
	}

	same := after(s.state)
	same.wantFiles("01/01: a 3 succeeded") // neither the backup's outbox, nor the end that the restore makes up

	fresh := after(newState(t))
	if w := fresh.state.ArchiveWork(); w != (ArchiveWork{}) {
		t.Errorf("a new cluster has taken over the backup's archive: %+v", w)
	}
	fresh.set("s3://one")
	files := strings.Join(fresh.drain(), " ")
	if strings.Contains(files, "a 1 ") || strings.Contains(files, "a 3 ") || !strings.Contains(files, "a 2 succeeded") {
		t.Errorf("a new cluster continues the archive with %q", files)
	}
}

func TestAnArchiveNeedsAnAdmin(t *testing.T) {
	s := newArchiving(t)
	set := &orrerypb.Command_SetArchive{
		SetArchive: &orrerypb.SetArchive{Location: &orrerypb.ArchiveLocation{Url: "s3://one"}},
	}
	for _, role := range []access.Role{access.RoleWrite, access.RoleAdmin} {
		answer := s.apply(&orrerypb.Command{
			Author: &orrerypb.Author{Who: "x", Way: WayConfiguration, Role: uint32(role)},
			Body:   set,
		})
		if answer.Changed != (role == access.RoleAdmin) {
			t.Errorf("with the role %v: %v", role, answer)
		}
	}
	s.wantFiles("01/01: set_archive")
}

func TestTheFirstFailureAfterAFlushIsAudited(t *testing.T) {
	const url = "s3://history"
	s := newArchiving(t)
	flush := func() {
		s.apply(&orrerypb.Command{
			Author: &orrerypb.Author{Who: "ann", Admin: true},
			Body:   &orrerypb.Command_FlushArchive{FlushArchive: &orrerypb.FlushArchive{}},
		})
	}
	failsTwice := func(when string, want int) {
		before := s.state.Meta().LastAudit
		s.report(s.seal(), url, "the bucket is full")
		s.report(s.seal(), url, "the bucket is full")
		if got := int(s.state.Meta().LastAudit - before); got != want {
			t.Errorf("%s: %d audit entries, want %d", when, got, want)
		}
	}
	s.set(url)
	flush()
	s.drain()
	s.do(t, "put a")
	s.succeed("a")
	failsTwice("after a good flush", 0)
	flush()
	failsTwice("during a flush", 1)
}
