package httpapi

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/runs"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

var outputRoutes = []operation{{
	method: "GET",
	path:   "/v1/jobs/{job}/executions/{id}/output",
	id:     "output",
	summary: "output of an attempt so far, or a range of it. With follow, server-sent events; the last has the id end. " +
		"The header " + headerFollow + " has the value of after that continues this response",
	needs:   readScope,
	media:   plainText,
	handler: withParams(showOutput),
}}

type outputParams struct {
	Follow      bool       `query:"follow" doc:"stream the output until the attempt ends"`
	Records     bool       `query:"records" doc:"return JSON lines with the stream and time of each part, in the schema OutputEvent; the header X-Orrery-Line has the number of the first line"`
	Stream      string     `query:"stream" enum:"stdout,stderr,any"`
	Attempt     numberText `query:"attempt" doc:"number of the attempt; default the latest"`
	Tail        int        `query:"tail" max:"256000" doc:"return only this many bytes from the end"`
	Range       string     `header:"Range" doc:"such as bytes=0-999, or bytes=-1000 for the end"` // handled by http.ServeContent
	After       string     `query:"after" doc:"with follow: start after this event id or value of X-Orrery-Follow"`
	LastEventID string     `header:"Last-Event-ID" doc:"id of the last event received"`

	search *outputSearch // respond with its matches; nil: with the output
}

func (q outputParams) stream() spool.Stream {
	switch q.Stream {
	case "stdout":
		return spool.Stdout
	case "stderr":
		return spool.Stderr
	}
	return spool.Any
}

// showOutput returns the output of an attempt, or a range of it, from the member that ran it; with follow, as
// server-sent events until the attempt ends. If that member is unreachable or no longer has the output, it
// comes from the archive, or else is the end kept in the state, with a warning. If that is gone too, the status is 404.
func showOutput(c *call, q outputParams) error {
	record, slot, err := runs.Find(c.client(), c.r.PathValue("job"), c.r.PathValue("id"))
	if err != nil {
		return err
	}
	if n := len(record.GetSlots()); n > 1 && api.HasItems(record) && !runs.NamesPart(c.r.PathValue("id")) {
		return orrery.Invalidf("execution %d has %d items, each with its own output: expected one of %[1]d.0 to %[1]d.%[3]d", record.GetId(), n, n-1)
	}
	if q.Follow {
		return followOutput(c, q, record, slot)
	}
	attempt, id, err := q.attempt(record, slot)
	if err != nil {
		return err
	}
	if attempt == nil {
		return serveOutput(c, q, memoryOutput{bytes.NewReader(nil)}) // it was skipped or is waiting
	}
	if record.GetElsewhere() {
		return serveStored(c, q, attempt, errRemoved)
	}
	if attempt.GetAdmission() != 0 {
		return (&remoteOutput{api: c.api, attempt: attempt}).serve(c, q, id)
	}
	if member := attempt.GetMember(); member != c.api.self {
		err := forward(c, member, "the output is on "+member)
		if orrery.CodeOf(err) == orrery.Unavailable {
			return serveArchived(c, q, id, attempt, explainUnavailable(c.api.backend.Members(), member, err))
		}
		return err
	}
	return localOutput(c, q, id, attempt)
}

// attempt returns the requested attempt, by default the latest, or nil if there is none.
func (q outputParams) attempt(record *orrerypb.ExecutionRecord, slot int) (*orrerypb.AttemptRecord, orrery.AttemptID, error) {
	id := orrery.AttemptID{Execution: orrery.ExecutionID(record.GetId()), Slot: slot}
	if slot >= len(record.GetSlots()) {
		return nil, id, nil
	}
	latest := int(record.GetSlots()[slot].GetN())
	n, err := parseNumber("attempt", cmp.Or(string(q.Attempt), strconv.Itoa(latest)), latest)
	if err != nil || n == 0 {
		return nil, id, err
	}
	id.N = n
	attempt := recordOf(record, id)
	if attempt == nil {
		first := record.GetSlots()[slot].GetAttempts()[0].GetN()
		return nil, id, orrery.Errorf(orrery.NotFound, "attempt %d is no longer kept: the first that is kept is %d, the latest %d", n, first, latest)
	}
	return attempt, id, nil
}

