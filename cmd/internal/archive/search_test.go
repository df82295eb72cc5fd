package archive_test

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/archive"
	"github.com/orrery-scheduler/orrery/cmd/internal/archive/archivetest"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

var march = time.Date(2027, 3, 1, 0, 0, 0, 0, time.UTC)

// ended returns the row of an execution that succeeded.
func ended(number, id uint64, job string, created, closed time.Time, output string) *orrerypb.ArchiveRow {
	done, fine := uint32(execution.StateClosed), uint32(execution.OutcomeSucceeded)
	return &orrerypb.ArchiveRow{
		Number: number,
		AtNs:   closed.UnixNano(),
		Body: &orrerypb.ArchiveRow_Execution{Execution: &orrerypb.ExecutionRecord{
			Id:         id,
			Root:       id,
			JobName:    job,
			JobVersion: 1,
			DueNs:      created.UnixNano(),
			CreatedNs:  created.UnixNano(),
			ClosedNs:   closed.UnixNano(),
			State:      done,
			Outcome:    fine,
			Slots: []*orrerypb.SlotRecord{
				{State: done, Outcome: fine, N: 1, Member: "w1", Fence: id, Attempts: []*orrerypb.AttemptRecord{{
					N:          1,
					Member:     "w1",
					Fence:      id,
					AssignedNs: created.UnixNano(),
					EndedNs:    closed.UnixNano(),
					Outcome:    fine,
					Result: &orrerypb.Result{
						Succeeded:  true,
						Output:     []byte(output),
						StartedNs:  created.UnixNano(),
						FinishedNs: closed.UnixNano(),
					},
				}}},
			},
		}},
	}
}

// write stores rows of one day, and returns the name of their file.
func write(t testing.TB, b archive.Bucket, rows ...*orrerypb.ArchiveRow) string {
	t.Helper()
	name := fmt.Sprintf("runs/%s/%016d.jsonl.gz", time.Unix(0, rows[0].AtNs).UTC().Format("2006/01/02"), rows[0].Number)
	if err := archive.WriteRows(t.Context(), b, name, rows); err != nil {
		t.Fatal(err)
	}
	return name
}

func search(t testing.TB, b archive.Bucket, q archive.Query) archive.Page {
	return archive.NewReader(b).Finish(t.Context(), archive.NewSearch(q), 0)
}

func idsOf(rows []*orrerypb.ArchiveRow) (ids []uint64) {
	for _, row := range rows {
		ids = append(ids, row.GetExecution().GetId()+row.GetAudit().GetId())
	}
	return ids
}

func TestAFileIsJSONLinesForOtherTools(t *testing.T) {
	b := openFolder(t, t.TempDir())
	both := ended(1, 7, "billing", march, march, "a <b> \xff\n"+strings.Repeat("fills a block ", 10_000))
	both.GetExecution().Slots = append(both.GetExecution().Slots, both.GetExecution().Slots[0])
	name := write(t, b, both, ended(2, 8, "report", march, march, ""),
		&orrerypb.ArchiveRow{
			Number: 3,
			AtNs:   march.UnixNano(),
			Body: &orrerypb.ArchiveRow_Audit{
				Audit: &orrerypb.AuditRecord{Id: 4, AtNs: march.UnixNano(), Action: "run_job"},
			},
		})
	data, _ := archive.Read(t.Context(), b, name, 1<<20)
	text, err := gzip.NewReader(bytes.NewReader(data))
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for lines := json.NewDecoder(text); lines.More(); {
		var l struct {
			Row       uint64
			Execution api.Execution
			Audit     api.AuditRow
		}
		if err := lines.Decode(&l); err != nil {
			t.Fatal(err)
		}
		got = append(got, fmt.Sprint(l.Row, " ", l.Execution.ID, l.Execution.JobName, l.Audit.Action))
	}
	if want := []string{"3 run_job", "1 7.0billing", "1 7.1billing", "2 8report"}; !slices.Equal(got, want) {
		t.Errorf("the lines are %q, want %q", got, want)
	}
	p := search(t, b, archive.Query{MinID: 7, Before: 8, Limit: 1})
	if len(p.Rows) != 1 || !proto.Equal(p.Rows[0], both) {
		t.Errorf("read back %d rows, or another one", len(p.Rows))
	}
	if p := search(t, b, archive.Query{Audit: true, Limit: 5}); !slices.Equal(idsOf(p.Rows), []uint64{4}) {
		t.Errorf("the audit entries are %v", idsOf(p.Rows))
	}
}

