package store

import (
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/internal/check"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/catalog"
)

// formerRelease is an earlier release. Its own code wrote its folder in testdata: it ran the
// commands, took the snapshot at the marked line, and wrote the later log entries. The hashes are
// those of its state at the snapshot and at the end.
type formerRelease struct {
	folder            string
	atSnapshot, atEnd uint64
	afterRaise        func(*testing.T, *script) // raises its state
}

var formers = map[string]formerRelease{
	"version 2": {"former", 0x12ae4a98907accbb, 0xe5b9de2587627880, raiseVersion2},
	"version 5": {"former5", 0xc67e851b8e6a1add, 0x3774c29b9bd207dc, raiseVersion5},
	"version 6": {"former6", 0x4b687e918d0fedda, 0x6ca8f20c19204cf5, raiseVersion6},
	"version 7": {"former7", 0xf2f97a5d7e3f6697, 0xaaddc1b808ec6d3f, raiseVersion7},
	"version 8": {"former8", 0x6d1267b8ffea1e1d, 0x022d6c5b626e0388, raiseVersion8},
}

func (f formerRelease) file(t *testing.T, name string) []byte {
	t.Helper()
	data, err := os.ReadFile(filepath.Join("testdata", f.folder, name))
	if err != nil {
		t.Fatal(err)
	}
	return data
}

func (f formerRelease) loadSnapshot(t *testing.T, s *script) {
	t.Helper()
	if err := s.state.Restore(bytes.NewReader(f.file(t, "snapshot"))); err != nil {
		t.Fatal(err)
	}
	if got := s.state.Hash(); got != f.atSnapshot {
		t.Errorf("its snapshot has hash %#x, want %#x", got, f.atSnapshot)
	}
	s.index = s.state.Index()
}

// A release's snapshot loads, its entries have the same effect as there, and its records are
// migrated when the state is raised.
func TestReleasedSnapshotsAndLogsLoad(t *testing.T) {
	for name, f := range formers {
		t.Run(name, func(t *testing.T) {
			s := newScript()
			defer func() { _ = s.state.Close() }()
			f.loadSnapshot(t, s)
			for log := f.file(t, "log"); len(log) > 0; {
				length, n := binary.Uvarint(log)
				entry, err := wire.DecodeEntry(log[n:][:length])
				if err != nil {
					t.Fatal(err)
				}
				log = log[n:][length:]
				s.propose(entry)
				if err := s.state.CheckInvariants(); err != nil {
					t.Fatal(err)
				}
			}
			if got := s.state.Hash(); got != f.atEnd {
				t.Errorf("after its entries the state has hash %#x, want %#x", got, f.atEnd)
			}
			f.afterRaise(t, s)
		})
	}
}

// Until the cluster is raised, this release computes the same state as the earlier one.
func TestUnraisedStateMatchesReleases(t *testing.T) {
	for name, f := range formers {
		t.Run(name, func(t *testing.T) {
			s := newScript()
			defer func() { _ = s.state.Close() }()
			for line := range strings.SplitSeq(strings.TrimSpace(string(f.file(t, "commands"))), "\n") {
				switch {
				case line == "roll-back":
					// Only the leader computes a restore, so releases may differ in it. The other servers get its
					// result as a snapshot. TestReleasedSequencesReplay has the entries before it.
					f.loadSnapshot(t, s)
				case line[0] != '#' && line != "snapshot":
					s.run(line)
				}
			}
			if got := s.state.Hash(); got != f.atEnd {
				t.Errorf("the state has hash %#x, want %#x", got, f.atEnd)
			}
		})
	}
}

// runSteps runs script lines and compares their output.
func runSteps(t *testing.T, s *script, steps [][2]string) {
	t.Helper()
	for _, step := range steps {
		if got := s.run(step[0]); got != step[1] {
			t.Errorf("%s: got\n%swant\n%s", step[0], got, step[1])
		}
		if err := s.state.CheckInvariants(); err != nil {
			t.Errorf("after %s: %v", step[0], err)
		}
	}
}

// raiseVersion8 raises the state of version 8, whose open work then continues: the retry of a lost attempt, a resumed
// attempt, an approved run, and the repair of an item.
func raiseVersion8(t *testing.T, s *script) {
	s.run("at 60s")
	s.run(fmt.Sprint("raise-version ", Version))
	s.do(t, "assign 2 n=2 on=m1", "done 2 ok", "done 3 ok", "work 5 ok", "work 68719476743 ok")
	runSteps(t, s, [][2]string{{"run root request=r1", "done uid 1 v1 execution 1\n"}})
}