// recordOf returns an attempt by its number, or nil if it is no longer kept: the state has only the latest ones.
func recordOf(record *orrerypb.ExecutionRecord, id orrery.AttemptID) *orrerypb.AttemptRecord {
	for _, attempt := range record.GetSlots()[id.Slot].GetAttempts() {
		if int(attempt.GetN()) == id.N {
			return attempt
		}
	}
	return nil
}

// explainUnavailable explains why a member cannot provide an output.
func explainUnavailable(members []api.Member, member string, err error) error {
	for _, m := range members {
		if m.Name == member && m.Status != api.MemberLeft && m.Remote == nil {
			return err
		}
	}
	return orrery.Errorf(orrery.NotFound, "the output was on %s, which is no longer a member", member)
}

// localOutput serves the output so far, or a range of it, from this member's spool.
func localOutput(c *call, q outputParams, id orrery.AttemptID, attempt *orrerypb.AttemptRecord) error {
	err := serveFile(c, q, c.api.backend.Spool(), id)
	if orrery.CodeOf(err) == orrery.NotFound {
		return serveArchived(c, q, id, attempt, errRemoved)
	}
	return err
}

// serveFile serves an output, or a range of it, from a spool. If that lacks it, nothing is sent and the error is NotFound.
func serveFile(c *call, q outputParams, files Spool, id orrery.AttemptID) (err error) {
	stream, tail := q.stream(), q.Tail
	var text *spool.Text
	var end []byte
	if tail > 0 {
		end, err = files.Tail(id, stream, tail)
	} else {
		text, err = files.Text(id, stream)
	}
	switch {
	case err != nil:
		return err
	case tail > 0:
		c.w.Header().Set("Content-Type", "text/plain; charset=utf-8")
		return c.send(http.StatusOK, end)
	}
	defer text.Close()
	return serveOutput(c, q, text)
}

// errRemoved says that the output of an ended attempt has been deleted.
var errRemoved = orrery.Errorf(orrery.NotFound, "the full output is no longer kept")

// serveStored responds with the output kept in the state: all of a short output, or the end of a long one. If there
// is none, it returns why.
func serveStored(c *call, q outputParams, attempt *orrerypb.AttemptRecord, why error) error {
	text, missing := storedOutput(attempt, why)
	if missing != nil && len(text) == 0 {
		return missing
	}
	if q.Tail > 0 {
		text = text[max(0, len(text)-q.Tail):]
	}
	if missing != nil {
		c.warn(missing.Error() + "; this is only its end, as stored by the cluster")
	}
	return serveOutput(c, q, memoryOutput{bytes.NewReader(text)})
}

// storedOutput returns the output kept in the state. attempt is nil if its record is gone. missing explains why the output
// is incomplete; nil: it is complete.
func storedOutput(attempt *orrerypb.AttemptRecord, why error) (text []byte, missing error) {
	result := attempt.GetResult()
	switch {
	case attempt == nil:
		return nil, why
	case result != nil && !result.GetTruncated():
		return result.GetOutput(), nil
	case result == nil && attempt.GetEndedNs() == 0 && orrery.CodeOf(why) == orrery.NotFound:
		return nil, nil // no output yet
	}
	return result.GetOutput(), why
}

// position is where to continue an output: an offset in its file and the number of bytes of
// the stream to skip after it. Its text is a number, or two separated by a dash.
type position struct{ offset, skip int64 }

func (p position) String() string {
	if p.skip == 0 {
		return strconv.FormatInt(p.offset, 10)
	}
	return fmt.Sprintf("%d-%d", p.offset, p.skip)
}

func parsePosition(text string) (p position, err error) {
	offset, skip, behind := strings.Cut(text, "-")
	if p.offset, err = strconv.ParseInt(offset, 10, 64); err == nil && behind {
		p.skip, err = strconv.ParseInt(skip, 10, 64)
	}
	if err != nil || p.offset < 0 || p.skip < 0 {
		return p, orrery.Invalidf("Last-Event-ID, or after, %q: expected the id of an earlier event or the value of %s", text, headerFollow)
	}
	return p, nil
}

