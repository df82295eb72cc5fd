package store

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/restore"
	"github.com/orrery-scheduler/orrery/internal/work"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/owed"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/starts"
)

// undoneWork describes all undone work by its job, its day of the month, its booking or values, and its standing.
func undoneWork(s *script) (all []string) {
	var found []*orrerypb.Undone
	var jobs []string
	s.state.data.KV.View(func(t *kv.Tx) {
		for _, uid := range records.AllIDs(t, records.Jobs.Prefix) {
			j := load.Job(t, uid)
			for _, u := range owed.AllUndone(t, j) {
				found, jobs = append(found, u), append(jobs, j.Name)
			}
		}
	})
	for i, u := range found {
		question := &orrerypb.WorkRequest{Retry: &orrerypb.Repair{Execution: u.Execution}}
		standing := s.state.Answer(&orrerypb.Request{Body: &orrerypb.Request_Work{Work: question}}).Standing
		words := []string{jobs[i], "", u.Booking, u.Values.GetPlain()["c"], cmp.Or(standing.GetState(), "gone")}
		if u.Date != 0 {
			words[1] = fmt.Sprint(u.Date - dateOf("1") + 1)
		}
		all = append(all, strings.Join(strings.Fields(strings.Join(words, " ")), " "))
	}
	slices.Sort(all)
	return all
}

func firstClosed(s *script, job string) (x *orrerypb.ExecutionRecord) {
	uid := s.uid(job)
	s.state.data.KV.View(func(t *kv.Tx) { x = load.Execution(t, load.AllClosedIDs(t, uid)[0]) })
	return x
}

// leaveUnread makes the archive unreadable for the next restore, and returns what it would have known.
func (r *restoring) leaveUnread() (known *restore.Evidence) {
	known = r.with.Archived
	r.with.Archived = restore.NewEvidence(r.meta, r.open)
	restore.MarkUnread(r.with.Archived, &orrerypb.ArchiveLocation{Url: "file:///a"})
	return known
}

// learn gives a restored state the evidence that its restore lacked. The first leader fails before its last command.
func (s *script) learn(t *testing.T, known *restore.Evidence) {
	t.Helper()
	lessons := restore.Lessons(known, s.state.Meta().Restored.AtNs)
	interrupted := &orrerypb.Learn{RestoredNs: lessons[0].RestoredNs, Rows: lessons[0].Rows}
	for _, lesson := range slices.Insert(lessons, 0, interrupted) {
		command := &orrerypb.Command{AtNs: ns(s.now), Body: &orrerypb.Command_Learn{Learn: lesson}}
		command.Author = &orrerypb.Author{Who: "m1", Admin: true}
		begins(t, s.propose(&orrerypb.Entry{Term: s.term, Commands: []*orrerypb.Command{command}}), "done")
	}
	if err := s.state.CheckInvariants(); err != nil {
		t.Fatal(err)
	}
	if s.state.Meta().Restored.Unread != nil {
		t.Error("the archive still counts as unread")
	}
}

const (
	payroll = "put payroll schedule=@daily next=24h for_date=previous"
	monday  = "at 24h; fire payroll fires=24h next=48h date=1"
)

