package httpapi

import (
	"bufio"
	"cmp"
	"context"
	"net/http"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// followOutput streams the output of an attempt as server-sent events until it ends. If the execution is
// waiting, it waits for an attempt.
func followOutput(c *call, q outputParams, record *orrerypb.ExecutionRecord, slot int) (err error) {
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
		if record, err = awaitAssignment(c.client(), record, slot); err != nil {
			return events.close(err)
		}
	}
	attempt, id, err := q.attempt(record, slot)
	switch member := attempt.GetMember(); {
	case err != nil:
	case attempt == nil:
		events.end(record, slot, api.EndEvent{})
	case record.GetElsewhere():
		events.endFromRecord(record, id, from, errRemoved)
	case attempt.GetAdmission() != 0:
		remote := &remoteOutput{api: c.api, attempt: attempt}
		if err = follow(c.client(), remote, events, id, q.stream(), from); err != nil && !remote.received && attempt.GetEndedNs() > 0 {
			events.endFromArchive(record, id, q.stream(), from, err)
			err = nil
		}
	case member == c.api.self:
		err = follow(c.client(), c.api.backend.Spool(), events, id, q.stream(), from)
	default:
		if err = relay(c, events, member); orrery.CodeOf(err) == orrery.Unavailable && attempt.GetEndedNs() > 0 {
			events.endFromArchive(record, id, q.stream(), from, explainUnavailable(c.api.backend.Members(), member, err))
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
func awaitAssignment(c *gateway.Client, record *orrerypb.ExecutionRecord, slot int) (*orrerypb.ExecutionRecord, error) {
	for !assigned(record, slot) {
		if err := c.Sleep(200 * time.Millisecond); err != nil {
			return nil, err
		}
		again, err := c.PeekExecution(record.GetId())
		if err != nil {
			return nil, err
		}
		record = again
	}
	return record, nil
}

// relay forwards the events of the member that runs the attempt.
func relay(c *call, events *eventStream, member string) error {
	h := http.Header{"Accept": c.r.Header.Values("Accept"), "Last-Event-Id": c.r.Header.Values("Last-Event-ID")}
	response, err := peers{c.api.backend}.getFor(c.client(), member, c.r.URL.RequestURI(), h)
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

// outputSource is a [Spool] or a [remoteOutput].
type outputSource interface {
	Follow(ctx context.Context, a orrery.AttemptID, stream spool.Stream, offset int64, each func(spool.Record) error) (spool.End, error)
}

// follow streams output of this member or of a remote worker.
func follow(c *gateway.Client, files outputSource, events *eventStream, id orrery.AttemptID, stream spool.Stream, from position) error {
	_ = events.begin()
	out := &outputEvents{events: events, skip: from.skip}
	for offset := from.offset; ; {
		end, err := files.Follow(c.Context(), id, stream, offset, out.send)
		missing := orrery.CodeOf(err) == orrery.NotFound
		if err != nil && !missing {
			return err
		}
		offset = end.Next
		record, err := c.PeekExecution(uint64(id.Execution))
		if orrery.CodeOf(err) == orrery.NotFound && !missing { // it has ended, and the job keeps no history
			return events.send("end", endID, api.EndEvent{Truncated: end.Truncated})
		}
		if orrery.CodeOf(err) == orrery.NotFound { // the archive may have it
			record, err = c.Execution(id.Execution)
		}
		if err != nil {
			return err
		}
		if attempt := recordOf(record, id); attempt == nil || attempt.GetEndedNs() > 0 {
			if missing {
				events.endFromArchive(record, id, stream, from, errRemoved)
				return nil
			}
			out.flush(attempt)
			events.end(record, id.Slot, api.EndEvent{Truncated: end.Truncated})
			return nil
		}
		if c.Sleep(50*time.Millisecond) != nil { // not started, or the cluster does not know yet that it has ended
			return nil
		}
	}
}

// outputEvents sends records as events with whole characters.
type outputEvents struct {
	events *eventStream
	skip   int64     // bytes that the client already has
	rest   [3][]byte // incomplete characters, by stream
}

func (o *outputEvents) send(r spool.Record) error {
	known := min(o.skip, int64(len(r.Data)))
	if o.skip -= known; known > 0 && known == int64(len(r.Data)) {
		return nil
	}
	text := append(o.rest[r.Stream], r.Data[known:]...)
	n := wholeRunes(text)
	o.rest[r.Stream] = append([]byte(nil), text[n:]...)
	if n == 0 {
		return nil
	}
	next := position{offset: r.Next}
	if len(text) > n { // a reconnecting client continues with the rest
		next = position{r.Begin, int64(max(0, len(r.Data)-len(text)+n))}
	}
	return o.events.send("output", next.String(), outputEvent(r.Stream, r.At, text[:n]))
}

// flush sends the incomplete characters at the end of an attempt.
func (o *outputEvents) flush(attempt *orrerypb.AttemptRecord) {
	for stream, text := range o.rest {
		if len(text) > 0 {
			_ = o.events.send("output", "", outputEvent(spool.Stream(stream), wire.Time(attempt.GetEndedNs()), text))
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
	end := api.EndEvent{Truncated: missing != nil && len(text) > 0}
	if missing != nil {
		end.Missing = missing.Error()
	}
	s.end(record, id.Slot, end)
}

// end sends the last event.
func (s *eventStream) end(record *orrerypb.ExecutionRecord, slot int, e api.EndEvent) {
	if all := api.Slots(record); slot < len(all) {
		e.Execution = &all[slot]
	} else if slot == 0 {
		e.Execution = &api.FromExecution(record)[0]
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
