package supervisor

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"pgregory.net/rapid"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/supervisorpb"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

func held(fence uint64, output []byte) *supervisorpb.Held {
	return &supervisorpb.Held{
		Run:   &orrerypb.RunAttempt{Attempt: &orrerypb.AttemptRef{Fence: fence}},
		Ended: &orrerypb.Result{Output: output},
	}
}

func reopen(t interface{ Fatal(...any) }, path string) *journal {
	j, err := openJournal(path, &supervisorpb.Life{Machine: "m", Session: 7})
	if err == nil {
		err = j.reset()
	}
	if err != nil {
		t.Fatal(err)
	}
	return j
}

// recordEnd records one result, and waits until it is synced.
func (j *journal) recordEnd(h *supervisorpb.Held) error {
	done := make(chan error, 1)
	j.recordEnds([]*supervisorpb.Held{h}, func(errs []error) { done <- errs[0] })
	return <-done
}

// A reopened journal has what was recorded, in any order of operations.
func TestJournal(t *testing.T) {
	dir := t.TempDir()
	rapid.Check(t, func(t *rapid.T) {
		path := filepath.Join(dir, "journal")
		_ = os.Remove(path)
		j := reopen(t, path)
		ends, groups := map[uint64]bool{}, map[uint64]bool{}
		for range rapid.IntRange(0, 30).Draw(t, "notes") {
			fence := rapid.Uint64Range(1, 10).Draw(t, "fence")
			var err error
			switch rapid.SampledFrom([]string{"group", "end", "forget", "reopen"}).Draw(t, "what") {
			case "group":
				// After an end: the group of its processors.
				err = j.recordGroup(execution.Fence(fence), int(fence))
				groups[fence] = true
			case "end":
				err = j.recordEnd(held(fence, nil))
				ends[fence] = true
				delete(groups, fence)
			case "forget":
				err = j.forget(execution.Fence(fence))
				delete(ends, fence)
				delete(groups, fence)
			case "reopen":
				j.close()
				j = reopen(t, path)
				clear(groups) // they were killed
			}
			if err != nil {
				t.Fatal(err)
			}
		}
		j.close()
		found, err := openJournal(path, &supervisorpb.Life{})
		if err != nil || len(found.found) != len(ends) ||
			len(found.groups) != len(groups) || found.previous.GetSession() != 7 {
			t.Fatalf("%d ends, %d groups, life %v, %v; want %d, %d",
				len(found.found), len(found.groups), found.previous, err, len(ends), len(groups))
		}
		for _, h := range found.found {
			if !ends[uint64(FenceOf(h))] {
				t.Fatalf("found %d", FenceOf(h))
			}
		}
	})
}

func TestTornJournal(t *testing.T) {
	path := filepath.Join(t.TempDir(), "journal")
	j := reopen(t, path)
	for fence := range uint64(3) {
		if err := j.recordEnd(held(fence+1, []byte("output"))); err != nil {
			t.Fatal(err)
		}
	}
	j.close()
	whole, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	last := -1
	for cut := range len(whole) {
		if err := os.WriteFile(path, whole[:cut], 0o600); err != nil {
			t.Fatal(err)
		}
		j, err := openJournal(path, &supervisorpb.Life{})
		if err != nil || len(j.found) > 2 || len(j.found) < last {
			t.Fatalf("cut at %d: %d found after %d, %v", cut, len(j.found), last, err)
		}
		last = len(j.found)
	}
	// A flipped bit ends the reading too.
	whole[len(whole)-1] ^= 1
	if err := os.WriteFile(path, whole, 0o600); err != nil {
		t.Fatal(err)
	}
	if j, err := openJournal(path, &supervisorpb.Life{}); err != nil || len(j.found) != 2 {
		t.Error(len(j.found), err)
	}
}

