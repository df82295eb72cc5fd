package httpapi

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// wrote is a spool with the records of an attempt, whose beginning was dropped.
type wrote struct {
	Spool
	records []string
}

func (w wrote) Follow(_ context.Context, _ orrery.AttemptID, _ spool.Stream, offset int64, each func(spool.Record) error) (end spool.End, err error) {
	for i, text := range w.records {
		if int64(i) >= offset && err == nil {
			err = each(spool.Record{Stream: spool.Stdout, Begin: int64(i), Next: int64(i + 1), Data: []byte(text)})
		}
	}
	return spool.End{Next: int64(len(w.records)), Truncated: true}, err
}

type writer struct {
	alone
	wrote wrote
}

func (w writer) Spool() Spool { return w.wrote }
func (writer) Ask(context.Context, *orrerypb.Request) (*orrerypb.Response, error) {
	return &orrerypb.Response{Executions: []*orrerypb.ExecutionRecord{{Id: 7, Slots: []*orrerypb.SlotRecord{{Attempts: []*orrerypb.AttemptRecord{{N: 1, EndedNs: 1}}}}}}}, nil
}

// Events contain whole characters, however the writes split them, and a client that resumes after any event misses
// and repeats nothing.
func TestFollowedCharactersAreWhole(t *testing.T) {
	a := New(writer{wrote: wrote{records: []string{"a", "\xc3", "\xbcb\xf0\x9f", "\x98\x80c", "\xc3"}}}, Options{})
	follow := func(from position) (events []string) {
		r, client := httptest.NewRequest("GET", "/", nil), httptest.NewRecorder()
		c := &call{api: a, w: newResponseWriter(client, r), r: r}
		if err := a.follow(t.Context(), c.events(), orrery.AttemptID{Execution: 7, N: 1}, spool.Any, from); err != nil {
			t.Fatal(err)
		}
		for event := range strings.SplitSeq(client.Body.String(), "\n\n") {
			if strings.Contains(event, "data: ") {
				events = append(events, event)
			}
		}
		return events
	}
	whole := follow(position{})
	var texts []string
	for i, event := range whole[:len(whole)-1] {
		_, id, _ := strings.Cut(event, "id: ")
		id, _, _ = strings.Cut(id, "\n")
		_, data, _ := strings.Cut(event, `"data":`)
		texts = append(texts, strings.TrimSuffix(data, "}"))
		if id == "" {
			continue // the final remainder has no position to resume from
		}
		from, err := parsePosition(id)
		if rest := follow(from); err != nil || fmt.Sprint(rest) != fmt.Sprint(whole[i+1:]) {
			t.Errorf("after %s come %v, %v\nof %q", id, err, rest, whole)
		}
	}
	if got, want := strings.Join(texts, " "), `"a" "üb" "😀c"`; !strings.HasPrefix(got, want) || len(texts) != 4 {
		t.Errorf("followed as %s, want %s and half a character", got, want)
	}
	if end := whole[len(whole)-1]; !strings.Contains(end, `"truncated":true`) {
		t.Errorf("the missing beginning is not reported: %s", end)
	}
}

func TestTruncatedOutputKeepsItsReason(t *testing.T) {
	const failed = "exit status 1; output:\nfirst\nlast\n"
	for name, tt := range map[string]struct {
		x     api.Execution
		limit int
		want  string
		cut   bool
	}{
		"whole":             {api.Execution{Output: failed}, 100, failed, false},
		"as long as may be": {api.Execution{Output: failed}, len(failed), failed, false},
		"a failure":         {api.Execution{Output: failed}, 28, "exit status 1; output:\nlast\n", true},
		"too large":         {api.Execution{Output: failed}, 5, "last\n", true},
		"a success":         {api.Execution{Output: failed, Success: true}, 28, failed[len(failed)-28:], true},
	} {
		truncateOutput(&tt.x, tt.limit)
		if tt.x.Output != tt.want || tt.x.OutputTruncated != tt.cut {
			t.Errorf("%s: %q, truncated %t; want %q", name, tt.x.Output, tt.x.OutputTruncated, tt.want)
		}
	}
}

// An output that did not fit on the disk stays marked as truncated, and the stored end is shown.
func TestOutputOnAFullDisk(t *testing.T) {
	for name, tt := range map[string]struct {
		x    api.Execution
		text string
		want string
		cut  bool
	}{
		"a whole file":      {api.Execution{Output: "last\n", Success: true}, "first\nlast\n", "first\nlast\n", false},
		"a longer one":      {api.Execution{Output: "last\n", Success: true}, "efore\nfirst\nand the last\n", "efore\nfirst\nand the last\n", true},
		"of a failure":      {api.Execution{Output: "exit status 1; output:\nlast\n"}, "exit status 1; output:\nfirst\nlast\n", "exit status 1; output:\nfirst\nlast\n", false},
		"nothing was kept":  {api.Execution{Output: "last\n", Success: true}, "", "last\n", true},
		"the end is missed": {api.Execution{Output: "last\n", Success: true}, "first\nsecond\n", "first\nsecond\n", true},
	} {
		tt.x.OutputTruncated = true
		fillOutput(&tt.x, tt.text, 25)
		if tt.x.Output != tt.want || tt.x.OutputTruncated != tt.cut {
			t.Errorf("%s: %q, truncated %t; want %q, %t", name, tt.x.Output, tt.x.OutputTruncated, tt.want, tt.cut)
		}
	}
}