// raiseVersion7 raises the state of version 7, whose open work then continues.
func raiseVersion7(t *testing.T, s *script) {
	s.do(t, "at 60s", "raise-version 8", "done 2 ok", "assign 4 on=m1", "done 4 ok", "assign 6 on=m1", "done 6 ok")
	runSteps(t, s, [][2]string{{"run root request=r1", "done uid 1 v1 execution 1\n"}})
}

// raiseVersion6 raises the state of version 6, whose open work then continues.
func raiseVersion6(t *testing.T, s *script) {
	s.do(t, "at 60s", "raise-version 7", "assign 2 on=m2", "done 2 ok", "assign 7 on=m1", "done 7 ok", "ping backup 0")
	if err := s.state.CheckInvariants(); err != nil {
		t.Error(err)
	}
	runSteps(t, s, [][2]string{{"run root request=r1", "done uid 1 v1 execution 1\n"}})
}

// Each release has applied random sequences of entries, those of
// TestAnySequenceOfEntriesKeepsTheInvariants, with texts to which later releases gave a meaning.
// This release has the same state after every entry.
//
// Random entries seldom reach the rules of version 8, so that release has also applied the entries of its
// scripts and tests. Its first sequence is the log of a real server, with `job skip`, approvals,
// items, and `member delete` of a silent worker.
//
// In sequences.gz, an entry is its length, its bytes, the term that committed it, and the low 16
// bits of the state's hash after it. A length of 0 ends a sequence.
func TestReleasedSequencesReplay(t *testing.T) {
	for name, f := range formers {
		t.Run(name, func(t *testing.T) {
			packed, err := gzip.NewReader(bytes.NewReader(f.file(t, "sequences.gz")))
			if err != nil {
				t.Fatal(err)
			}
			rest, err := io.ReadAll(packed)
			if err != nil || len(rest) == 0 {
				t.Fatalf("%d bytes, %v", len(rest), err)
			}
			for n := 0; len(rest) > 0; n++ {
				rest = replaySequence(t, n, rest)
			}
		})
	}
}

// replaySequence replays the first sequence in b, and returns the others.
func replaySequence(t *testing.T, nth int, b []byte) []byte {
	s := openState(t)
	defer func() { _ = s.Close() }()
	take := func(n uint64) (taken []byte) {
		taken, b = b[:n], b[n:]
		return taken
	}
	number := func() uint64 {
		v, n := binary.Uvarint(b)
		take(uint64(n))
		return v
	}
	same := true
	for length := number(); length > 0; length = number() {
		entry, err := wire.DecodeEntry(take(length))
		if err != nil {
			t.Fatal(err)
		}
		answers, _ := s.Apply(s.Index()+1, number(), entry)
		if want := binary.LittleEndian.Uint16(take(2)); same && uint16(s.Hash()) != want {
			t.Errorf("sequence %d: the state differs after entry %d: %v\nanswers: %v", nth, s.Index(), entry, answers)
			same = false
		}
	}
	return b
}

// raiseVersion5 raises the state of version 5 and applies more commands.
func raiseVersion5(t *testing.T, s *script) {
	runSteps(t, s, [][2]string{
		{"at 60s", ""},
		{"raise-version 6", "done\n  version_raised v6\n"},
		{"chain 7 both", "done uid 7 v1 execution 13\n  outbox_settled both 13 after 7 root 7\n  execution_created both 13 chain after 10 root 7\n  execution_ready both 13\n"},
		{
			"done 8 ok",
			"done\n  attempt_ended line 8.0.1 fence 7 on m1 succeeded\n  execution_closed line 8 succeeded\n",
		},
		{"remove-secret key by=ann", "conflict: secret \"key\": jobs refer to it, and would fail without: keyed\n"},
		{"run parent request=r1", "done uid 4 v1 execution 6\n"},
	})
}