// Executions end out of order and days later, some get a second row, and the last rows are still in the outbox.
func TestPagesHaveTheLatestRowOfEachExecutionOnce(t *testing.T) {
	random, dir := rand.New(rand.NewPCG(1, 2)), t.TempDir()
	b, latest := openFolder(t, dir), map[uint64]*orrerypb.ArchiveRow{}
	var rows []*orrerypb.ArchiveRow
	for id := uint64(1); id <= 300; id++ {
		created := march.Add(time.Duration(id) * 30 * time.Minute)
		took := []time.Duration{time.Second, time.Second, time.Hour, 70 * time.Hour}[random.IntN(4)]
		rows = append(rows, ended(
			0, id, fmt.Sprint("job", random.IntN(3)), created, created.Add(took), fmt.Sprint(random.IntN(2)),
		))
	}
	slices.SortStableFunc(rows, func(a, b *orrerypb.ArchiveRow) int { return int(a.AtNs - b.AtNs) })
	for range 10 {
		again := proto.CloneOf(rows[random.IntN(300)])
		again.GetExecution().Slots[0].Attempts[0].Result.Output = []byte("2")
		rows = append(rows, again)
	}
	for i, row := range rows {
		row.Number, latest[row.GetExecution().Id] = uint64(i+1), row
	}
	outbox := rows[len(rows)-5:]
	for rest := rows[:len(rows)-3]; len(rest) > 0; {
		n := 1
		for n < min(len(rest), 20) && rest[n].AtNs/86400e9 == rest[0].AtNs/86400e9 {
			n++
		}
		write(t, b, rest[:n]...)
		rest = rest[n:]
	}
	outputIs := func(text string) func(*orrerypb.ArchiveRow) bool {
		return func(r *orrerypb.ArchiveRow) bool {
			return string(r.GetExecution().Slots[0].Attempts[0].Result.Output) == text
		}
	}
	check := func(t *testing.T) {
		reader := archive.NewReader(b)
		for name, q := range map[string]archive.Query{
			"all":       {Limit: 37},
			"jobs":      {Limit: 10, Jobs: []string{"job0", "job2"}, MinID: 20},
			"a day":     {Limit: 1000, From: march.AddDate(0, 0, 1), To: march.AddDate(0, 0, 2)},
			"a filter":  {Limit: 25, Match: outputIs("1")},
			"a change":  {Limit: 1, Match: outputIs("2")},
			"no time":   {Limit: 1000, Until: march.AddDate(-10, 0, 0)},
			"one by id": {Limit: 1, MinID: 77, Before: 78},
		} {
			var want, got []*orrerypb.ArchiveRow
			for _, id := range slices.Backward(slices.Sorted(maps.Keys(latest))) {
				x := latest[id].GetExecution()
				if id >= q.MinID && (q.Before == 0 || id < q.Before) &&
					(q.Jobs == nil || slices.Contains(q.Jobs, x.JobName)) && (q.Match == nil || q.Match(latest[id])) &&
					(q.From.IsZero() || (x.CreatedNs >= q.From.UnixNano() && x.CreatedNs < q.To.UnixNano())) {
					want = append(want, latest[id])
				}
			}
			pages := 0
			for ; pages == 0 || q.Before != 0; pages++ {
				s := archive.NewSearch(q)
				for _, row := range outbox {
					s.Add(row)
				}
				p := reader.Finish(t.Context(), s, 0)
				if len(p.Rows) > q.Limit || p.Warnings() != nil || pages > 300 {
					t.Fatalf("%s: page %d has %d rows, and %q", name, pages, len(p.Rows), p.Warnings())
				}
				got = append(got, p.Rows...)
				q.Before = p.More
			}
			if len(want) == 0 ||
				!slices.EqualFunc(got, want, func(a, b *orrerypb.ArchiveRow) bool { return proto.Equal(a, b) }) {
				t.Errorf("%s: got %v, want %v", name, idsOf(got), idsOf(want))
			}
			if !q.Until.IsZero() && pages < 2 {
				t.Errorf("%s: there was no cursor", name)
			}
		}
	}
	t.Run("with indexes", check)
	indexes, _ := filepath.Glob(dir + "/runs/*/*/*/index*")
	ofRoot, _ := filepath.Glob(dir + "/runs/index*")
	for i, index := range append(indexes, ofRoot...) {
		if os.Remove(index) != nil || (i%2 == 0 && os.WriteFile(index, []byte("damaged"), 0o600) != nil) {
			t.Fatal(index)
		}
	}
	t.Run("without", check)
	write(t, b, rows[len(rows)-1])
	days, _ := filepath.Glob(dir + "/runs/*/*/*")
	for _, day := range days {
		parts, _ := filepath.Glob(day + "/index-*")
		if len(parts) == 0 {
			t.Fatalf("a write has not restored the index of %s", day)
		}
		unpacked(t, b, strings.TrimPrefix(slices.Max(parts), dir+"/"))
	}
	t.Run("repaired", check)
}

func TestASearchBoundsWhatWaits(t *testing.T) {
	reader, q := archive.NewReader(openFolder(t, t.TempDir())), archive.Query{Limit: 3}
	for _, want := range [][]uint64{{5000, 4999, 4998}, {4997, 4996, 4995}} {
		s := archive.NewSearch(q)
		for _, n := range rand.New(rand.NewPCG(1, 2)).Perm(5000) {
			s.Add(ended(1, uint64(n+1), "a", march, march, ""))
		}
		p := reader.Finish(t.Context(), s, 0)
		q.Before = p.More
		if !slices.Equal(idsOf(p.Rows), want) {
			t.Errorf("got %v, want %v", idsOf(p.Rows), want)
		}
	}
}

