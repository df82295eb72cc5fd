package archive_test

import (
	"bytes"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/archive"
	"github.com/orrery-scheduler/orrery/cmd/internal/convert"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/offload"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
	"github.com/orrery-scheduler/orrery/internal/execution"
)

// formerArchive is what the archive of a release holds. Its server s1 ran the chain of backup and report four times.
// The command of backup is seq 1 3000.
type formerArchive struct {
	executions, audit uint64 // the highest ids
	marks             archive.Marks
	gaps              []string // of executions
	packed            map[execution.AttemptID]string
}

// formerArchives are in testdata, each under the commit of the release that wrote it.
var formerArchives = map[string]formerArchive{
	"d8f73a82": {executions: 8, audit: 8},

	// It also ran a job with four items, three of which share a pack, and the job ping with history: 0.
	"34b3fcf3": {
		executions: 9, audit: 14,
		marks: archive.Marks{{ID: "KJGQ66IN", Writer: "KJGQ66IN", Term: 1}},
		gaps:  []string{"no_history: 1 of ping"},
		packed: map[execution.AttemptID]string{
			{Execution: 8, N: 1}:          "no rows\norrery: exit status 3\n",
			{Execution: 9, Slot: 0, N: 1}: "part a\n",
			{Execution: 9, Slot: 1, N: 1}: "part b\n",
			{Execution: 9, Slot: 2, N: 1}: "part c\n",
			{Execution: 9, Slot: 3, N: 1}: "part d\n",
		},
	},
}

func TestTheArchiveOfAReleaseIsReadWhole(t *testing.T) {
	for commit, f := range formerArchives {
		t.Run(commit, func(t *testing.T) {
			dir := t.TempDir()
			if err := os.CopyFS(dir, os.DirFS("testdata/"+commit)); err != nil {
				t.Fatal(err)
			}
			b := openFolder(t, dir)
			f.checkIdentity(t, b)
			f.checkRows(t, b)
			f.checkOutput(t, b)
			f.checkSnapshot(t, b)
		})
	}
}

func (f formerArchive) checkIdentity(t *testing.T, b archive.Bucket) {
	survey, err := archive.TakeSurvey(t.Context(), b, archive.Trace{})
	if err != nil || !slices.Equal(survey.Marks, f.marks) {
		t.Errorf("its identity is %v, want %v: %v", survey.Marks, f.marks, err)
	}
}

func (f formerArchive) checkRows(t *testing.T, b archive.Bucket) {
	downFrom := func(highest uint64) (ids []uint64) {
		for id := highest; id > 0; id-- {
			ids = append(ids, id)
		}
		return ids
	}
	for name, c := range map[string]struct {
		query archive.Query
		want  []uint64
		gaps  []string
	}{
		"executions":    {archive.Query{Limit: 100}, downFrom(f.executions), f.gaps},
		"those of one":  {archive.Query{Jobs: []string{"report"}, Limit: 100}, []uint64{8, 6, 4, 2}, f.gaps},
		"audit entries": {archive.Query{Audit: true, Limit: 100}, downFrom(f.audit), nil},
	} {
		p := search(t, b, c.query)
		if !slices.Equal(idsOf(p.Rows), c.want) || p.Away != nil || len(p.Unreadable) > 0 || p.Slow != nil {
			t.Errorf("%s: got %v, want %v; missing: %v, %q; index: %v",
				name, idsOf(p.Rows), c.want, p.Away, p.Unreadable, p.Slow)
		}
		var gaps []string
		for _, g := range p.Gaps {
			gaps = append(gaps, fmt.Sprintf("%s: %d of %s", g.Cause, g.Executions, g.Job))
		}
		if !slices.Equal(gaps, c.gaps) {
			t.Errorf("%s: the gaps are %q, want %q", name, gaps, c.gaps)
		}
	}
}

func (f formerArchive) checkOutput(t *testing.T, b archive.Bucket) {
	reader := offload.NewReader(t.TempDir(), b)
	check := func(attempt execution.AttemptID, want string) {
		output, err := reader.Open(t.Context(), offload.Origin{Member: "s1"}, attempt, offload.Period{}, nil)
		if err != nil {
			t.Fatal(err)
		}
		defer output.Close()
		var got strings.Builder
		_, err = output.Read(attempt, spool.Any, 0, func(r spool.Record) error { got.Write(r.Data); return nil })
		if err != nil || got.String() != want || output.Missing() != "" {
			t.Errorf("the output of %s is %.20q with %d bytes, want %.20q with %d: %v; missing: %s",
				attempt, got.String(), got.Len(), want, len(want), err, output.Missing())
		}
	}
	var numbers strings.Builder
	for n := range 3000 {
		fmt.Fprintln(&numbers, n+1)
	}
	check(execution.AttemptID{Execution: 7, N: 1}, numbers.String())
	for attempt, want := range f.packed {
		check(attempt, want)
	}
}

func (f formerArchive) checkSnapshot(t *testing.T, b archive.Bucket) {
	snapshots, err := archive.Snapshots(t.Context(), b)
	if err != nil || len(snapshots) != 1 {
		t.Fatalf("the snapshots are %v, %v", snapshots, err)
	}
	snapshot, err := archive.Read(t.Context(), b, snapshots[0].Name(), 1<<20)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := convert.ReadData(0, 0, bytes.NewReader(snapshot)); err != nil { // the converter's tests go on from here
		t.Errorf("its snapshot: %v", err)
	}
}
