package output

import (
	"bytes"
	"fmt"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
	wire "github.com/orrery-scheduler/orrery/proto"
)

// Position is where to continue an output. The zero value is its start.
type Position struct {
	Offset int64 // of a record in the output's file
	Skip   int64 // bytes of the stream after Offset that the caller already has
}

// String returns OFFSET, or OFFSET-SKIP if there are bytes to skip.
func (p Position) String() string {
	if p.Skip == 0 {
		return strconv.FormatInt(p.Offset, 10)
	}
	return fmt.Sprintf("%d-%d", p.Offset, p.Skip)
}

// ParsePosition parses the result of [Position.String]. ok is false for other texts.
func ParsePosition(text string) (p Position, ok bool) {
	offset, skip, hasSkip := strings.Cut(text, "-")
	var err error
	p.Offset, err = strconv.ParseInt(offset, 10, 64)
	if err == nil && hasSkip {
		p.Skip, err = strconv.ParseInt(skip, 10, 64)
	}
	return p, err == nil && p.Offset >= 0 && p.Skip >= 0
}

// Event returns a piece of output as an event. If text is not valid UTF-8, the event also refers to its raw bytes.
func Event(stream spool.Stream, at time.Time, text []byte) api.OutputEvent {
	e := api.OutputEvent{Stream: stream.String(), At: at, Data: string(text)}
	if !utf8.Valid(text) {
		e.Raw = text
	}
	return e
}

// WholeRunes returns the length of text without an incomplete character at its end.
func WholeRunes(text []byte) int {
	for n := max(0, len(text)-utf8.UTFMax+1); n < len(text); n++ {
		if utf8.RuneStart(text[n]) && !utf8.FullRune(text[n:]) {
			return n
		}
	}
	return len(text)
}

// recordEvents sends records as events. It holds back a character that a record cuts, until the next completes it.
type recordEvents struct {
	to   Events
	skip int64     // bytes that the caller already has
	rest [3][]byte // incomplete characters, by stream
}

func (e *recordEvents) send(r spool.Record) error {
	skipped := min(e.skip, int64(len(r.Data)))
	e.skip -= skipped
	if skipped > 0 && skipped == int64(len(r.Data)) {
		return nil
	}
	text := append(e.rest[r.Stream], r.Data[skipped:]...)
	n := WholeRunes(text)
	e.rest[r.Stream] = bytes.Clone(text[n:])
	if n == 0 {
		return nil
	}
	next := Position{Offset: r.Next}
	if held := len(text) - n; held > 0 { // a caller that reconnects must still get these bytes
		next = Position{Offset: r.Begin, Skip: int64(max(0, len(r.Data)-held))}
	}
	return e.to.Output(next.String(), Event(r.Stream, r.At, text[:n]))
}

// flush sends the incomplete characters at the end of an attempt.
func (e *recordEvents) flush(a Attempt) {
	for stream, text := range e.rest {
		if len(text) > 0 {
			_ = e.to.Output("", Event(spool.Stream(stream), wire.Time(a.Record.GetEndedNs()), text))
		}
	}
}
