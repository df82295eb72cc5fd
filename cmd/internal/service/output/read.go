package output

import (
	"bytes"
	"io"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
)

// Query selects from the output of a part. The zero value is all output of its latest attempt.
type Query struct {
	Attempt string       // the attempt's number, as the caller wrote it; "": the latest
	Stream  spool.Stream // ignored for output from the state, which does not separate the streams
	Tail    int          // only this many bytes from the end; 0: all. [Reader.Follow] ignores it

	// Search says that only matching lines are sent, which a remote worker finds itself.
	Search bool
}

// Text is an output as it was when it was opened. Its methods are those of [spool.Text].
type Text interface {
	io.ReadSeeker
	Size() int64
	Truncated() bool
	Omitted() int64
	Position(at int64) (offset, skip int64)
	Of() (spool.Stream, time.Time)
}

// OmittedPhrase formats the number of bytes that a long output lacks. Remote workers send it, so it must not change.
const OmittedPhrase = "%d bytes in the middle of the output were not kept: it was too long"

// Sender sends an output to the caller.
type Sender interface {
	// SendText sends a text, which is closed when it returns.
	SendText(Text) error

	// SendTail sends the end of a file, if that is all that the query selects.
	SendTail([]byte) error
}

// Response answers the caller of [Reader.Read], or lets the member that has the output do so.
type Response interface {
	Sender

	// RelayMember passes on another member's answer to the request. If the error is Unavailable, nothing was sent.
	RelayMember(name string) error

	// RelayWorker passes on the answer of the attempt's remote worker. If answered is false, nothing was sent, and the
	// error is as in [Peers].
	RelayWorker(a Attempt) (answered bool, err error)
}

// Read sends what an attempt has written so far. A part without an attempt has an empty output. If the output is
// incomplete, Read warns through c before it sends it.
//
// The error is Invalid for a malformed or future attempt, and NotFound for one that is found nowhere.
func (r *Reader) Read(c *gateway.Client, p Part, q Query, to Response) error {
	a, err := r.attempt(c, p, q.Attempt)
	if err != nil {
		return err
	}
	c.Warn("", a.notes...)
	if !q.Search {
		if copied := r.wholeCopy(c, p, a, q.Tail); copied != nil {
			defer copied.Close()
			return ReadSpool(copied, a.ID, q, to)
		}
	}
	var why error // the reason that the attempt's member cannot provide the output
	switch r.sourceOf(c.Context(), p, a) {
	case noAttempt:
		return to.SendText(memoryText{bytes.NewReader(nil)})
	case stateOnly:
		return readStored(c, a, q, to, ErrRemoved)
	case archiveOnly:
		why = ErrRemoved
	case remoteWorker:
		answered, err := r.relayWorker(a, to)
		if answered {
			return err
		}
		why = err
	case otherMember:
		err := to.RelayMember(a.Record.GetMember())
		if check.CodeOf(err) != check.Unavailable {
			return err
		}
		why = r.explainUnreachable(a, err)
	case ownSpool:
		if r.hasLeftover(a) {
			return readStored(c, a, q, to, ErrRemoved)
		}
		err := ReadSpool(r.member.Spool(), a.ID, q, to)
		if check.CodeOf(err) != check.NotFound {
			return err
		}
		why = ErrRemoved
	}
	return r.readArchived(c, p, a, q, to, why)
}

func (r *Reader) relayWorker(a Attempt, to Response) (answered bool, err error) {
	if err := r.checkWorker(a); err != nil {
		return false, err
	}
	return to.RelayWorker(a)
}

// ReadSpool sends an output from one spool, and tries no other source. If the spool lacks it, nothing is sent and the
// error is NotFound. It ignores q.Attempt.
func ReadSpool(files Spool, id execution.AttemptID, q Query, to Sender) error {
	if q.Tail > 0 {
		end, err := files.Tail(id, q.Stream, q.Tail)
		if err != nil {
			return err
		}
		return to.SendTail(end)
	}
	text, err := files.Text(id, q.Stream)
	if err != nil {
		return err
	}
	defer text.Close()
	return to.SendText(text)
}

// readArchived sends an output from the archive, or else from the state. why is the reason that its member cannot.
func (r *Reader) readArchived(c *gateway.Client, p Part, a Attempt, q Query, to Sender, why error) error {
	copied, err := r.archived(c, p, a, why)
	if err != nil {
		return readStored(c, a, q, to, err)
	}
	defer copied.Close()
	if missing := missingIn(c, a, copied); missing != "" {
		c.Warn("", "the output is incomplete: "+missing)
	}
	return ReadSpool(copied, a.ID, q, to)
}

// readStored sends the output that the state has. If that has none of it, the error is why.
func readStored(c *gateway.Client, a Attempt, q Query, to Sender, why error) error {
	text, missing := stored(a, why)
	if missing != nil && len(text) == 0 {
		return missing
	}
	if q.Tail > 0 {
		text = text[max(0, len(text)-q.Tail):]
	}
	if missing != nil {
		c.Warn("", missing.Error()+"; showing only the end of the output, which the cluster has stored")
	} else if q.Stream != spool.Any && len(text) > 0 && check.CodeOf(why) == check.Unavailable {
		c.Warn("", why.Error()+"; showing the cluster's copy, which combines stdout and stderr")
	}
	return to.SendText(memoryText{bytes.NewReader(text)})
}

// memoryText is an output without a file.
type memoryText struct{ *bytes.Reader }

func (memoryText) Truncated() bool { return false }

func (memoryText) Omitted() int64 { return 0 }

func (memoryText) Position(at int64) (offset, skip int64) { return 0, at }

func (memoryText) Of() (spool.Stream, time.Time) { return spool.Stdout, time.Time{} }
