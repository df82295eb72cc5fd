package httpapi

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/output"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// wrote is a spool with the records of an attempt, whose beginning was dropped.
type wrote struct {
	output.Spool
	records []string
}

func (w wrote) Follow(
	_ context.Context, _ execution.AttemptID, _ spool.Stream, offset int64, each func(spool.Record) error,
) (end spool.End, err error) {
	for i, text := range w.records {
		if int64(i) >= offset && err == nil {
			err = each(spool.Record{Stream: spool.Stdout, Begin: int64(i), Next: int64(i + 1), Data: []byte(text)})
		}
	}
	return spool.End{Next: int64(len(w.records)), Truncated: true}, err
}

func (wrote) CreatedNs(execution.AttemptID) int64 { return 0 }

type writer struct {
	alone
	wrote wrote
}

func (w writer) Spool() output.Spool { return w.wrote }
func (writer) Ask(context.Context, *orrerypb.Request) (*orrerypb.Response, error) {
	return &orrerypb.Response{Executions: []*orrerypb.ExecutionRecord{endedHere()}}, nil
}

// endedHere returns an execution whose only attempt has ended on the member a.
func endedHere() *orrerypb.ExecutionRecord {
	slot := &orrerypb.SlotRecord{N: 1, Attempts: []*orrerypb.AttemptRecord{{N: 1, Member: "a", EndedNs: 1}}}
	return &orrerypb.ExecutionRecord{Id: 7, Slots: []*orrerypb.SlotRecord{slot}}
}

// Events contain whole characters, however the writes split them, and a client that resumes after any event misses
// and repeats nothing.
func TestFollowedCharactersAreWhole(t *testing.T) {
	a := New(writer{wrote: wrote{records: []string{"a", "\xc3", "\xbcb\xf0\x9f", "\x98\x80c", "\xc3"}}}, Options{})
	followed := func(after string) (events []string) {
		r, client := httptest.NewRequest("GET", "/", nil), httptest.NewRecorder()
		c := &call{api: a, w: newResponseWriter(client, r), r: r}
		if err := followOutput(c, outputParams{After: after}, output.Part{Execution: endedHere()}); err != nil {
			t.Fatal(err)
		}
		for event := range strings.SplitSeq(client.Body.String(), "\n\n") {
			if strings.Contains(event, "data: ") {
				events = append(events, event)
			}
		}
		return events
	}
	whole := followed("")
	var texts []string
	for i, event := range whole[:len(whole)-1] {
		_, id, _ := strings.Cut(event, "id: ")
		id, _, _ = strings.Cut(id, "\n")
		_, data, _ := strings.Cut(event, `"data":`)
		texts = append(texts, strings.TrimSuffix(data, "}"))
		if id == "" {
			continue // the final remainder has no position to resume from
		}
		if rest := followed(id); fmt.Sprint(rest) != fmt.Sprint(whole[i+1:]) {
			t.Errorf("after %s come %v\nof %q", id, rest, whole)
		}
	}
	if got, want := strings.Join(texts, " "), `"a" "üb" "😀c"`; !strings.HasPrefix(got, want) || len(texts) != 4 {
		t.Errorf("followed as %s, want %s and half a character", got, want)
	}
	if end := whole[len(whole)-1]; !strings.Contains(end, `"truncated":true`) {
		t.Errorf("the missing beginning is not reported: %s", end)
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
	w := recordWriter{followable{slowWriter{client, &call{w: newResponseWriter(client, r), r: r}}, &spool.Text{}}}
	if n, err := w.Write([]byte("a")); n != 0 || err != io.ErrClosedPipe {
		t.Errorf("%d, %v", n, err)
	}
}

func TestAMalformedPositionIsInvalid(t *testing.T) {
	for _, q := range []outputParams{{After: "x"}, {After: "1", LastEventID: "1-"}} {
		if err := followOutput(&call{}, q, output.Part{}); check.CodeOf(err) != check.Invalid {
			t.Errorf("%+v: %v", q, err)
		}
	}
}
