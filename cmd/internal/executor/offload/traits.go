package offload

import (
	"bytes"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
	"github.com/orrery-scheduler/orrery/internal/execution"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Objects are named by member and attempt. So if an id was issued twice, they may be those of the other run.

const (
	// timeSlack is how far from its attempt's times a record may be: the last output is read after the process ends.
	timeSlack = 100 * time.Millisecond

	// endCompared is how many bytes at the end of an output identify it: a few lines.
	endCompared = 256
)

// traits tell the outputs of two runs apart.
type traits struct {
	from, to time.Time // of the earliest and the latest text; zero: there is none
	closed   time.Time // of the record that ends the file; zero: there is none
	end      []byte    // of the text, up to endCompared bytes
}

func (t *traits) add(r spool.Record) {
	if r.Ends() {
		t.closed = r.At
	}
	if len(r.Data) == 0 || r.Ends() {
		return
	}
	if t.from.IsZero() || r.At.Before(t.from) {
		t.from = r.At
	}
	if r.At.After(t.to) {
		t.to = r.At
	}
	t.end = endOf(append(t.end, endOf(r.Data)...))
}

func endOf(text []byte) []byte { return text[max(0, len(text)-endCompared):] }

// Contradicts reports whether the copy is evidently not of the attempt with a result, which may be nil: it has text
// from another time, and ends differently. It notices some runs that a [Period] lets pass.
func (o *Output) Contradicts(result *orrerypb.Result) bool {
	t := o.traits
	started, finished := wire.Time(result.GetStartedNs()), wire.Time(result.GetFinishedNs())
	if t.from.IsZero() || started.IsZero() || finished.IsZero() || MayLackOutput(execution.Reason(result.Reason)) {
		return false
	}
	if result.Truncated && len(result.Output) < len(t.end) { // the state has cut it too short to compare
		return false
	}
	endsEarly := t.closed.After(t.to) && t.closed.Before(finished.Add(-timeSlack)) // see [spool.MissingEnd]
	ofOtherTime := endsEarly || t.from.Before(started.Add(-timeSlack)) || t.to.After(finished.Add(timeSlack))
	return ofOtherTime && !bytes.Contains(result.Output, t.end) // a result may add why the attempt ended
}
