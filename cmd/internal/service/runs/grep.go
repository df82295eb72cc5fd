package runs

import (
	"bytes"
	"context"
	"errors"
	"io"
	"regexp"
	"time"
	"unicode/utf8"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
	"github.com/orrery-scheduler/orrery/internal/check"
)

const (
	maxPattern    = 1000     // bytes; the cost of a search grows with it
	maxLine       = 64 << 10 // as in orrery logs
	maxMatchBytes = 1 << 20  // of the lines in one answer
)

// ParsePattern parses a regular expression for [Grep]. The error is Invalid.
func ParsePattern(text string, ignoreCase bool) (*regexp.Regexp, error) {
	if text == "" || len(text) > maxPattern {
		return nil, check.Invalidf("grep: %d bytes: expected a regular expression of 1 to %d, such as 'ERROR|timeout'",
			len(text), maxPattern)
	}
	pattern, err := regexp.Compile(text)
	if err == nil && ignoreCase {
		pattern, err = regexp.Compile("(?i)" + text)
	}
	if err != nil {
		return nil, check.Invalidf(
			`grep: %v; expected a regular expression, with \ before any of .+*?()|[]{}^$ that stands for itself`,
			err,
		)
	}
	return pattern, nil
}

// Output is the output of an attempt, as in [spool.Text].
type Output interface {
	io.Reader
	Of() (spool.Stream, time.Time)
}

// Grep returns up to limit lines of an output that match a pattern, and counts all. If ctx ends or the output cannot be
// read, it returns the error with what it has found so far.
func Grep(ctx context.Context, output Output, pattern *regexp.Regexp, limit int) (api.Matches, error) {
	g := grep{pattern: pattern, limit: limit, line: 1, found: api.Matches{Lines: []api.MatchedLine{}}}
	buffer := make([]byte, 32<<10)
	for ctx.Err() == nil {
		n, err := output.Read(buffer)
		stream, at := output.Of()
		g.add(stream, at, buffer[:n])
		if errors.Is(err, io.EOF) {
			for stream := range g.open {
				if len(g.open[stream].text) > 0 {
					g.endLine(spool.Stream(stream))
				}
			}
			return g.found, nil
		} else if err != nil {
			return g.found, err
		}
	}
	return g.found, ctx.Err()
}

// grep splits each stream into lines, so that what a job writes to one does not tear a line of the other.
type grep struct {
	pattern *regexp.Regexp
	limit   int

	line  int         // the current one, of both streams together
	open  [3]openLine // by stream
	found api.Matches
	bytes int // of the lines in found
}

type openLine struct {
	text []byte
	line int
	at   time.Time
}

func (g *grep) add(stream spool.Stream, at time.Time, text []byte) {
	g.found.Bytes += int64(len(text))
	for open := &g.open[stream]; len(text) > 0; {
		if len(open.text) == 0 {
			open.line = g.line
			open.at = at
		}
		part, rest, ended := bytes.Cut(text, []byte("\n"))
		open.text = append(open.text, part...)
		text = rest
		if ended {
			g.line++
		}
		if ended || len(open.text) >= maxLine {
			g.endLine(stream)
		}
	}
}

func (g *grep) endLine(stream spool.Stream) {
	open := &g.open[stream]
	text := bytes.TrimSuffix(open.text, []byte("\r"))
	open.text = open.text[:0]
	if !g.pattern.Match(text) {
		return
	}
	g.found.Total++
	if len(g.found.Lines) >= g.limit || g.bytes >= maxMatchBytes {
		return
	}
	line := api.MatchedLine{
		Line:        open.line,
		OutputEvent: api.OutputEvent{Stream: stream.String(), At: open.at, Data: string(text)},
	}
	if !utf8.Valid(text) {
		line.Raw = bytes.Clone(text)
	}
	g.found.Lines = append(g.found.Lines, line)
	g.bytes = g.bytes + len(text)
}
