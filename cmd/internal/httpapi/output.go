package httpapi

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// peerTimeout is how long to wait for another member's output or status, for which there is a local fallback.
const peerTimeout = 2 * time.Second

// outputOf returns the end of an output, read from the member that ran the execution.
func (a *API) outputOf(c *call, x *api.Execution, n int) (text string, ok bool) {
	if x.NodeName == a.self {
		tail, err := a.backend.Spool().Tail(attemptOf(x), spool.Any, n)
		return string(tail), err == nil
	}
	ctx, cancel := context.WithTimeout(c.r.Context(), peerTimeout)
	defer cancel()
	path := fmt.Sprintf("/v1/jobs/%s/executions/%s/output?tail=%d&attempt=%d", url.PathEscape(x.JobName), url.PathEscape(x.ID), n, x.Attempt)
	text, err := a.fetch(ctx, c, x.NodeName, path, n)
	return text, err == nil
}

type outputParams struct {
	Follow      bool       `query:"follow" doc:"stream the output until the attempt ends"`
	Records     bool       `query:"records" doc:"return JSON lines with the stream and time of each part, in the schema OutputEvent; the header X-Orrery-Line has the number of the first line"`
	Stream      string     `query:"stream" enum:"stdout,stderr,any"`
	Attempt     numberText `query:"attempt" doc:"number of the attempt; default the latest"`
	Tail        int        `query:"tail" max:"256000" doc:"return only this many bytes from the end"`
	Range       string     `header:"Range" doc:"such as bytes=0-999, or bytes=-1000 for the end"` // handled by http.ServeContent
	After       string     `query:"after" doc:"with follow: start after this event id or value of X-Orrery-Follow"`
	LastEventID string     `header:"Last-Event-ID" doc:"id of the last event received"`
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

// output returns the output of an attempt, or a range of it, from the member that ran it; with follow, as
// server-sent events until the attempt ends. If that member is unreachable or no longer has the output, the
// response is the end kept in the state, with a warning. If that is gone too, the status is 404.
func (a *API) output(c *call, q outputParams) error {
	record, slot, err := c.executionOfPath()
	if err != nil {
		return err
	}
	if q.Follow {
		return a.followOutput(c, q, record, slot)
	}
	attempt, id, err := q.attempt(record, slot)
	if err != nil {
		return err
	}
	if attempt == nil {
		return c.content(q, memoryOutput{bytes.NewReader(nil)}) // it was skipped or is waiting
	}
	if record.GetElsewhere() {
		return c.fromRecord(q, attempt, errRemoved)
	}
	if member := attempt.GetMember(); member != a.self {
		err := a.forward(c, member, "the output is on "+member)
		if orrery.CodeOf(err) == orrery.Unavailable {
			return c.fromRecord(q, attempt, a.explainUnavailable(member, err))
		}
		return err
	}
	return a.localOutput(c, q, id, attempt)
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
func (a *API) explainUnavailable(member string, err error) error {
	for _, m := range a.backend.Members() {
		if m.Name == member && m.Status != api.MemberLeft {
			return err
		}
	}
	return orrery.Errorf(orrery.NotFound, "the output was on %s, which is no longer a member", member)
}

// localOutput serves the output so far, or a range of it, from this member's spool.
func (a *API) localOutput(c *call, q outputParams, id orrery.AttemptID, attempt *orrerypb.AttemptRecord) (err error) {
	stream, tail := q.stream(), q.Tail
	var text *spool.Text
	var end []byte
	if tail > 0 {
		end, err = a.backend.Spool().Tail(id, stream, tail)
	} else {
		text, err = a.backend.Spool().Text(id, stream)
	}
	switch {
	case orrery.CodeOf(err) == orrery.NotFound:
		return c.fromRecord(q, attempt, errRemoved)
	case err != nil:
		return err
	case tail > 0:
		c.w.Header().Set("Content-Type", "text/plain; charset=utf-8")
		return c.send(http.StatusOK, end)
	}
	defer text.Close()
	return c.content(q, text)
}

// errRemoved says that the output of an ended attempt has been deleted.
var errRemoved = orrery.Errorf(orrery.NotFound, "the full output is no longer kept")

// fromRecord responds with the output kept in the state: all of a short output, or the end of a long one. If there
// is none, it returns why.
func (c *call) fromRecord(q outputParams, attempt *orrerypb.AttemptRecord, why error) error {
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
	return c.content(q, memoryOutput{bytes.NewReader(text)})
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

// content responds with an output or the requested range of it.
func (c *call) content(q outputParams, t outputSnapshot) error {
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

// recordWriter converts output to records as it is written, one [OutputEvent] per line.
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

// OutputEvent is the data of an output event: one piece of output.
type OutputEvent struct {
	Stream string    `json:"stream" enum:"stdout,stderr"`
	At     time.Time `json:"at"`
	Data   string    `json:"data" doc:"invalid UTF-8 is replaced"`
	Raw    []byte    `json:"raw,omitempty" doc:"the original bytes in base64, if data contains replacements"`
}

// Bytes returns the exact output.
func (e OutputEvent) Bytes() []byte {
	if e.Raw != nil {
		return e.Raw
	}
	return []byte(e.Data)
}

func outputEvent(stream spool.Stream, at time.Time, text []byte) OutputEvent {
	e := OutputEvent{Stream: stream.String(), At: at, Data: string(text)}
	if !utf8.Valid(text) {
		e.Raw = text
	}
	return e
}

// EndEvent is the data of the last event of a followed output.
type EndEvent struct {
	Truncated bool           `json:"truncated" doc:"part of the output was not kept"`
	Missing   string         `json:"missing,omitempty" doc:"why only the end of the output, or nothing, is available"`
	Execution *api.Execution `json:"execution,omitempty" doc:"the execution at that time; another attempt may follow"`
}

// followOutput streams the output of an attempt as server-sent events until it ends. If the execution is
// waiting, it waits for an attempt.
func (a *API) followOutput(c *call, q outputParams, record *orrerypb.ExecutionRecord, slot int) (err error) {
	var from position
	switch last := cmp.Or(q.LastEventID, q.After); last { // browsers send the header when they reconnect
	case "":
	case endID:
		c.w.WriteHeader(http.StatusNoContent)
		return nil
	default:
		if from, err = parsePosition(last); err != nil {
			return err
		}
	}
	events := c.events()
	defer events.startHeartbeats()()
	if !assigned(record, slot) {
		_ = events.begin()
		if record, err = a.awaitAssignment(c.r.Context(), record, slot); err != nil {
			return events.close(err)
		}
	}
	attempt, id, err := q.attempt(record, slot)
	switch member := attempt.GetMember(); {
	case err != nil:
	case attempt == nil:
		events.end(record, slot, EndEvent{})
	case record.GetElsewhere():
		events.endFromRecord(record, id, from, errRemoved)
	case member == a.self:
		err = a.follow(c.r.Context(), events, id, q.stream(), from)
	default:
		if err = a.relay(c, events, member); orrery.CodeOf(err) == orrery.Unavailable && attempt.GetEndedNs() > 0 {
			events.endFromRecord(record, id, from, a.explainUnavailable(member, err))
			err = nil
		}
	}
	return events.close(err)
}

// assigned reports whether a part of an execution has an attempt or will never have one. The output of a run
// elsewhere is only followed once it is complete.
func assigned(record *orrerypb.ExecutionRecord, slot int) bool {
	slots := record.GetSlots()
	return slot < len(slots) && len(slots[slot].GetAttempts()) > 0 && !record.GetElsewhere() || orrery.State(record.GetState()) == orrery.StateClosed
}

// awaitAssignment waits until a waiting execution gets an attempt.
func (a *API) awaitAssignment(ctx context.Context, record *orrerypb.ExecutionRecord, slot int) (*orrerypb.ExecutionRecord, error) {
	for !assigned(record, slot) {
		select {
		case <-time.After(200 * time.Millisecond):
		case <-ctx.Done():
			return nil, errClientGone
		}
		again, err := a.readExecution(ctx, record.GetId())
		if err != nil {
			return nil, err
		}
		record = again
	}
	return record, nil
}

// relay forwards the events of the member that runs the attempt.
func (a *API) relay(c *call, events *eventStream, member string) error {
	response, err := a.getFrom(c.r.Context(), c, member, c.r.URL.RequestURI())
	if err != nil {
		return orrery.Errorf(orrery.Unavailable, "the output is on %s, which cannot be reached: %v", member, err)
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return orrery.Errorf(orrery.Unavailable, "the output is on %s, which answered %s", member, response.Status)
	}
	var event strings.Builder // buffers a whole event, since heartbeats may come in between
	for lines := bufio.NewReader(response.Body); ; {
		line, err := lines.ReadString('\n')
		if err != nil {
			return nil // unless it has seen the end, the client reconnects and continues
		}
		event.WriteString(line)
		if line == "\n" {
			if events.write(event.String()) != nil {
				return nil
			}
			event.Reset()
		}
	}
}

// follow streams output of this member.
func (a *API) follow(ctx context.Context, events *eventStream, id orrery.AttemptID, stream spool.Stream, from position) error {
	_ = events.begin()
	skip := from.skip
	var rest [3][]byte // incomplete characters, by stream
	each := func(r spool.Record) error {
		known := min(skip, int64(len(r.Data)))
		if skip -= known; known > 0 && known == int64(len(r.Data)) {
			return nil
		}
		text := append(rest[r.Stream], r.Data[known:]...)
		n := wholeRunes(text)
		rest[r.Stream] = append([]byte(nil), text[n:]...)
		if n == 0 {
			return nil
		}
		next := position{offset: r.Next}
		if len(text) > n { // a reconnecting client continues with the rest
			next = position{r.Begin, int64(max(0, len(r.Data)-len(text)+n))}
		}
		return events.send("output", next.String(), outputEvent(r.Stream, r.At, text[:n]))
	}
	for offset := from.offset; ; {
		end, err := a.backend.Spool().Follow(ctx, id, stream, offset, each)
		missing := orrery.CodeOf(err) == orrery.NotFound
		if err != nil && !missing {
			return err
		}
		offset = end.Next
		record, err := a.readExecution(ctx, uint64(id.Execution))
		if orrery.CodeOf(err) == orrery.NotFound && !missing { // it has ended, and the job keeps no history
			return events.send("end", endID, EndEvent{Truncated: end.Truncated})
		}
		if err != nil {
			return err
		}
		if attempt := recordOf(record, id); attempt == nil || attempt.GetEndedNs() > 0 {
			if missing {
				events.endFromRecord(record, id, from, errRemoved)
				return nil
			}
			for stream, text := range rest { // incomplete characters at the end
				if len(text) > 0 {
					_ = events.send("output", "", outputEvent(spool.Stream(stream), wire.Time(attempt.GetEndedNs()), text))
				}
			}
			events.end(record, id.Slot, EndEvent{Truncated: end.Truncated})
			return nil
		}
		select { // not started, or the cluster does not know yet that it has ended
		case <-time.After(50 * time.Millisecond):
		case <-ctx.Done():
			return nil
		}
	}
}

// endFromRecord ends a stream with the output stored in the state, if the member cannot provide it. Clients
// that have already received a part get no more output.
func (s *eventStream) endFromRecord(record *orrerypb.ExecutionRecord, id orrery.AttemptID, seen position, why error) {
	attempt := recordOf(record, id)
	text, missing := storedOutput(attempt, why)
	if seen.offset == 0 && seen.skip < int64(len(text)) {
		_ = s.send("output", position{skip: int64(len(text))}.String(), outputEvent(spool.Stdout, wire.Time(attempt.GetEndedNs()), text[seen.skip:]))
	}
	end := EndEvent{Truncated: missing != nil && len(text) > 0}
	if missing != nil {
		end.Missing = missing.Error()
	}
	s.end(record, id.Slot, end)
}

// end sends the last event.
func (s *eventStream) end(record *orrerypb.ExecutionRecord, slot int, e EndEvent) {
	if all := api.FromExecution(record); slot < len(all) {
		e.Execution = &all[slot]
	}
	_ = s.send("end", endID, e)
}

// wholeRunes returns the length of text without an incomplete character at its end.
func wholeRunes(text []byte) int {
	for n := max(0, len(text)-utf8.UTFMax+1); n < len(text); n++ {
		if utf8.RuneStart(text[n]) && !utf8.FullRune(text[n:]) {
			return n
		}
	}
	return len(text)
}
