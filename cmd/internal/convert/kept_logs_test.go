package convert

import (
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
	"github.com/orrery-scheduler/orrery/internal/snapshotfile"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// keptLogs has a folder in testdata/logs for each release before 1.3.0, which that release's own code wrote: a snapshot,
// and the entries after it. The hashes are those of its state at the end.
var keptLogs = map[string]uint64{
	"version2": 0xe5b9de2587627880,
	"version5": 0x3774c29b9bd207dc,
	"version6": 0x6ca8f20c19204cf5,
	"version7": 0xaaddc1b808ec6d3f,
	"version8": 0x022d6c5b626e0388,
}

var discard = slog.New(slog.DiscardHandler)

func keptFile(t *testing.T, folder, name string) []byte {
	t.Helper()
	data, err := os.ReadFile(filepath.Join("testdata", "logs", folder, name))
	if err != nil {
		t.Fatal(err)
	}
	return data
}

// keptData returns the snapshot of a folder, and its log, in which each entry follows its length.
func keptData(t *testing.T, folder string) *Data {
	data := &Data{Snapshot: keptFile(t, folder, "snapshot")}
	var header orrerypb.SnapshotHeader
	if err := snapshotfile.NewReader(bytes.NewReader(data.Snapshot)).ReadHeader(&header); err != nil {
		t.Fatal(err)
	}
	data.Index, data.Term = header.Index, header.Term
	for log := bytes.NewBuffer(keptFile(t, folder, "log")); log.Len() > 0; {
		data.Entries = append(data.Entries, Entry{data.LastIndex() + 1, data.Term, log.Next(int(number(log)))})
	}
	return data
}

func number(from *bytes.Buffer) uint64 {
	n, _ := binary.ReadUvarint(from)
	return n
}

// converted returns the state that data convert to, and checks its invariants.
func converted(t *testing.T, data *Data) *store.State {
	t.Helper()
	c := Start()
	defer c.Close()
	state, err := c.Convert(t.Context(), data, discard)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = state.Close() })
	if err := state.CheckInvariants(); err != nil {
		t.Error(err)
	}
	return state
}

// cutAt returns the same log as a server has it that took a snapshot after some of its entries.
func cutAt(t *testing.T, data *Data, entries int) *Data {
	c := Start()
	defer c.Close()
	head := *data
	head.Entries = data.Entries[:entries]
	snapshot, err := c.run(t.Context(), order{"cut", &head}, func(report) {})
	if err != nil {
		t.Fatal(err)
	}
	return &Data{snapshot, head.LastIndex(), head.Entries[entries-1].Term, data.Entries[entries:]}
}

// A sequence is a log that a release has applied, with the low 16 bits of its state's hash after each entry. Most are
// random entries, with texts to which later releases gave a meaning. Those seldom reach the rules of version 8, so that
// release has also applied the entries of its scripts and tests, and the log of a real server.
type sequence struct {
	data   *Data
	hashes []uint16
}

// keptSequences reads sequences.gz, in which an entry is its length, its bytes, its term and its hash. A length of 0 ends
// a sequence.
func keptSequences(t *testing.T, folder string) (all []sequence) {
	packed, err := gzip.NewReader(bytes.NewReader(keptFile(t, folder, "sequences.gz")))
	if err != nil {
		t.Fatal(err)
	}
	rest := new(bytes.Buffer)
	if _, err := io.Copy(rest, packed); err != nil {
		t.Fatal(err)
	}
	for rest.Len() > 0 {
		s := sequence{data: new(Data)}
		for length := number(rest); length > 0; length = number(rest) {
			content := rest.Next(int(length))
			s.data.Entries = append(s.data.Entries, Entry{s.data.LastIndex() + 1, number(rest), content})
			s.hashes = append(s.hashes, binary.LittleEndian.Uint16(rest.Next(2)))
		}
		all = append(all, s)
	}
	return all
}

// check replays the sequence, and converts it as three servers with different snapshots would.
func (s sequence) check(t *testing.T, nth int) {
	effects, err := Trace(t.Context(), s.data)
	if err != nil {
		t.Fatal(err)
	}
	for i, effect := range effects {
		if uint16(effect.Hash) != s.hashes[i] {
			t.Fatalf("the state differs from the release's after entry %d, whose answers are %v", i+1, effect.Answers)
		}
	}
	want, length := converted(t, s.data).Hash(), len(s.data.Entries)
	for _, entries := range []int{1 + nth*7%length, length} {
		if got := converted(t, cutAt(t, s.data, entries)).Hash(); got != want {
			t.Errorf("with a snapshot after %d of %d entries, the state differs", entries, length)
		}
	}
}

func checkSequences(t *testing.T, every int) {
	for folder := range keptLogs {
		for nth, s := range keptSequences(t, folder) {
			if nth%every == 0 && len(s.hashes) > 0 {
				t.Run(fmt.Sprint(folder, "/", nth), func(t *testing.T) { s.check(t, nth) })
			}
		}
	}
}

func TestSomeKeptSequencesConvertAsTheyRan(t *testing.T) { checkSequences(t, 200) }

// The migration to version 7 counts a job elsewhere twice among the users of its resource.
func TestTheUsersOfAResourceAreCountedAgain(t *testing.T) {
	converted(t, keptSequences(t, "version6")[26].data)
}

func TestAllKeptSequencesConvertAsTheyRan_soak(t *testing.T) {
	longtest.Only(t)
	checkSequences(t, 1)
}

func TestAKeptSnapshotAndItsLogConvertAsTheyRan(t *testing.T) {
	for folder, want := range keptLogs {
		t.Run(folder, func(t *testing.T) {
			data := keptData(t, folder)
			effects, err := Trace(t.Context(), data)
			if err != nil || effects[len(effects)-1].Hash != want {
				t.Fatalf("the replay does not end with the release's hash %#x: %v", want, err)
			}
			state := converted(t, data)
			if state.Meta().Version != store.FirstVersion || state.JobCount() == 0 {
				t.Errorf("the state has version %d and %d jobs", state.Meta().Version, state.JobCount())
			}
		})
	}
}