func TestWhatCannotBeReadIsNamedAndTheRestIsRead(t *testing.T) {
	truncate := func(path string) error { return os.Truncate(path, 40) }
	for name, c := range map[string]struct {
		harm func(path string) error
		want []uint64
		says string
	}{
		"deleted": {
			os.Remove, []uint64{6, 5, 4, 1}, "runs/2027/03/02/0000000000000002.jsonl.gz has expired or was deleted",
		},
		"cut short": {truncate, []uint64{6, 5, 4, 1}, "runs/2027/03/02/0000000000000002.jsonl.gz is damaged"},
		"one block": {func(path string) error {
			data, _ := os.ReadFile(path)
			data[100] ^= 1
			return os.WriteFile(path, data, 0o600)
		}, []uint64{6, 5, 4, 3, 1}, "0002.jsonl.gz is damaged"},
		"with its index": {
			func(path string) error { removeAll(t, filepath.Dir(path), "index*"); return truncate(path) },
			[]uint64{6, 5, 4, 1},
			"0002.jsonl.gz is damaged",
		},
		"its day": {
			func(path string) error { return os.RemoveAll(filepath.Dir(path)) },
			[]uint64{6, 5, 4, 1},
			"runs/2027/03/02/ has expired or was deleted",
		},
	} {
		dir := t.TempDir()
		b := openFolder(t, dir)
		on := func(id uint64, day int) *orrerypb.ArchiveRow {
			return ended(id,
				id,
				"a",
				march.AddDate(0, 0, day),
				march.AddDate(0, 0, day),
				strings.Repeat("fills a block ", 10_000),
			)
		}
		write(t, b, on(1, 0))
		file := write(t, b, on(2, 1), on(3, 1))
		for day := 2; day < 5; day++ {
			write(t, b, on(uint64(day+2), day))
		}
		if err := c.harm(filepath.Join(dir, file)); err != nil {
			t.Fatal(err)
		}
		p := search(t, b, archive.Query{Limit: 10})
		said := p.Warnings()
		if !slices.Equal(idsOf(p.Rows), c.want) || len(said) != 1 || !strings.Contains(said[0], c.says) {
			t.Errorf("%s: got %v and %q", name, idsOf(p.Rows), said)
		}
		if p := search(t, b, archive.Query{Limit: 10, From: march.AddDate(0, 0, 2)}); p.Warnings() != nil {
			t.Errorf("%s: later days warn: %q", name, p.Warnings())
		}
	}
}

func TestAGapAndABucketThatIsAwayAreSaid(t *testing.T) {
	server := archivetest.Start(t)
	write(t, server.Bucket, ended(1, 1, "a", march, march, ""), &orrerypb.ArchiveRow{
		Number: 2,
		AtNs:   march.UnixNano(),
		Body: &orrerypb.ArchiveRow_Gap{
			Gap: &orrerypb.ArchiveGap{Executions: 12, FromNs: march.UnixNano(), ToNs: march.Add(time.Hour).UnixNano()},
		},
	})
	p := search(t, server.Bucket, archive.Query{Limit: 5})
	if len(p.Rows) != 1 || !strings.Contains(fmt.Sprint(p.Warnings()), "to 2027-03-01T01:00:00Z (executions: 12") {
		t.Errorf("got %v and %q", idsOf(p.Rows), p.Warnings())
	}
	server.Refuse(http.StatusForbidden)
	s := archive.NewSearch(archive.Query{Limit: 5})
	s.Add(ended(3, 2, "a", march, march, ""))
	if p := archive.NewReader(server.Bucket).Finish(t.Context(), s, 0); !slices.Equal(idsOf(p.Rows), []uint64{2}) ||
		!strings.Contains(
			fmt.Sprint(p.Warnings()),
			"cannot be read, so older history is missing: list s3://history/prod/runs/: access denied",
		) {
		t.Errorf("got %v and %q", idsOf(p.Rows), p.Warnings())
	}
}

// hanging is a bucket whose reads last until their context ends, as long as hangs is set.
type hanging struct {
	archive.Bucket
	hangs bool
}

func (h *hanging) Get(ctx context.Context, name string) (io.ReadCloser, error) {
	if h.hangs {
		<-ctx.Done()
	}
	return h.Bucket.Get(ctx, name)
}

func TestOnlyOneOfSeveralReadersWaitsForAHangingBucket(t *testing.T) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		b := &hanging{Bucket: openFolder(t, dir)}
		write(t, b, ended(1, 1, "a", march, march, ""))
		reader := archive.NewReader(b)
		read := func() archive.Page { return reader.Finish(t.Context(), archive.NewSearch(archive.Query{Limit: 1}), 0) }
		b.hangs = true
		began := time.Now()
		for range 3 {
			wantError(t, read().Away, check.Unavailable, "no answer within 5s")
		}
		if took := time.Since(began); took != 5*time.Second {
			t.Errorf("three searches took %v", took)
		}
		b.hangs = false
		time.Sleep(15 * time.Second)
		if p := read(); len(p.Rows) != 1 || p.Away != nil {
			t.Errorf("afterwards: %d rows, %v", len(p.Rows), p.Away)
		}
	})
}