// Obsolete records are dropped under concurrent writes.
func TestJournalStaysSmall(t *testing.T) {
	path := filepath.Join(t.TempDir(), "journal")
	j := reopen(t, path)
	var writers sync.WaitGroup
	errs := make(chan error, 4)
	for w := range uint64(4) {
		writers.Go(func() {
			for i := range uint64(500) {
				fence := 1 + w*500 + i
				err := errors.Join(j.recordEnd(held(fence, make([]byte, 4<<10))), j.forget(execution.Fence(fence)))
				if err != nil {
					errs <- err
					return
				}
			}
		})
	}
	writers.Wait()
	close(errs)
	for err := range errs {
		t.Error(err)
	}
	if err := j.recordEnd(held(9999, nil)); err != nil {
		t.Error(err)
	}
	j.close()
	info, err := os.Stat(path)
	if err != nil || info.Size() > rewriteAt+1<<20 {
		t.Error(info.Size(), err)
	}
	if j := reopen(t, path); len(j.found) != 1 || FenceOf(j.found[0]) != 9999 {
		t.Error(j.found)
	}
}

func TestAgentsOfOneBoot(t *testing.T) {
	dir := t.TempDir()
	if err := os.MkdirAll(Dir(dir, 1), 0o700); err != nil {
		t.Fatal(err)
	}
	for _, step := range []struct {
		start string
		agent uint64
		want  []uint64
	}{
		{"one", 5, nil}, {"one", 7, []uint64{5}}, {"one", 8, []uint64{5, 7}},
		{"two", 9, nil}, {"two", 10, []uint64{9}},
		{"", 11, nil}, {"two", 12, nil},
	} {
		if got := RecordAgent(dir, step.start, step.agent); !slices.Equal(got, step.want) {
			t.Errorf("agent %d, started on %q, knows %d, want %d", step.agent, step.start, got, step.want)
		}
	}
}

// A batch of processes does not wait for the next regular sync. Calls do: they hold hardly any slots.
func TestBatchIsSyncedAtOnce(t *testing.T) {
	for executor, want := range map[string]time.Duration{
		option.ExecutorShell: 0,
		option.ExecutorHTTP:  3 * syncInterval,
	} {
		synctest.Test(t, func(t *testing.T) {
			j := reopen(t, filepath.Join(t.TempDir(), "journal"))
			defer j.close()
			record := func(n int) {
				var all sync.WaitGroup
				for fence := range uint64(n) {
					h := held(fence, nil)
					h.Run.Executor = executor
					all.Go(func() { _ = j.recordEnd(h) })
				}
				all.Wait()
			}
			record(1)
			began := time.Now()
			for range 3 {
				record(syncBatch)
			}
			if took := time.Since(began); took != want {
				t.Errorf("%s: waited %v, want %v", executor, took, want)
			}
		})
	}
}

// fencesIn returns the fences of the results that the next supervisor would find.
func fencesIn(t *testing.T, path string) (fences []execution.Fence) {
	j, err := openJournal(path, nil)
	if err != nil {
		t.Error(err)
		return nil
	}
	for _, h := range j.found {
		fences = append(fences, FenceOf(h))
	}
	return fences
}

func TestRecordsAddedDuringARewriteAreInBothFiles(t *testing.T) {
	j := reopen(t, filepath.Join(t.TempDir(), "journal"))
	defer j.close()
	start := func(fence uint64) error { return j.recordStart(held(fence, nil).Run) }
	err := errors.Join(start(1), start(2))
	current := j.beginRewrite()
	err = errors.Join(err, j.forget(1), start(3))
	before := fencesIn(t, j.path)
	err = errors.Join(err, j.rewrite(current))
	after := fencesIn(t, j.path)
	if want := []execution.Fence{2, 3}; err != nil || !slices.Equal(before, want) || !slices.Equal(after, want) {
		t.Errorf("the old file has %v and the new one %v, want %v; %v", before, after, want, err)
	}
}

func TestABadRecordDoesNotFailItsBatch(t *testing.T) {
	j := reopen(t, filepath.Join(t.TempDir(), "journal"))
	defer j.close()
	ends := []*supervisorpb.Held{held(1, nil), held(2, nil), held(3, nil)}
	ends[1].Ended.Reason = "not UTF-8: \xff"
	synced := make(chan []error, 1)
	j.recordEnds(ends, func(errs []error) { synced <- errs })
	if errs := <-synced; errs[0] != nil || errs[1] == nil || errs[2] != nil {
		t.Errorf("errors %v, want only the second", errs)
	}
	if found := fencesIn(t, j.path); !slices.Equal(found, []execution.Fence{1, 3}) {
		t.Errorf("found %v", found)
	}
}