// Each story goes on for two and a half days after its backup, and then the cluster is lost.
var storiesSinceABackup = map[string]struct {
	before, since string
	undone        []string
	bookings      []string // of the job charge
}{
	"a date that was due in the outage": {
		before: payroll, since: monday + "; work # ok",
		undone: []string{"payroll 2 in_doubt"},
	},
	"a date that has failed": {
		before: payroll, since: monday + "; work # fail",
		undone: []string{"payroll 1 undone", "payroll 2 in_doubt"},
	},
	"a date that was still running when a later one had ended": {
		before: payroll, since: monday + "; assign # on=m1; at 48h; fire payroll fires=48h next=72h date=2; work # ok",
		undone: []string{"payroll 1 in_doubt"},
	},
	"a failure that was repaired": {
		before: payroll, since: monday + "; work # fail; retry #; work # ok",
		undone: []string{"payroll 2 in_doubt"},
	},
	"a failure that was dismissed": {
		before: payroll, since: monday + "; work # fail; dismiss payroll execution=#",
		undone: []string{"payroll 2 in_doubt"},
	},
	"a job that polls": {before: "put poll schedule=@hourly next=1h"},
	"a daily job that owes nothing": {
		before: "put backup schedule=@daily next=24h",
		undone: []string{"backup 3 in_doubt"},
	},
	"a daily job that has run": {
		before: "put backup schedule=@daily next=24h",
		since:  "at 48h; fire backup skip=24h..24h/misfire fires=48h next=72h date=3; work # ok",
	},
	"a job with one due time": {
		before: "put once schedule=@at_2026-01-02T00:00:00Z next=24h",
		undone: []string{"once 2 in_doubt"},
	},
	"the rest of a scheduled chain": {
		before: "put export schedule=@daily next=24h; put load needs=export",
		since:  "at 48h; fire export skip=24h..24h/misfire fires=48h next=72h date=3; work # ok; chain # load",
		undone: []string{"load 3 in_doubt"},
	},
	"a chain whose second job was about to run": {
		before: "put export; put load needs=export; put mail needs=load; run export; work 1 ok",
		since:  "chain 1 load; work # ok; chain # mail; work # fail",
		undone: []string{"mail undone"},
	},
	"an execution that was running": {
		before: "put export; put load needs=export; run export; assign 1 on=m1",
		since:  "done 1 ok; chain 1 load; work # ok",
	},
	"a lost execution whose success came late": {
		before: "put export; run export; assign 1 on=m1; lost 1",
		since:  "done 1 ok",
	},
	"an execution whose end is unknown": {
		before: "put export; put sweep needs=export:always; run export; assign 1 on=m1",
		undone: []string{"export in_doubt"},
	},
	"a run for one customer": {
		before: "put invoice params=c:all",
		since:  "run invoice p=c:acme; work # fail; run invoice p=c:globex; run invoice p=c:initech; work # ok",
		undone: []string{"invoice acme undone", "invoice globex in_doubt"},
	},
	"a failure of the backup that a new run has made up for": {
		before: "put invoice params=c:all; run invoice p=c:acme; work 1 fail",
		since:  "run invoice p=c:acme; work # ok",
	},
	"a retry whose end is unknown": {
		before: "put invoice params=c:all; run invoice p=c:acme; work 1 fail",
		since:  "retry 1",
		undone: []string{"invoice acme in_doubt"},
	},
	"bookings since the backup": {
		before: "put charge; book charge moved at=30h; book charge cancelled at=100h; book charge old at=2h",
		since: "book charge paid; work # ok; book charge failed; work # fail; book charge open; book charge later at=100h; " +
			"book charge moved at=100h; unbook charge cancelled; at 2h; start charge; work # ok",
		undone:   []string{"charge failed undone", "charge open in_doubt"},
		bookings: []string{"failed failed", "later waits", "moved waits", "old succeeded", "open held", "paid succeeded"},
	},
}

func TestARebuildListsWhatItCannotProveDone(t *testing.T) {
	for name, story := range storiesSinceABackup {
		t.Run(name, func(t *testing.T) {
			s := scripted(t, "set-archive file:///a")
			onLatest(t, s, strings.Split(story.before, "; ")...)
			r := backUp(t, s)
			if story.since != "" {
				onLatest(t, s, strings.Split("at 1s; "+story.since, "; ")...)
			}
			r.at = 60 * time.Hour
			r.readArchive(s)
			got, _ := r.into("NEW", scripted(t))
			wantLines(t, undoneWork(got), story.undone...)
			if story.bookings != nil {
				wantLines(t, bookingsOf(got, "charge"), story.bookings...)
			}

			t.Run("and an archive that is read later settles the same", func(t *testing.T) {
				r.readArchive(s)
				known := r.leaveUnread()
				got, _ := r.into("NEW", scripted(t))
				got.learn(t, known)
				var want []string
				for _, line := range story.undone { // a person may have done that work in the meantime
					want = append(want, strings.Replace(line, "undone", "in_doubt", 1))
				}
				wantLines(t, undoneWork(got), want...)
				if story.bookings != nil {
					wantLines(t, bookingsOf(got, "charge"), story.bookings...)
				}
			})
		})
	}
}

func TestWorkInDoubtIsSettledLikeAnyOther(t *testing.T) {
	s := scripted(t, payroll, "put mail needs=payroll", "put charge", "put receipt needs=charge", "book charge k at=1h")
	r := backUp(t, s)
	r.at = 30 * time.Hour
	for _, job := range []struct{ name, child string }{{"payroll", "mail"}, {"charge", "receipt"}} {
		for way, follows := range map[string]int{"retry ID; work # ok": 1, "mark-done ID": 1, "dismiss JOB execution=ID": 0} {
			t.Run(job.name+": "+way, func(t *testing.T) {
				got, _ := r.into("NEW", scripted(t))
				way := strings.NewReplacer("ID", fmt.Sprint(firstClosed(got, job.name).Id), "JOB", job.name).Replace(way)
				onLatest(t, got, strings.Split(way, "; ")...)
				left := undoneWork(got)
				if _, j := got.state.InForce(job.name); len(left) != 1 || j.Undone+j.BookingsHeld > 0 {
					t.Errorf("%q is left, and the job is %v", left, j)
				}
				if rows := got.state.Outbox(10); len(rows) != follows {
					t.Errorf("%d jobs follow, want %d", len(rows), follows)
				}
			})
		}
	}
}

