package task

import (
	"bytes"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Output receives an attempt's output: everything goes to the spool and the end to the result,
// in the same order, with secrets masked.
type Output struct {
	hasProcessors bool // they read the spool, so even output that fits into the record goes there
	Secrets       map[string]string
	Masks         Masks

	Closed chan struct{} // closed after the last write; may be nil

	OnBegin  func() error // gives the answer of Begin; nil: the task may always begin
	begin    sync.Once
	beginErr error

	mu      sync.Mutex
	spooler spooler
	Tail    *spool.Tail
	Stdout  *spool.Tail // of that stream alone
	ends    streamEnds
	sides   sides
	maskers [spool.Stderr + 1]masker    // by stream
	stored  [spool.Stderr + 1]position  // the end of each stream, after masking
	replays [spool.Stderr + 1]*position // how much of it was written again, see Rewind; nil: all
}

// position is an offset in a stream at which U+FFFD counts as one byte. So it is the same in
// Docker's log, which has that character for each byte that is not UTF-8.
type position struct {
	offset int64
	begun  int // how many bytes of U+FFFD precede it
}

// after returns the position after further bytes.
func (at position) after(p []byte) position {
	const replacement = "\ufffd"
	if at.begun == 0 && bytes.IndexByte(p, replacement[0]) < 0 {
		return position{offset: at.offset + int64(len(p))}
	}
	for _, b := range p {
		if at.begun > 0 && b == replacement[at.begun] {
			at.begun = (at.begun + 1) % len(replacement)
			continue
		}
		// The second byte of another character counts after all.
		at = position{offset: at.offset + int64(max(1, at.begun))}
		if b == replacement[0] {
			at.begun = 1
		}
	}
	return at
}

// NewOutput returns the output of an attempt, in which secrets are masked.
func NewOutput(dir *spool.Dir, id execution.AttemptID, run *orrerypb.RunAttempt, secrets map[string]string) *Output {
	o := TailOnly(secrets)
	o.spooler.file = dir.Writer(id).InScope(run.GetConfinement().GetScope()).OfExecution(run.GetCreatedNs())
	o.hasProcessors = len(run.GetProcessors()) > 0
	return o
}

// ResumeOutput continues the output that an earlier supervisor has stored. It masks nothing before
// SetSecrets.
func ResumeOutput(dir *spool.Dir, id execution.AttemptID) *Output {
	o := TailOnly(nil)
	o.spooler.file = dir.Resume(id, func(r spool.Record) {
		o.store(r.Stream, r.Data)
		if r.Stream == spool.Stderr {
			o.sides.countStored(r.Data)
		}
		if r.Stream == spool.Stdout || !spool.IsOwn(r.Data) {
			o.ends.add(r.Stream, r.Data, r.At)
		}
	})
	o.spooler.used = true
	return o
}

// TailOnly returns an output that only keeps the end, in memory.
func TailOnly(secrets map[string]string) *Output {
	o := &Output{Tail: spool.NewTail(execution.MaxChainOutput), Stdout: spool.NewTail(execution.MaxChainOutput)}
	o.SetSecrets(secrets)
	return o
}

// SetSecrets sets what is masked. Call it before the first write.
func (o *Output) SetSecrets(secrets map[string]string) {
	o.Secrets, o.Masks = secrets, MasksOf(secrets)
	o.Rewind()
}

// Rewind announces that the streams will be written from their beginning. What is already stored
// will be skipped.
func (o *Output) Rewind() {
	o.mu.Lock()
	defer o.mu.Unlock()
	for stream := range o.maskers {
		o.maskers[stream] = masker{Masks: o.Masks}
		o.replays[stream] = &position{}
	}
}

// CancelRewind announces that the beginning of the streams is no longer available, so nothing will be skipped.
func (o *Output) CancelRewind() {
	o.mu.Lock()
	defer o.mu.Unlock()
	clear(o.replays[:])
}

// Writer returns a writer of one stream. It never fails.
func (o *Output) Writer(stream spool.Stream) io.Writer { return streamWriter{o, stream} }

type streamWriter struct {
	out    *Output
	stream spool.Stream
}

func (w streamWriter) Write(p []byte) (int, error) {
	w.out.Write(w.stream, p)
	return len(p), nil
}

// Write appends p to a stream. It is safe for concurrent use.
func (o *Output) Write(stream spool.Stream, p []byte) {
	o.mu.Lock()
	defer o.mu.Unlock()
	added := o.store(stream, o.maskers[stream].write(p))
	o.ends.add(stream, added, time.Now())
}

// Flush flushes buffered data after the attempt's last write.
func (o *Output) Flush() {
	o.mu.Lock()
	defer o.mu.Unlock()
	for stream := range o.maskers {
		added := o.store(spool.Stream(stream), o.maskers[stream].flush())
		o.ends.add(spool.Stream(stream), added, time.Now())
	}
}

// Bytes returns the tail of the output so far. It may be called while the task still writes.
func (o *Output) Bytes() []byte {
	o.mu.Lock()
	defer o.mu.Unlock()
	return slices.Clone(o.Tail.Bytes())
}

// store appends masked text to a stream. It returns the part that was not skipped after a Rewind.
func (o *Output) store(stream spool.Stream, p []byte) (added []byte) {
	for replay := o.replays[stream]; replay != nil && len(p) > 0; p = p[1:] {
		*replay = replay.after(p[:1])
		if replay.offset > o.stored[stream].offset {
			o.replays[stream] = nil
			break
		}
	}
	o.stored[stream] = o.stored[stream].after(p)
	_, _ = o.Tail.Write(p)
	if stream == spool.Stdout {
		_, _ = o.Stdout.Write(p)
	}
	o.spooler.write(stream, p)
	return p
}

// WriteAll writes the complete rest of the output. If it is the only output and fits into the
// record, no file is created: most HTTP responses are short, and there may be thousands a
// second.
func (o *Output) WriteAll(p []byte) {
	if !o.recordAll(p) {
		o.Write(spool.Stdout, p)
	}
}

func (o *Output) recordAll(p []byte) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.hasProcessors || o.spooler.used || len(p) > execution.MaxOutputTail || len(o.Tail.Bytes()) > 0 {
		return false
	}
	if len(o.Masks) > 0 {
		p = []byte(o.Masks.Apply(string(p)))
	}
	_, _ = o.Tail.Write(p)
	_, _ = o.Stdout.Write(p)
	return true
}