// outputSnapshot is a snapshot of a growing output. Position returns where to continue after the first at bytes.
type outputSnapshot interface {
	io.ReadSeeker
	Size() int64
	Position(at int64) (offset, skip int64)
	Of() (spool.Stream, time.Time)
}

// memoryOutput is an output without a file.
type memoryOutput struct{ *bytes.Reader }

func (memoryOutput) Position(at int64) (offset, skip int64) { return 0, at }

func (memoryOutput) Of() (stream spool.Stream, at time.Time) { return spool.Stdout, at }

// notKeptPhrase is the only warning that members accept from a remote worker, so it must not change.
const notKeptPhrase = "the end of the output was not kept: it was too long, or the disk was full"

// serveOutput responds with an output or the requested range of it.
func serveOutput(c *call, q outputParams, t outputSnapshot) error {
	if text, is := t.(*spool.Text); is && text.Truncated() && (q.Records || q.search != nil) {
		c.warn(notKeptPhrase)
	}
	if q.search != nil {
		return q.search.serve(c, t)
	}
	w := followable{slowWriter{c.w, c}, t}
	if q.Records {
		c.w.Header().Set("Content-Type", recordLines)
		http.ServeContent(&recordWriter{w}, c.r, "", time.Time{}, t)
		return nil
	}
	c.w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	http.ServeContent(&w, c.r, "", time.Time{}, t)
	return nil
}

// followable adds the header that says where to continue after the response.
type followable struct {
	slowWriter
	text outputSnapshot
}

func (w *followable) WriteHeader(status int) {
	_, end := w.servedRange(status)
	offset, skip := w.text.Position(end)
	w.Header().Set(headerFollow, position{offset, skip}.String())
	w.slowWriter.WriteHeader(status)
}

// servedRange returns the range of a response.
func (w *followable) servedRange(status int) (from, to int64) {
	if status == http.StatusPartialContent {
		var first, last int64
		if n, _ := fmt.Sscanf(w.Header().Get("Content-Range"), "bytes %d-%d/", &first, &last); n == 2 { // otherwise there are several ranges
			return first, last + 1
		}
	}
	return 0, w.text.Size()
}

// recordLines is the media type of outputs with separate records.
const recordLines = "application/x-ndjson"

// recordWriter converts output to records as it is written, one [api.OutputEvent] per line.
type recordWriter struct{ followable }

func (w *recordWriter) WriteHeader(status int) {
	if status == http.StatusOK || status == http.StatusPartialContent {
		w.Header().Del("Content-Length")
		from, _ := w.servedRange(status)
		w.Header().Set(headerLine, strconv.FormatInt(1+w.linesBefore(from), 10))
	}
	w.followable.WriteHeader(status)
}

// linesBefore counts the lines that end before a position.
func (w *recordWriter) linesBefore(at int64) (n int64) {
	_, _ = w.text.Seek(0, io.SeekStart)
	buffer := make([]byte, 64<<10)
	for rest := io.LimitReader(w.text, at); ; {
		read, err := rest.Read(buffer)
		n += int64(bytes.Count(buffer[:read], []byte("\n")))
		if err != nil { // other errors recur when the range is read
			_, _ = w.text.Seek(at, io.SeekStart)
			return n
		}
	}
}

func (w *recordWriter) Write(p []byte) (int, error) {
	if w.Header().Get("Content-Type") != recordLines {
		return w.followable.Write(p) // an error
	}
	stream, at := w.text.Of()
	line, err := json.Marshal(outputEvent(stream, at, p))
	if err == nil {
		_, err = w.followable.Write(append(line, '\n'))
	}
	if err != nil {
		return 0, err
	}
	return len(p), nil
}

func outputEvent(stream spool.Stream, at time.Time, text []byte) api.OutputEvent {
	e := api.OutputEvent{Stream: stream.String(), At: at, Data: string(text)}
	if !utf8.Valid(text) {
		e.Raw = text
	}
	return e
}