// files is a spool with complete outputs, which records those that are read.
type files struct {
	Spool
	read []string
}

func (f *files) Tail(a orrery.AttemptID, _ spool.Stream, _ int) ([]byte, error) {
	f.read = append(f.read, fmt.Sprintf("%d.%d of attempt %d", a.Execution, a.Slot, a.N))
	return []byte("the whole"), nil
}

type onDisk struct {
	Backend
	files *files
}

func (d onDisk) Spool() Spool { return d.files }

// A list reads files only for truncated local outputs, and only up to a limit.
func TestListsReadOnlyTruncatedOutputs(t *testing.T) {
	disk := &files{}
	a := &API{self: "a", backend: onDisk{files: disk}}
	all := []api.Execution{
		{ID: "1", Group: 1, Attempt: 1, NodeName: "a", Output: "brief"},
		{ID: "2", Group: 2, Attempt: 1, NodeName: "b", Output: "hole", OutputTruncated: true},
		{ID: "3.1", Group: 3, Attempt: 2, NodeName: "a", Output: "hole", OutputTruncated: true},
	}
	a.fillOutputs(all, 100)
	if want := []string{"3.1 of attempt 2"}; !slices.Equal(disk.read, want) || all[0].Output != "brief" || !all[1].OutputTruncated || all[2].Output != "the whole" || all[2].OutputTruncated {
		t.Errorf("read %q, want %q; shown are %+v", disk.read, want, all)
	}
	disk.read = nil
	a.fillOutputs(slices.Repeat([]api.Execution{{ID: "3", NodeName: "a", OutputTruncated: true}}, maxFilled+1), 100)
	if len(disk.read) != maxFilled {
		t.Errorf("%d files are read, want %d", len(disk.read), maxFilled)
	}
}

// known is a backend with these members.
type known struct {
	Backend
	members []api.Member
}

func (k known) Members() []api.Member { return k.members }

// Output on a member that has left is gone; on any other member it may come back.
func TestOutputOfAnUnavailableMember(t *testing.T) {
	a, away := &API{backend: known{members: []api.Member{{Name: "left", Status: api.MemberLeft}, {Name: "failed", Status: api.MemberFailed}}}}, orrery.Errorf(orrery.Unavailable, "away")
	for member, want := range map[string]orrery.Code{"failed": orrery.Unavailable, "left": orrery.NotFound, "forgotten": orrery.NotFound} {
		if err := a.explainUnavailable(member, away); orrery.CodeOf(err) != want {
			t.Errorf("%s: %v, want %s", member, err, want)
		}
	}
}

// away is a client that has disconnected.
type away struct{ http.ResponseWriter }

func (away) Write([]byte) (int, error) { return 0, io.ErrClosedPipe }

// A write to a disconnected client fails, so that the writer stops.
func TestRecordWriterReportsDisconnect(t *testing.T) {
	r := httptest.NewRequest("GET", "/", nil)
	client := away{httptest.NewRecorder()}
	client.Header().Set("Content-Type", recordLines)
	w := recordWriter{followable{slowWriter{client, &call{w: newResponseWriter(client, r), r: r}}, memoryOutput{bytes.NewReader(nil)}}}
	if n, err := w.Write([]byte("a")); n != 0 || err != io.ErrClosedPipe {
		t.Errorf("%d, %v", n, err)
	}
}

func TestAnyCounterIsATally(t *testing.T) {
	some := api.Time{Time: time.Unix(1, 0)}
	for _, j := range []api.Job{{SuccessCount: 1}, {ErrorCount: 1}, {LastSuccess: some}, {LastError: some}} {
		got := tallyOf(&j)
		if want := (&orrerypb.Tally{Successes: j.SuccessCount, Errors: j.ErrorCount, LastSuccessNs: wire.Nanos(j.LastSuccess.Time), LastErrorNs: wire.Nanos(j.LastError.Time)}); !proto.Equal(got, want) {
			t.Errorf("%v, want %v", got, want)
		}
	}
	if got := tallyOf(&api.Job{}); got != nil {
		t.Errorf("of nothing: %v", got)
	}
}

func TestPositionsOfAnOutput(t *testing.T) {
	for text, want := range map[string]position{"7": {7, 0}, "7-3": {7, 3}, "0": {}} {
		if p, err := parsePosition(text); err != nil || p != want || p.String() != text {
			t.Errorf("%s: %v, %v", text, p, err)
		}
	}
	for _, text := range []string{"", "x", "-1", "1-", "1--1", "1-x", "1-2-3"} {
		if p, err := parsePosition(text); orrery.CodeOf(err) != orrery.Invalid {
			t.Errorf("%q: %v, %v", text, p, err)
		}
	}
}