func TestTheJobAfterWorkInDoubtIsInDoubtToo(t *testing.T) {
	r := backUp(t, scripted(t, payroll, "put bank needs=payroll", "put mail needs=bank"))
	r.at = 30 * time.Hour
	got, _ := r.into("NEW", scripted(t))
	onLatest(t, got, fmt.Sprint("mark-done ", firstClosed(got, "payroll").Id), "chain # bank")
	wantLines(t, undoneWork(got), "bank 1 in_doubt")
	onLatest(t, got, "retry #", "work # ok", "chain # mail", "work # ok")
	wantLines(t, undoneWork(got))
}

func TestTheBookingsOfAChangedJobAreHeld(t *testing.T) {
	for change, want := range map[string]string{
		"put fee retries=1": "held", "disable fee": "held", "delete fee": "held", "put other": "waits",
	} {
		t.Run(change, func(t *testing.T) {
			s := scripted(t, "set-archive file:///a", "put fee", "book fee old at=100h")
			r := backUp(t, s)
			onLatest(t, s, "at 1s", "book fee new at=100h", change+" by=ann")
			r.readArchive(s)
			got, _ := r.into("NEW", scripted(t))
			wantLines(t, bookingsOf(got, "fee"), "new "+want, "old "+want)
		})
	}
}

func TestTheBookingsOfAJobThatThisClusterHasDeletedAreHeld(t *testing.T) {
	s := scripted(t, "put fee", "book fee old at=100h", "book fee again at=100h", "put kept", "book kept k at=100h")
	r := backUp(t, s)
	onLatest(t, s, "at 1s", "delete fee by=ann")
	got, plan := r.into("OLD", s)
	wantLines(t, linesWith(plan, "booking"), "run booking kept k still_waits", "hold booking fee again,old changed")
	wantLines(t, undoneWork(got), "fee again in_doubt", "fee old in_doubt")

	onLatest(t, s, "put fee", "book fee again at=100h")
	got, _ = r.into("OLD", s)
	wantLines(t, bookingsOf(got, "fee"), "again waits", "old held")
}

func TestAFailureOfTheBackupIsInDoubtWithoutAWitness(t *testing.T) {
	s := scripted(t, "set-archive file:///a", "put invoice params=c:all", "run invoice p=c:acme", "work 1 fail")
	r := backUp(t, s)
	own, _ := r.into("OLD", s)
	wantLines(t, undoneWork(own), "invoice acme undone")
	blind, _ := r.into("NEW", scripted(t))
	wantLines(t, undoneWork(blind), "invoice acme in_doubt")
	finish := &orrerypb.Command_Repair{Repair: &orrerypb.Repair{Execution: 1, Intent: uint32(work.Finish)}}
	begins(t, blind.propose(&orrerypb.Entry{Term: blind.term, Commands: []*orrerypb.Command{{Body: finish}}}), "conflict")
}

func TestADueTimeThatHasRunIsNotAlsoSkipped(t *testing.T) {
	s := scripted(t, "set-archive file:///a", "put poll schedule=@hourly next=1h")
	r := backUp(t, s)
	onLatest(t, s, "at 1h", "fire poll fires=1h next=2h", "work # ok")
	r.at = 3 * time.Hour
	firstSkipped := func(s *script) time.Duration { return time.Duration(firstClosed(s, "poll").DueNs - ns(0)) }
	r.readArchive(s)
	if got, _ := r.into("NEW", scripted(t)); firstSkipped(got) != 2*time.Hour {
		t.Errorf("the skips begin at %v", firstSkipped(got))
	}
	known := r.leaveUnread()
	got, _ := r.into("NEW", scripted(t))
	got.learn(t, known)
	if firstSkipped(got) <= time.Hour {
		t.Errorf("once the archive is read, the skips begin at %v", firstSkipped(got))
	}
}

func TestEachDueTimeOfAnHourlyJobWithForDateIsInDoubt(t *testing.T) {
	r := backUp(t, scripted(t, "put meter schedule=@hourly next=1h for_date=previous"))
	r.at = 100 * time.Hour
	got, _ := r.into("NEW", scripted(t))
	all := undoneWork(got)
	if len(all) != 100 || slices.ContainsFunc(all, func(line string) bool { return !strings.HasSuffix(line, "in_doubt") }) {
		t.Errorf("%d due times are listed: %q", len(all), all)
	}
}

