package store

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/restore"
	"github.com/orrery-scheduler/orrery/internal/snapshotfile"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/bookings"
	"github.com/orrery-scheduler/orrery/store/internal/catalog"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/starts"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// restoring is a backup of the cluster OLD, and the terms on which it is restored.
type restoring struct {
	t         *testing.T
	backup    []byte
	meta      *orrerypb.StateMeta
	open      []uint64
	at        time.Duration
	runMissed bool
	with      restore.Options

	locksOut bool // by the plan of the latest restore
}

func backUp(t *testing.T, s *script) *restoring {
	var named bytes.Buffer
	if err := snapshotfile.NameCluster(&named, bytes.NewReader(written(s.state, 1000)), "OLD"); err != nil {
		t.Fatal(err)
	}
	meta := new(orrerypb.StateMeta)
	records.Decode(records.Encode(s.state.Meta()), meta)
	return &restoring{t: t, backup: named.Bytes(), meta: meta, open: s.state.OpenIDs(), at: time.Hour}
}

// readArchive lets the restore know the rows that a state has for its archive.
func (r *restoring) readArchive(s *script) {
	r.with.Archived = restore.NewEvidence(r.meta, r.open)
	for _, row := range slices.Backward(waitingRows(s)) {
		r.with.Archived.Add(row)
	}
}

// waitingRows returns the rows that a state has for its archive, in order.
func waitingRows(s *script) (rows []*orrerypb.ArchiveRow) {
	s.state.data.KV.View(func(t *kv.Tx) {
		for _, id := range records.AllIDs(t, records.Archive.Prefix) {
			rows = append(rows, records.Load[orrerypb.ArchiveRow](t, records.Archive.Key(id)))
		}
	})
	return rows
}

// into restores the backup into a cluster with an id, and returns that cluster with the lines of the plan.
func (r *restoring) into(cluster string, replaced *script) (*script, []string) {
	r.t.Helper()
	is, err := ReadReplaced(bytes.NewReader(written(replaced.state, 1000)))
	if err != nil {
		r.t.Fatal(err)
	}
	adapted, with := newState(r.t), r.with
	if err := adapted.Restore(bytes.NewReader(r.backup)); err != nil {
		r.t.Fatal(err)
	}
	with.Cluster = cluster
	done := adapted.Adapt(Raised{
		Index: 500, Term: 2, Floor: epoch.Add(r.at), SkipMissed: !r.runMissed, With: with,
		Above: is.Counters, Audit: is.Audit, Pauses: is.Pauses, Work: is.Work,
	})
	r.locksOut = done.Plan.LocksOut
	s := scripted(r.t)
	if err := s.state.Restore(bytes.NewReader(written(adapted, 1000))); err != nil {
		r.t.Fatal(err)
	}
	if err := s.state.CheckInvariants(); err != nil {
		r.t.Fatal(err)
	}
	s.now = r.at + time.Second
	s.index = 1000
	s.term = 2
	var lines []string
	for _, c := range done.Plan.Changes() {
		line := fmt.Sprint(c.Effect, " ", c.Kind, " ", c.Job, " ", strings.Join(c.Names, ","), " ", c.Reason)
		lines = append(lines, strings.Join(strings.Fields(line), " "))
	}
	return s, lines
}