// Note adds a line from Orrery to stderr.
func (o *Output) Note(text string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.replays[spool.Stderr] = nil
	o.store(spool.Stderr, o.maskers[spool.Stderr].write(NoteLine(text, o.Tail)))
}

// NoteLine formats a line from Orrery that follows existing output.
func NoteLine(text string, written *spool.Tail) []byte {
	line := spool.Own(text)
	if before := written.Bytes(); len(before) > 0 && before[len(before)-1] != '\n' {
		line = append([]byte("\n"), line...)
	}
	return line
}

// Summarize writes one line as the whole output of an attempt, such as the send of a message.
func (o *Output) Summarize(format string, args ...any) {
	o.WriteAll([]byte(OneLine(fmt.Sprintf(format, args...)) + "\n"))
}

// MaxLine bounds the line that explains a failure, leaving half of a record for the output.
const MaxLine = execution.MaxOutputTail / 2

// OneLine returns text as a single line of valid UTF-8, of at most MaxLine bytes.
func OneLine(text string) string {
	text = strings.Map(func(r rune) rune {
		if unicode.IsControl(r) {
			return ' '
		}
		return r
	}, strings.ToValidUTF8(strings.TrimSpace(text), "?"))
	if len(text) > MaxLine {
		text = strings.ToValidUTF8(text[:MaxLine-len("…")], "") + "…"
	}
	return text
}

// mask replaces secrets in output.
var mask = []byte("[redacted]")

// byteRange is a part of a text, as byte offsets [from, to).
type byteRange struct{ from, to int }

// Match reports whether text contains a secret.
func (m Masks) Match(text string) bool { return len(m.find([]byte(text))) > 0 }

// find returns the positions of all secrets in a text, in order. Overlapping ones are merged.
func (m Masks) find(text []byte) []byteRange {
	var all []byteRange
	for _, secret := range m {
		for at := 0; ; at++ {
			i := bytes.Index(text[at:], secret)
			if i < 0 {
				break
			}
			at += i
			all = append(all, byteRange{at, at + len(secret)})
		}
	}
	slices.SortFunc(all, func(a, b byteRange) int { return a.from - b.from })
	joined := all[:0]
	for _, s := range all {
		if n := len(joined); n > 0 && s.from < joined[n-1].to {
			joined[n-1].to = max(joined[n-1].to, s.to)
		} else {
			joined = append(joined, s)
		}
	}
	return joined
}

// partialSuffix returns how much of a text's end may be the beginning of a secret.
func (m Masks) partialSuffix(text []byte) (most int) {
	for _, secret := range m {
		for n := min(len(text), len(secret)-1); n > most; n-- {
			if secret[n-1] == text[len(text)-1] && bytes.HasSuffix(text, secret[:n]) {
				most = n
			}
		}
	}
	return most
}

// Apply masks a complete text.
func (m Masks) Apply(text string) string {
	s := masker{Masks: m}
	return string(append(s.write([]byte(text)), s.flush()...))
}

// ApplyWith is Apply with further secrets.
func (m Masks) ApplyWith(text string, more []string) string {
	secrets := map[string]string{}
	for _, value := range more {
		secrets[value] = value
	}
	return slices.Concat(m, MasksOf(secrets)).Apply(text)
}

// masker masks a text that arrives in pieces. It holds back what may be the beginning of a
// secret.
type masker struct {
	Masks
	held   []byte
	hidden int // leading bytes of held that are already masked
}

// write returns what can be shown after another piece.
func (s *masker) write(piece []byte) []byte {
	if len(s.Masks) == 0 {
		return piece
	}
	s.held = append(s.held, piece...)
	return s.release(len(s.held) - s.partialSuffix(s.held))
}

// flush returns what was held back, at the end.
func (s *masker) flush() []byte { return s.release(len(s.held)) }

// release returns the held text up to an offset.
func (s *masker) release(to int) (shown []byte) {
	from := s.hidden
	for _, secret := range s.find(s.held) {
		if secret.from >= to {
			break
		}
		if secret.from >= from {
			shown = append(append(shown, s.held[from:secret.from]...), mask...)
		}
		from = max(from, secret.to)
	}
	if from < to {
		shown = append(shown, s.held[from:to]...)
	}
	s.held = slices.Clone(s.held[to:])
	s.hidden = max(0, from-to)
	return shown
}
