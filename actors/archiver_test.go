package actors

import (
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/actors/internal/actortest"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

type fakeArchive struct{ writes []WriteArchive }

func (a *fakeArchive) Write(w WriteArchive) { a.writes = append(a.writes, w) }

var sealedWork = store.ArchiveWork{URL: "s3://one", Sealed: "runs/file", Waiting: actortest.Epoch}

func newTestArchiver(work store.ArchiveWork) (*actortest.Env, *fakeArchive) {
	env, port := newFakeEnv("m1"), &fakeArchive{}
	env.Actor = NewArchiver(env, port)
	env.Give(Start{}, gained(env, 1, time.Time{}), ArchiveWorkChanged{work})
	return env, port
}

// beginWrite answers the Archiver's question for the rows, and returns the write.
func (a *fakeArchive) beginWrite(t *testing.T, env *actortest.Env, work store.ArchiveWork) WriteArchive {
	t.Helper()
	a.writes = nil
	env.Give(SealedRead{Ref: asked[ReadSealed](t, env).Ref, Work: work, Rows: []*orrerypb.ArchiveRow{{Number: 1}}})
	if sent := env.Taken(); len(a.writes) != 1 || len(sent) != 0 {
		t.Fatalf("%d writes, and %v was sent before their answer", len(a.writes), sent)
	}
	return a.writes[0]
}

// commitResult applies the Archiver's report, and returns it.
func commitResult(t *testing.T, env *actortest.Env) *orrerypb.Archived {
	t.Helper()
	p := asked[Propose](t, env)
	env.Give(Proposed{Ref: p.Ref, Fate: FateApplied, Answer: &orrerypb.Answer{Changed: true}})
	return p.Command.GetArchived()
}

func TestArchiverSealsWhatIsOldManyOrFlushed(t *testing.T) {
	for name, c := range map[string]struct {
		work  store.ArchiveWork
		after time.Duration
	}{
		"young":           {store.ArchiveWork{Waiting: actortest.Epoch.Add(-time.Minute)}, ArchiveEvery - time.Minute},
		"many":            {store.ArchiveWork{Waiting: actortest.Epoch, Full: true}, 0},
		"flushed":         {store.ArchiveWork{Waiting: actortest.Epoch, Flush: 1}, 0},
		"from the future": {store.ArchiveWork{Waiting: actortest.Epoch.AddDate(1, 0, 0)}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			env, _ := newTestArchiver(c.work)
			if c.after > 0 {
				env.Pass(c.after - 1)
				if len(env.Taken()) > 0 {
					t.Fatal("it did not wait")
				}
				env.Pass(1)
			}
			if p := asked[Propose](t, env); p.Command.GetSeal() == nil || p.Term != 1 {
				t.Errorf("it proposed %+v", p)
			}
		})
	}
}

func TestArchiverSealsAcceptedWorkAtOnceAndThenPauses(t *testing.T) {
	accepted := store.ArchiveWork{Waiting: actortest.Epoch, Prompt: true}
	env, _ := newTestArchiver(accepted)
	first := asked[Propose](t, env)
	env.Give(ArchiveWorkChanged{}, Proposed{Ref: first.Ref, Fate: FateApplied, Answer: &orrerypb.Answer{Changed: true}})

	env.Give(ArchiveWorkChanged{accepted})
	env.Pass(promptEvery - 1)
	if sent := env.Taken(); len(sent) > 0 {
		t.Fatalf("it did not wait: %v", sent)
	}
	env.Pass(1)
	if second := asked[Propose](t, env); first.Command.GetSeal() == nil || second.Command.GetSeal() == nil {
		t.Errorf("it proposed %+v and %+v", first, second)
	}
}

func TestANewLeaderWritesTheSealedFile(t *testing.T) {
	env, port := newTestArchiver(sealedWork)
	former := port.beginWrite(t, env, sealedWork)
	env.Give(LeadershipLost{Term: 1}, gained(env, 3, time.Time{}), ArchiveWorkChanged{sealedWork})
	write := port.beginWrite(t, env, sealedWork)
	env.Give(ArchiveWritten{Ref: former.Ref, Err: "late"})
	if len(env.Taken()) > 0 {
		t.Fatal("it acted on the answer to a former leadership")
	}
	env.Give(ArchiveWritten{Ref: write.Ref}, ArchiveWritten{Ref: write.Ref})
	got := commitResult(t, env)
	if write.Name != "runs/file" || got.GetName() != write.Name || got.Url != "s3://one" || got.Error != "" {
		t.Errorf("it wrote %s, and reported %v", write.Name, got)
	}
}

func TestArchiverRepeatsAFailedWrite(t *testing.T) {
	env, port := newTestArchiver(sealedWork)
	for _, pause := range []time.Duration{1, 2, 4, 8, 16, 32, 60, 60} {
		write := port.beginWrite(t, env, sealedWork)
		if pause == 2 {
			env.Pass(ArchiveTimeout)
		} else {
			env.Give(ArchiveWritten{Ref: write.Ref, Err: "503"})
		}
		if got := commitResult(t, env); got.GetError() == "" {
			t.Fatalf("a failure was reported as %v", got)
		}
		env.Pass(pause*time.Second - 1)
		if len(env.Taken()) > 0 {
			t.Fatalf("it did not pause for %d s", pause)
		}
		env.Pass(1)
	}
	env.Give(ArchiveWritten{Ref: port.beginWrite(t, env, sealedWork).Ref, Err: "503"})
	commitResult(t, env)
	work := sealedWork
	work.Flush = 1
	env.Give(ArchiveWorkChanged{work})
	port.beginWrite(t, env, work)   // a flush ends the pause
	work.Endpoint = "https://other" // a new address ends a write that hangs
	env.Give(ArchiveWorkChanged{work})
	if write := port.beginWrite(t, env, work); write.Location.Endpoint != work.Endpoint {
		t.Errorf("it wrote to %v", write.Location)
	}
}
