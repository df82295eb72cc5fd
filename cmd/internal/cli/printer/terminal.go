package printer

import (
	"fmt"
	"io"
	"os"
	"regexp"
	"strings"
	"unicode/utf8"

	"golang.org/x/term"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text"
)

// Terminal returns the terminal behind a reader or writer, or nil if there is none. It follows Unwrap methods.
func Terminal(stream any) *os.File {
	if f := unwrap[*os.File](stream); f != nil && term.IsTerminal(int(f.Fd())) {
		return f
	}
	return nil
}

// unwrap returns the first T in a chain of writers, or the zero T.
func unwrap[T any](stream any) T {
	if wrapper, ok := stream.(interface{ Unwrap() io.Writer }); ok {
		if _, found := stream.(T); !found {
			return unwrap[T](wrapper.Unwrap())
		}
	}
	t, _ := stream.(T)
	return t
}

// Width returns the width of the terminal behind w, or 0 if there is none.
func Width(w io.Writer) (width int) {
	if f := Terminal(w); f != nil {
		width, _, _ = term.GetSize(int(f.Fd()))
	}
	return width
}

// Plain replaces control characters with spaces.
func Plain(text string) string {
	return strings.Map(func(r rune) rune {
		if isControl(r) {
			return ' '
		}
		return r
	}, text)
}

// isControl reports whether r controls a terminal or changes the direction of the text after it.
func isControl(r rune) bool {
	return r < ' ' || (0x7f <= r && r < 0xa0) || text.IsBidiControl(r)
}

// Filter returns a writer that escapes control characters, as in \u001b, if w is a terminal. Unfiltered job output
// could hide lines, rename the window or fake input. Files and pipes get the exact bytes. Call flush at the end.
func Filter(w io.Writer) (filtered io.Writer, flush func()) {
	if Terminal(w) == nil {
		return w, func() {}
	}
	f := &filter{w: w}
	return f, f.flush
}

// AllowColours makes the [Filter] behind each writer pass colour sequences through.
func AllowColours(writers ...io.Writer) {
	for _, w := range writers {
		if f := unwrap[*filter](w); f != nil {
			f.colours = true
		}
	}
}

type filter struct {
	w       io.Writer
	colours bool   // pass colours through
	painted bool   // a colour was written
	pending []byte // an incomplete character or colour sequence
}

var (
	colour        = regexp.MustCompile("^\x1b\\[[0-9;:]*m")
	partialColour = regexp.MustCompile("^\x1b(?:\\[[0-9;:]{0,64})?$")
)

func (f *filter) Unwrap() io.Writer { return f.w }

func (f *filter) Write(b []byte) (int, error) {
	text := append(f.pending, b...)
	out := make([]byte, 0, len(text))
	for len(text) > 0 {
		if f.colours && text[0] == '\x1b' {
			if found := colour.Find(text); found != nil {
				out = append(out, found...)
				text = text[len(found):]
				f.painted = true
				continue
			}
			if partialColour.Match(text) {
				break
			}
		}
		if !utf8.FullRune(text) || (len(text) == 1 && text[0] == '\r') {
			break
		}
		out, text = escapeFirst(out, text)
	}
	f.pending = append([]byte(nil), text...)
	if _, err := f.w.Write(out); err != nil {
		return 0, err
	}
	return len(b), nil
}

// flush writes the pending bytes and resets any colour that a job left on.
func (f *filter) flush() {
	var out []byte
	for len(f.pending) > 0 {
		out, f.pending = escapeFirst(out, f.pending)
	}
	if f.painted {
		out = append(out, "\x1b[m"...)
	}
	_, _ = f.w.Write(out) // the terminal may be gone
}

// escapeFirst moves the first character of text to out, in a safe form. A carriage return becomes a newline, so
// that it cannot overwrite a line.
func escapeFirst(out, text []byte) (_, rest []byte) {
	r, size := utf8.DecodeRune(text)
	switch {
	case r == utf8.RuneError && size == 1:
		return fmt.Appendf(out, `\x%02x`, text[0]), text[1:]
	case r == '\r' && len(text) > 1 && text[1] == '\n':
		return append(out, '\n'), text[2:]
	case r == '\r':
		return append(out, '\n'), text[1:]
	case r != '\n' && r != '\t' && isControl(r):
		return fmt.Appendf(out, `\u%04x`, r), text[size:]
	}
	return append(out, text[:size]...), text[size:]
}