func wantLines(t *testing.T, got []string, want ...string) {
	t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

// bookingsOf describes each booking of a job.
func bookingsOf(s *script, job string) (all []string) {
	uid := s.uid(job)
	s.state.data.KV.View(func(t *kv.Tx) {
		for _, row := range load.Records(t, records.Bookings.Of(uid)) {
			_, key := records.Bookings.Split(row.Key)
			switch b := load.Booking(t, uid, key); {
			case b.Held:
				all = append(all, key+" held")
			case bookings.IsWaiting(b):
				all = append(all, key+" waits")
			case b.Outcome == 0:
				all = append(all, key+" started")
			default:
				all = append(all, key+" "+execution.Outcome(b.Outcome).String())
			}
		}
	})
	return all
}

func TestEverySpaceDeclaresWhatARestoreDoes(t *testing.T) {
	for _, space := range records.All() {
		r := space.Restore
		isDeclared := r.From != 0 && (r.Subject == nil) != (r.Unnamed == "")
		if space.Derived == isDeclared {
			t.Errorf("%s: a space that is not derived needs a source, and a subject or a reason; a derived one none",
				space.Prefix)
		}
	}
}

// The records that only one of the two states has show where each space comes from.
func TestEverySpaceComesFromWhereItSays(t *testing.T) {
	busyWith := func(s *script, name string) {
		s.now += 72 * time.Hour
		s.do(t, "put "+name+" after=http://hook", "put "+name+"-next needs="+name, "put "+name+"-daily schedule=@daily")
		s.define(name)
		s.writer(name, name)
		s.do(t, "set-secret "+name+" by=ann!", "book "+name+" k at=2h", "boot "+name+" first", "run "+name)
		s.do(t, fmt.Sprintf("work %d ok", s.state.Meta().LastExecution))
		s.do(t, "fill "+name+"-daily from=1 to=2")
	}
	s := scripted(t, "set-archive file:///old")
	busyWith(s, "old")
	r := backUp(t, s)
	other := scripted(t, "put x", "put y", "put z", "run x", "run x", "run x", "run x", "set-archive file:///new")
	other.writer("a", "*")
	busyWith(other, "new")
	for cluster, either := range map[string]records.Source{"OLD": records.FromCluster, "NEW": records.FromSnapshot} {
		got, _ := r.into(cluster, other)
		for _, space := range records.All() {
			from := pick.If(space.Restore.From == records.FromEither, either, space.Restore.From)
			loser := map[records.Source]*script{records.FromSnapshot: other, records.FromCluster: s}[from]
			if loser == nil {
				continue
			}
			winner := pick.If(loser == s, other, s)
			for _, row := range rowsIn(got, space) {
				if slices.Contains(rowsIn(loser, space), row) && !slices.Contains(rowsIn(winner, space), row) {
					t.Errorf("into %s: %s is from the state that should have given way", cluster, row.Key)
				}
			}
		}
	}
}

func rowsIn(s *script, space *records.Space) (rows []load.Record) {
	s.state.data.KV.View(func(t *kv.Tx) { rows = load.Records(t, space.Prefix) })
	return rows
}

// charges returns a backup with five bookings, and its cluster after it has worked on.
func charges(t *testing.T) (*restoring, *script) {
	s := scripted(t, "set-archive file:///a", "put charge overlap=allow")
	s.do(t, "book charge open by=ann", "book charge ran at=1m by=ann", "book charge cancelled at=2h by=ann",
		"book charge late at=59m by=ann", "book charge future at=3h by=ann")
	r := backUp(t, s)
	s.do(t, "at 2m", "work 1 ok", "start charge", "work 2 ok", "unbook charge cancelled by=ann",
		"book charge new by=ann", "work 3 fail", "book charge planned at=4h by=ann")
	return r, s
}

func TestARestoreRunsNoBookingThatMayHaveRun(t *testing.T) {
	t.Run("its own cluster knows all", func(t *testing.T) {
		r, s := charges(t)
		got, plan := r.into("OLD-RECOVERED", s)
		wantLines(t, plan,
			"run booking charge late,future,planned still_waits",
			"skip booking charge cancelled cancelled", "skip booking charge open,new,ran has_run", "skip execution charge 1,3 has_run")
		wantLines(t, bookingsOf(got, "charge"),
			"future waits", "late waits", "new failed", "open succeeded", "planned waits", "ran succeeded")
	})
	t.Run("the archive knows what has ended", func(t *testing.T) {
		r, s := charges(t)
		r.readArchive(s)
		got, plan := r.into("NEW", scripted(t))
		wantLines(t, plan,
			"run booking charge future,planned not_due", "hold booking charge late",
			"skip booking charge cancelled cancelled", "skip booking charge open,new,ran has_run", "skip execution charge 1,3 has_run",
			"revive job charge")
		wantLines(t, bookingsOf(got, "charge"),
			"future waits", "late held", "new failed", "open succeeded", "planned waits", "ran succeeded")
	})
	t.Run("a new cluster holds what is overdue, also after a second restore", func(t *testing.T) {
		r, _ := charges(t)
		got, _ := r.into("NEW", scripted(t))
		wantLines(t, bookingsOf(got, "charge"), "cancelled waits", "future waits", "late held", "open held", "ran held")
		got.do(t, "discard-held charge ran")
		got, _ = r.into("NEW", got)
		wantLines(t, bookingsOf(got, "charge"), "cancelled waits", "future waits", "late held", "open held", "ran cancelled")
	})
	t.Run("on request it runs", func(t *testing.T) {
		r, s := charges(t)
		r.readArchive(s)
		r.runMissed = true
		got, _ := r.into("NEW", scripted(t))
		wantLines(t, bookingsOf(got, "charge"),
			"future waits", "late waits", "new failed", "open succeeded", "planned waits", "ran succeeded")
	})
	t.Run("a failure that was retried since is not offered again", func(t *testing.T) {
		s := scripted(t, "put charge", "book charge k", "work 1 fail")
		r := backUp(t, s)
		s.do(t, "retry 1", "work 2 ok")
		got, _ := r.into("OLD", s)
		wantLines(t, bookingsOf(got, "charge"), "k succeeded")
	})
	t.Run("nor is a loss that was taken back", func(t *testing.T) {
		s := scripted(t, "put charge", "book charge k", "assign 1 on=m1", "lost 1")
		r := backUp(t, s)
		s.do(t, "done 1 ok")
		got, _ := r.into("OLD", s)
		wantLines(t, bookingsOf(got, "charge"), "k succeeded")
		if _, j := got.state.InForce("charge"); j.ErrorCount != 0 || j.SuccessCount != 1 {
			t.Errorf("the job is %v", j)
		}
	})
}

func TestARestoreRepeatsTheEndsThatAreKnown(t *testing.T) {
	prepare := func() (*restoring, *script) {
		s := scripted(t, "set-archive file:///a", "put repaired", "put root", "put mid needs=root", "put leaf needs=mid",
			"put breaks", "put stranded needs=breaks", "put dates schedule=@daily", "put hook", "put manual")
		s.now = 72 * time.Hour
		s.do(t, "book repaired k", "work 1 fail", "run root", "run breaks", "fill dates from=1 to=1")
		r := backUp(t, s)
		r.at = 80 * time.Hour
		s.do(t, "retry 1", "work 5 ok", "work 2 ok", "chain 2 mid", "work 6 ok", "work 3 fail", "work 4 ok",
			"book hook z1 source=call", "work 7 ok", "delete hook", "chain 6 leaf", "assign 8 on=m1", "run manual by=ann")
		return r, s
	}
	check := func(got *script, want ...string) {
		t.Helper()
		var problems []string
		request := &orrerypb.Request{Body: &orrerypb.Request_Attention{Attention: &orrerypb.AttentionRequest{}}}
		for _, c := range got.state.Answer(request).Concerns {
			problems = append(problems, c.Job+" "+c.Kind)
		}
		wantLines(t, problems, want...)
		begins(t, got.run("retry 1"), "conflict")
		wantLines(t, bookingsOf(got, "hook"), "z1 succeeded")
		got.state.data.KV.View(func(tx *kv.Tx) {
			if b := load.Backfill(tx, 4); b.ClosedNs == 0 || len(b.Jobs[0].FailedDates) > 0 {
				t.Errorf("the backfill is %v", b)
			}
		})
	}
	r, s := prepare()
	got, _ := r.into("OLD", s)
	check(got, "breaks failed", "manual missed", "stranded stranded")
	if x := got.wholeExecution(8); x.Root != 2 || x.Outcome != 0 {
		t.Errorf("the last job of the chain is %v", x)
	}

	r, s = prepare()
	r.readArchive(s)
	got, plan := r.into("NEW", scripted(t))
	check(got, "leaf missed", "breaks failed", "manual missed", "stranded stranded")
	for _, line := range []string{"drop execution leaf 6 follows", "hold execution manual 9 since"} {
		if !slices.Contains(plan, line) {
			t.Errorf("%q is not in %q", line, plan)
		}
	}
}

func TestAReleasedBookingRunsOnlyItsOpenItems(t *testing.T) {
	s := scripted(t, "put a each=x,y,z parallel=1", "book a k", "assign 1 on=m1", "done 1 ok")
	s, _ = backUp(t, s).into("NEW", scripted(t))
	s.do(t, "release-held a", "start a")
	var items []string
	for _, item := range s.wholeExecution(s.state.Meta().LastExecution).Rerun {
		items = append(items, item.Text)
	}
	wantLines(t, items, "y", "z")
}

func TestThePlanNamesWhatComesBackInAnotherForm(t *testing.T) {
	s := scripted(t, "set-archive file:///a", "put a", "book a moved at=2h by=ann")
	s.within(func(tx *txn.Tx) {
		values := &orrerypb.Values{Sealed: map[string][]byte{"card": []byte("sealed")}}
		bookings.Set(tx, tx.Job(1), "secret", &orrerypb.Booking{AtNs: ns(5 * time.Hour), Values: values})
	})
	r := backUp(t, s)
	s.do(t, "book a moved at=3h by=ann")
	r.with.Archived = restore.NewEvidence(r.meta, r.open)
	for _, row := range waitingRows(s) {
		if row.GetAccepted() == nil { // as in an archive of release 1.2.0
			r.with.Archived.Add(row)
		}
	}
	r.with.Opens = func(string, []byte) bool { return false }
	_, plan := r.into("NEW", scripted(t, "put a disabled"))
	wantLines(t, plan, "run booking a secret not_due", "hold booking a moved rebooked", "unreadable booking a secret",
		"revert job a enabled")
}

// The standby was restored for a drill, and the original lived on.
func TestAStandbyDoesNotVouchForItsOriginal(t *testing.T) {
	original := scripted(t, "put load files=/in/*", "book load k at=90m")
	drill := backUp(t, original)
	standby, _ := drill.into("NEW", scripted(t))
	if w := standby.state.Watches()[0].Watch; w.TakenOverNs != ns(time.Hour) {
		t.Errorf("the members get %v", w)
	}
	drill.at = 3 * time.Hour
	_, plan := drill.into("NEW", standby)
	wantLines(t, plan, "hold booking load k", "hold trigger load")

	original.now = 2 * time.Hour
	original.writer("later", "*")
	newer := backUp(t, original)
	newer.at = 3 * time.Hour
	if _, plan := newer.into("NEW", standby); !slices.Contains(plan, "revive token */later") {
		t.Errorf("the standby keeps its outdated access: %q", plan)
	}
}

func TestAHeldBookingWaitsForAPerson(t *testing.T) {
	s := scripted(t, "put a start_deadline=1m overlap=allow", "book a x at=1m", "book a y at=2m", "book a z at=3m")
	s, _ = backUp(t, s).into("NEW", scripted(t))
	isListed := func() bool {
		request := &orrerypb.Request{Body: &orrerypb.Request_Attention{Attention: &orrerypb.AttentionRequest{}}}
		return slices.ContainsFunc(s.state.Answer(request).Concerns, func(c *orrerypb.Concern) bool { return c.Kind == "held" })
	}
	for _, line := range []string{"start a", "book a x", "book a x at=5h", "disable a", "put a start_deadline=1m overlap=allow"} {
		s.run(line)
		wantLines(t, bookingsOf(s, "a"), "x held", "y held", "z held")
		if !isListed() {
			t.Errorf("after %q, it needs no attention", line)
		}
	}
	begins(t, s.run("release-held a nothing"), "not_found")
	s.do(t, "unbook a x", "discard-held a y", "release-held a", "start a")
	s.run("book a x")
	begins(t, s.run("release-held a y"), "conflict")
	wantLines(t, bookingsOf(s, "a"), "x cancelled", "y cancelled", "z started")
	if isListed() {
		t.Error("it still needs attention")
	}
}

func TestHeldBookingsAreSettledInBatchesAndLeaveWithTheirJob(t *testing.T) {
	s := scripted(t, "put a")
	for i := range starts.SettledAtOnce + 2 {
		s.run(fmt.Sprintf("book a k%d at=1m", i))
	}
	s, _ = backUp(t, s).into("NEW", scripted(t))
	s.do(t, "discard-held a")
	if _, j := s.state.InForce("a"); j.BookingsHeld != 2 || j.BookingsDone != starts.SettledAtOnce {
		t.Errorf("after one command, the job is %v", j)
	}
	s.do(t, "delete a")
	s.within(func(tx *txn.Tx) {
		for range starts.SettledAtOnce + 2 {
			bookings.DropOldest(tx, tx.Job(1))
		}
		if left := tx.KV.Count(records.Bookings.Prefix); left > 0 {
			t.Errorf("%d bookings are left", left)
		}
	})
}

func TestFilesFromBeforeARestoreAreHeld(t *testing.T) {
	s := scripted(t, "put load files=/in/* overlap=allow")
	r := backUp(t, s)
	arrive := func(s *script) []string {
		for _, file := range []string{"before arrived=59m", "after arrived=61m", "unseen arrived=1m is-new", "old-member"} {
			s.do(t, "book load "+file+" source=/in/f needs-room")
		}
		s.do(t, "book load call source=call", "at 3h", "book load old-member-later source=/in/f")
		return slices.DeleteFunc(bookingsOf(s, "load"), func(b string) bool { return strings.HasSuffix(b, "started") })
	}
	rebuilt, plan := r.into("NEW", scripted(t))
	wantLines(t, plan, "hold trigger load", "revive job load")
	if w := rebuilt.state.Watches()[0].Watch; !slices.Equal(w.FormerClusters, []string{"OLD"}) || w.DoubtUntilNs == 0 {
		t.Errorf("the members get %v", w)
	}
	again, _ := r.into("NEW", rebuilt)
	wantLines(t, arrive(again), "before held", "old-member held")

	own, _ := r.into("OLD", s)
	wantLines(t, arrive(own), []string{}...)
	s.do(t, "delete load") // with its keys
	own, _ = r.into("OLD", s)
	wantLines(t, arrive(own), "before held", "old-member held")

	r.runMissed = true
	asked, plan := r.into("NEW", scripted(t))
	wantLines(t, plan, "run trigger load", "revive job load")
	wantLines(t, arrive(asked), []string{}...)
}

func TestRunsThatBeganAfterTheBackupCountUntilTheyEnd(t *testing.T) {
	s := scripted(t, "put kept overlap=skip", "put queued")
	r := backUp(t, s)
	s.do(t, "put kept overlap=skip command=new", "put gone", "run kept", "assign 1 on=m1", "run gone", "assign 2 on=m1",
		"run queued")
	got, plan := r.into("OLD", s)
	wantLines(t, plan, "stop execution gone 2 since", "stop execution queued 3 since", "continue execution kept 1",
		"drop job gone", "revert job kept")
	if out := got.run("run kept"); !strings.Contains(out, "overlap") {
		t.Errorf("a second run: %s", out)
	}
	if x := got.wholeExecution(2); x.Cancelling != "restored" || x.Outcome != 0 {
		t.Errorf("the run of a job that is gone: %v", x)
	}
	got.do(t, "done 1 ok", "done 2 fail")
	if _, j := got.state.InForce("kept"); j.SuccessCount != 1 || j.Open != 0 {
		t.Errorf("afterwards, the job is %v", j)
	}
	if _, j := got.state.InForce("queued"); j.Kept != 1 || j.Open != 0 {
		t.Errorf("the job whose run had not started is %v", j)
	}

	got, plan = r.into("NEW", s)
	if x := got.wholeExecution(1); x.Cancelling != "restored" || !slices.Contains(plan, "stop execution kept 1 since") {
		t.Errorf("in another cluster, the run is %v, and the plan %q", x, plan)
	}
}

func TestVersionsJumpAfterARestore(t *testing.T) {
	s := scripted(t, "put a", "calendar days 2026-01-01")
	r := backUp(t, s)
	s.do(t, "put a command=lost", "calendar days 2026-01-02")
	for _, want := range []uint64{1_000_001, 2_000_001} {
		s, _ = r.into("OLD", s)
		s.do(t, "put a command=other if-match=1", "calendar days 2026-01-03")
		begins(t, s.run("put a if-match=2"), "conflict")
		if job, calendar := s.version("a"), defs.Current(s.state.data.Catalog, "calendar/days").Version; job != want || calendar != want {
			t.Errorf("the versions are %d and %d, want %d", job, calendar, want)
		}
	}
	former := func() []*orrerypb.JobRecord {
		get := &orrerypb.GetJobRequest{Name: "a", Former: true}
		return s.state.Answer(&orrerypb.Request{Body: &orrerypb.Request_GetJob{GetJob: get}}).Jobs[0].Former
	}
	if all := former(); len(all) != 1 || all[0].Version != 1 {
		t.Errorf("the former versions are %v", all)
	}
	for i := range catalog.VersionsKept {
		s.do(t, fmt.Sprint("put a command=", i))
	}
	if all := former(); len(all) != catalog.VersionsKept-1 || all[len(all)-1].Version != 2_000_002 {
		t.Errorf("later, there are %d", len(all))
	}
	s.do(t, "put new", "put new command=edited", "delete a")
	if s.version("new") != 2 {
		t.Errorf("a job from after the restore is at version %d", s.version("new"))
	}
}

// guarded returns a backup with access of each kind, and its cluster after that has revoked some.
func guarded(t *testing.T) (*restoring, *script) {
	s := withWorker(t)
	s.define("shop", "ann")
	s.revoke(&orrerypb.Author{Token: 1}) // it has admitted w1
	s.do(t, "set-archive file:///a", "set-secret hook", "set-secret unused-hook", "set-secret db", "set-secret mail",
		"put deploy call=hook secrets=hook", "put other call=unused-hook secrets=unused-hook")
	leaked := s.writer("leaked", "shop")
	s.writer("ci", "shop")
	r := backUp(t, s)
	admin := &orrerypb.Author{Who: "root", Admin: true}
	begins(t, s.send(admin, writeToken(&orrerypb.WriteToken{Change: &orrerypb.WriteToken_Revoke{Revoke: leaked.Token}})), "done")
	s.do(t, "remove-worker w1 by=root!", "set-secret hook value=new by=root!", "set-secret db value=new by=root!",
		"remove-secret unused-hook force by=root!", "remove-secret mail by=root!")
	return r, s
}

func TestARestoreDecidesAccessByTheClustersID(t *testing.T) {
	tutorial := func() *script { // a new cluster that somebody has tried
		s := scripted(t, "put hello", "delete hello")
		s.writer("own", "*")
		return s
	}
	const calls = "drop trigger deploy,other since"
	all := []string{
		"drop token */own", calls, "revive job deploy,other", "revive scope shop", "revive secret db,mail",
		"revive secret hook,unused-hook call_key", "revive token shop/ci,shop/leaked", "revive worker w1",
	}
	t.Run("its own cluster", func(t *testing.T) {
		r, s := guarded(t)
		_, plan := r.into("OLD", s)
		wantLines(t, plan, "drop secret unused-hook revoked", "drop token shop/leaked not_in_cluster",
			"drop worker w1 not_in_cluster", "revive secret mail", "keep secret db,hook")
	})
	t.Run("another cluster, and that again", func(t *testing.T) {
		r, _ := guarded(t)
		got, plan := r.into("NEW", tutorial())
		wantLines(t, plan, all...)
		got.do(t, "remove-worker w1")
		_, plan = r.into("NEW", got)
		wantLines(t, plan, calls, "drop worker w1 not_in_cluster")
	})
	t.Run("another cluster, with the archive", func(t *testing.T) {
		r, s := guarded(t)
		begins(t, s.send(&orrerypb.Author{Admin: true}, writeNamed(options{}, &orrerypb.Named{
			Kind: "scope", Name: "shop", Team: &orrerypb.Scope{RunAs: []string{"shop"}},
		}, &orrerypb.WriteNamed{})), "done")
		r.readArchive(s)
		got, plan := r.into("NEW", scripted(t))
		wantLines(t, plan,
			"drop roles shop revoked", "drop secret hook,unused-hook revoked", "drop token shop/leaked revoked", calls,
			"drop worker w1 revoked", "revive job deploy,other", "revive scope shop", "revive secret db,mail outdated",
			"revive token shop/ci")
		if names := memberNames(got.state); names != nil {
			t.Errorf("the workers are %q", names)
		}
	})
	t.Run("a flag chooses", func(t *testing.T) {
		r, s := guarded(t)
		r.readArchive(s)
		r.with.Access = restore.AccessOfSnapshot
		_, plan := r.into("NEW", tutorial())
		wantLines(t, plan, all...)
		r.with.Access = restore.AccessOfCluster
		if got, plan := r.into("NEW", tutorial()); memberNames(got.state) != nil || slices.Contains(plan, "drop token */own") {
			t.Errorf("the plan is %q", plan)
		}
	})
	t.Run("another key", func(t *testing.T) {
		r, _ := guarded(t)
		r.with.Opens = func(string, []byte) bool { return false }
		if _, plan := r.into("NEW", scripted(t)); plan[0] != "unreadable secret db,hook,mail,unused-hook" {
			t.Errorf("the plan is %q", plan)
		}
	})
}

func TestARevocationIsArchivedAtOnce(t *testing.T) {
	s := scripted(t, "set-archive file:///a", "put a by=ann")
	if a := s.state.Meta().Archive; a.Flush == a.LastRow {
		t.Error("an ordinary change is flushed")
	}
	s.do(t, "set-secret hook by=ann")
	if a := s.state.Meta().Archive; a.Flush != a.LastRow {
		t.Errorf("the archive is %v", a)
	}
}
