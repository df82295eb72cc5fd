package pod

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"time"
)

// cursor is a position in a log whose lines begin with a timestamp. Kubernetes can only resume a log at a full second,
// so the cursor skips what comes again. The zero value is the beginning.
//
// Lines may share a timestamp, and those of stdout and stderr may be slightly out of order. So the position is counted
// from the first line that has the latest timestamp.
type cursor struct {
	latest time.Time
	copied int // bytes of text since the beginning of that line
}

// logSink receives a log without its timestamps.
type logSink interface {
	begin(first time.Time) // precedes the first line
	gap()                  // the log no longer has the cursor's line
	write(text []byte)
}

// errNoLog precedes an excuse that a kubelet has sent in place of a log, with status 200.
var errNoLog = errors.New("the node answered")

// since returns the time from which the log is needed, with a margin for lines that are out of order; zero: all of it.
func (c *cursor) since() time.Time {
	if c.latest.IsZero() {
		return time.Time{}
	}
	return c.latest.Add(-time.Second).Truncate(time.Second)
}

// copy passes on what a stream has beyond the cursor, and advances it. The stream may break off anywhere.
func (c *cursor) copy(to logSink, stream io.Reader) error {
	r := bufio.NewReader(stream)
	found, skip := false, c.copied
	for midLine := false; ; {
		text, err := r.ReadSlice('\n')
		if !midLine && len(text) > 0 {
			at, rest, invalid := cutStamp(text)
			switch {
			case rest == nil && err != nil && err != io.EOF:
				return err
			case invalid != nil:
				return fmt.Errorf("%w: %s", errNoLog, text)
			case c.latest.IsZero():
				to.begin(at)
			case at.After(c.latest) && !found:
				to.gap()
			}
			if at.After(c.latest) {
				*c = cursor{latest: at.UTC()}
				skip = 0
			}
			found = found || at.Equal(c.latest)
			text = rest
		}
		if found {
			known := min(skip, len(text))
			skip -= known
			c.copied += len(text) - known
			to.write(text[known:])
		}
		midLine = err == bufio.ErrBufferFull
		switch {
		case err == io.EOF:
			return nil
		case err != nil && !midLine:
			return err
		}
	}
}

// cutStamp splits a line after its timestamp. rest is nil if the line ends within its first word.
func cutStamp(line []byte) (at time.Time, rest []byte, err error) {
	stamp, rest, _ := bytes.Cut(line, []byte(" "))
	at, err = time.Parse(time.RFC3339Nano, string(stamp))
	return at, rest, err
}