func TestALateArchiveUndoesNoDecisionOfAPerson(t *testing.T) {
	s := scripted(t, "set-archive file:///a", payroll, "put charge", "book charge k at=100h")
	r := backUp(t, s)
	onLatest(t, s, "book charge k at=90h", "at 24h", "fire payroll fires=24h next=48h date=1", "work # fail")
	r.at = 30 * time.Hour
	r.readArchive(s)
	known := r.leaveUnread()
	got, _ := r.into("NEW", scripted(t))
	onLatest(t, got, "retry #", "work # ok", "unbook charge k by=ann")
	got.learn(t, known)
	wantLines(t, slices.Concat(undoneWork(got), bookingsOf(got, "charge")))
	if _, j := got.state.InForce("payroll"); j.LastOutcome != uint32(execution.OutcomeSucceeded) {
		t.Errorf("the job is %v", j)
	}
}

func TestALateArchiveCorrectsTheJobsAfterWorkThatIsMarkedAsDone(t *testing.T) {
	const bank, mail = "; work # ok; chain # bank; work # ", "; chain # mail; work # ok"
	for name, c := range map[string]struct {
		before, since string
		undone        []string
	}{
		"all have succeeded":    {payroll, monday + bank + "ok" + mail, nil},
		"the last is not known": {payroll, monday + bank + "ok", []string{"mail 1 in_doubt"}},
		"the second has failed": {payroll, monday + bank + "fail", []string{"bank 1 in_doubt"}},
		"that was repaired":     {payroll, monday + bank + "fail; retry #; work # ok" + mail, nil},
		"the first has failed":  {payroll, monday + "; work # fail", []string{"bank 1 in_doubt"}},
		"the first was booked":  {"put payroll; book payroll k at=2h", "at 2h; start payroll" + bank + "ok" + mail, nil},
		"the first had started": {"put payroll; run payroll", "at 2h" + bank + "ok" + mail, nil},
	} {
		t.Run(name, func(t *testing.T) {
			s := scripted(t, "set-archive file:///a")
			onLatest(t, s, strings.Split(c.before+"; put bank needs=payroll; put mail needs=bank", "; ")...)
			r := backUp(t, s)
			onLatest(t, s, strings.Split(c.since, "; ")...)
			r.at = 30 * time.Hour
			r.readArchive(s)
			known := r.leaveUnread()
			got, _ := r.into("NEW", scripted(t))
			onLatest(t, got, fmt.Sprint("mark-done ", firstClosed(got, "payroll").Id), "chain # bank")
			got.learn(t, known)
			wantLines(t, undoneWork(got), c.undone...)
			if rows := got.state.Outbox(10); len(rows) > 0 {
				t.Errorf("%v are about to run", rows)
			}
		})
	}
}

func TestACallStaysInDoubtIfALateArchiveRevokesItsKey(t *testing.T) {
	s := scripted(t, "set-archive file:///a")
	for _, name := range []string{"leaked", "renewed", "safe"} {
		s.do(t, "set-secret "+name, fmt.Sprintf("put %s call=%[1]s secrets=%[1]s", name))
	}
	s.do(t, "book leaked call:early source=call at=100h")
	r := backUp(t, s)
	s.do(t, "at 1s", "set-secret leaked value=new by=root!", "set-secret renewed value=new by=root!")
	r.readArchive(s)
	known := r.leaveUnread()
	got, _ := r.into("NEW", scripted(t))
	got.do(t, "book leaked call:1 source=call", "book leaked request by=ann", "book safe call:1 source=call",
		"book renewed call:1 source=call", "at 2h", "set-secret renewed value=newer by=root!",
		"at 3h", "book renewed call:2 source=call")
	got.learn(t, known)
	wantLines(t, bookingsOf(got, "leaked"), "call:1 held", "call:early waits", "request waits")
	wantLines(t, bookingsOf(got, "renewed"), "call:1 held", "call:2 waits")
	wantLines(t, bookingsOf(got, "safe"), "call:1 waits")
	wantLines(t, undoneWork(got), "leaked call:1 in_doubt", "renewed call:1 in_doubt")
}