// raiseVersion2 raises the state of version 2 and applies more commands.
func raiseVersion2(t *testing.T, s *script) {
	runSteps(t, s, [][2]string{
		{"at 30s", ""},
		{"raise-version 3", "done\n  version_raised v3\n  writes_paused\n  job_deleted gone v1 (over)\n"},
		{"put new", "unavailable: " + WritesPausedText + "\n"},
		{"unpause writes", "done\n  unpaused\n  writes_unpaused\n"},
		{"done 10 fail", "done\n  attempt_ended backup 10.0.1 fence 7 on m1 failed (exit)\n  backoff_set backup 10.0.1 fence 7 on m1 failed (exit) for 5s\n"},
		{"assign 10 slot=0 n=2 on=m1", "done\n  attempt_assigned backup 10.0.2 fence 8 on m1\n"},
		{"done 10 fail", "done\n  attempt_ended backup 10.0.2 fence 8 on m1 failed (exit)\n  execution_closed backup 10 failed (exit)\n"},
		{"forget expired=past,later", "unchanged\n"},
		{"run parent request=r2", "done uid 1 v1 execution 10\n"},
	})
	jobs := s.run("jobs")
	for _, want := range []string{
		"backup uid 1 v1: next 40s, decided 12s, 0 open, 0 waiting, 0 ok, 2 bad, 1 kept and 3 for 3 skips, the last at 12s after the failure of 10 since 0s\n",
		"once uid 2 v2: next 18s,", // it was written again after its success
		"past uid 4 v1: next -,",
		"later uid 5 v1: next 1h0m0s,",
	} {
		if !strings.Contains(jobs, want) {
			t.Errorf("no job is %q:\n%s", want, jobs)
		}
	}
}

// The latest twenty versions are kept with their authors, or fewer if they are large.
func TestFormerVersionsAreKept(t *testing.T) {
	s := newScript()
	defer func() { _ = s.state.Close() }()
	look := func() *orrerypb.JobView {
		r := s.state.Answer(&orrerypb.Request{
			Body: &orrerypb.Request_GetJob{GetJob: &orrerypb.GetJobRequest{Name: "a", Former: true}},
		})
		if len(r.GetJobs()) != 1 {
			t.Fatalf("the state answers %v", r)
		}
		if err := s.state.CheckInvariants(); err != nil {
			t.Fatal(err)
		}
		return r.GetJobs()[0]
	}
	s.run("put a")
	s.run("put a by=ann")
	if v := look(); len(v.GetFormer()) != 0 {
		t.Fatalf("a state that was not raised keeps %v", v.GetFormer())
	}
	s.run("raise-version 4")
	s.run("run a")
	for range 30 {
		s.run("put a by=ann")
	}
	s.run("disable a by=bob")
	v := look()
	n := len(v.GetFormer())
	if n != catalog.VersionsKept-1 || v.GetFormer()[0].GetVersion() != 32 || v.GetFormer()[n-1].GetVersion() != 14 {
		t.Fatalf("%d former versions of %d are kept: %v", n, v.GetState().GetVersion(), v.GetFormer())
	}
	who := v.GetRecord().GetAuthor().GetWho() + " after " + v.GetFormer()[0].GetAuthor().GetWho()
	if who != "bob after ann" {
		t.Errorf("written by %s", who)
	}

	large := &orrerypb.Job{
		Name:        "a",
		Schedule:    "@manually",
		Executor:    "shell",
		Description: strings.Repeat("x", catalog.VersionBytesKept),
	}
	for range 3 {
		_, state := s.state.InForce("a")
		command := &orrerypb.Command{AtNs: s.now.Nanoseconds(), Body: &orrerypb.Command_PutJob{PutJob: &orrerypb.PutJob{
			Job: large, Base: &orrerypb.JobBase{Uid: state.Uid, Version: state.Version},
		}}}
		output := s.propose(&orrerypb.Entry{Term: s.term, Commands: []*orrerypb.Command{command}})
		if !strings.HasPrefix(output, "done") {
			t.Fatal(output)
		}
	}
	if v := look(); len(v.GetFormer()) != 1 {
		t.Errorf("of large versions %d are kept beside the one in force", len(v.GetFormer()))
	}
	s.run("delete a")
	s.run("assign 1 on=m1")
	s.run("done 1 ok")
	if err := s.state.CheckInvariants(); err != nil {
		t.Error(err)
	}
	r := s.state.Answer(&orrerypb.Request{Body: &orrerypb.Request_GetJob{GetJob: &orrerypb.GetJobRequest{Name: "a"}}})
	if check.Code(r.GetAnswer().GetCode()) != check.NotFound {
		t.Errorf("the deleted job is %v", r)
	}
}