func TestAKeyWaitsForAnUnreadArchive(t *testing.T) {
	s := scripted(t, "set-archive file:///a", "put charge")
	r := backUp(t, s)
	onLatest(t, s, "book charge paid", "work # ok", "book charge failed", "work # fail", "book charge later at=100h",
		"book charge cancelled at=100h", "unbook charge cancelled", "book charge open")
	r.at = 30 * time.Hour
	r.readArchive(s)
	known := r.leaveUnread()
	got, _ := r.into("NEW", scripted(t))
	for _, key := range []string{"paid", "failed", "later", "cancelled", "open", "new"} {
		onLatest(t, got, "book charge "+key+" by=ann")
	}
	wantLines(t, bookingsOf(got, "charge"),
		"cancelled held", "failed held", "later held", "new held", "open held", "paid held")
	got.learn(t, known)
	wantLines(t, bookingsOf(got, "charge"),
		"cancelled waits", "failed failed", "later waits", "new waits", "open held", "paid succeeded")
	wantLines(t, undoneWork(got), "charge failed in_doubt", "charge open in_doubt")
}

func TestTheBookingsOfABackupWaitForAnUnreadArchive(t *testing.T) {
	s := scripted(t, "set-archive file:///a", "put charge", "put dunning", "book dunning d at=100h")
	for _, key := range []string{"early", "cancelled", "moved", "stays"} {
		onLatest(t, s, "book charge "+key+" at=100h")
	}
	r := backUp(t, s)
	onLatest(t, s, "book charge early", "work # ok", "unbook charge cancelled", "book charge moved at=200h",
		"delete dunning by=ann", "put new by=ann")
	r.at = 30 * time.Hour
	r.readArchive(s)
	known := r.leaveUnread()
	got, _ := r.into("NEW", scripted(t))
	wantLines(t, bookingsOf(got, "charge"), "cancelled held", "early held", "moved held", "stays held")
	got.learn(t, known)
	wantLines(t, bookingsOf(got, "charge"), "early succeeded", "moved waits", "stays waits")
	wantLines(t, bookingsOf(got, "dunning"), "d held")
	wantLines(t, undoneWork(got), "dunning d in_doubt")
	wantLines(t, got.state.Meta().Restored.Changed, "job dunning", "job new")
}

func TestARestoreKnowsWhatALateArchiveHasCancelled(t *testing.T) {
	s := scripted(t, "set-archive file:///a", "put charge", "book charge k at=100h")
	r := backUp(t, s)
	onLatest(t, s, "unbook charge k")
	r.readArchive(s)
	known := r.leaveUnread()
	rebuilt, _ := r.into("NEW", scripted(t))
	onLatest(t, rebuilt, "release-held charge by=ann")
	second := backUp(t, rebuilt) // from now on, OLD names the rebuilt cluster
	rebuilt.learn(t, known)
	second.at = 2 * time.Hour
	second.with.Unread = restore.NewEvidence(r.meta, nil)
	got, _ := second.into("OLD", rebuilt)
	wantLines(t, bookingsOf(got, "charge"))
}

func TestMoreKeysThanOneCommandReleasesWaitForAnArchive(t *testing.T) {
	s := scripted(t, "set-archive file:///a", "put charge")
	r := backUp(t, s)
	r.readArchive(s)
	known := r.leaveUnread()
	got, _ := r.into("NEW", scripted(t))
	for i := range starts.SettledAtOnce + 1 {
		got.do(t, fmt.Sprint("book charge k", i))
	}
	for _, wantHeld := range []uint64{1, 0} {
		lesson := restore.Lessons(known, got.state.Meta().Restored.AtNs)[0]
		command := &orrerypb.Command{AtNs: ns(got.now), Body: &orrerypb.Command_Learn{Learn: lesson}}
		begins(t, got.propose(&orrerypb.Entry{Term: got.term, Commands: []*orrerypb.Command{command}}), "done")
		_, j := got.state.InForce("charge")
		if isUnread := got.state.Meta().Restored.Unread != nil; j.BookingsHeld != wantHeld || isUnread != (wantHeld > 0) {
			t.Errorf("%d are held, want %d; the archive is unread: %t", j.BookingsHeld, wantHeld, isUnread)
		}
	}
}

func TestASecondRebuildKnowsWhatWasSettledAfterTheFirst(t *testing.T) {
	s := scripted(t, "set-archive file:///a", payroll, "put charge", "book charge a at=1h", "book charge b at=1h")
	r := backUp(t, s)
	r.at = 50 * time.Hour
	r.readArchive(s)
	first, _ := r.into("NEW", scripted(t, "set-archive file:///a"))
	onLatest(t, first, "dismiss payroll execution=#", "discard-held charge")
	r.at += time.Hour
	r.readArchive(first)
	second, _ := r.into("NEWER", scripted(t))
	wantLines(t, undoneWork(second), "payroll 1 in_doubt")
	wantLines(t, bookingsOf(second, "charge"), "a cancelled", "b cancelled")
}
