package main

import (
	"fmt"
	"io"
	"os"
	"regexp"
	"unicode/utf8"

	"github.com/orrery-scheduler/orrery/cmd/internal/text"
	"github.com/orrery-scheduler/orrery/cmd/internal/usage"
)

// Job output must not reach a terminal unfiltered: it could hide lines, rename the window or simulate
// input. Control characters are shown as escapes, such as \u001b. Files and pipes get the exact bytes.

// screen filters what is written to a terminal. Close writes the rest.
type screen struct {
	w       io.Writer
	colours bool   // let colours through
	painted bool   // a colour was written
	held    []byte // an incomplete character or colour sequence
}

// onTerminal returns w, behind a screen if it is a terminal.
func onTerminal(w io.Writer) io.Writer {
	if f, is := w.(*os.File); is {
		if info, err := f.Stat(); err == nil && info.Mode()&os.ModeCharDevice != 0 {
			return &screen{w: w}
		}
	}
	return w
}

func closeScreens(writers ...io.Writer) {
	for _, w := range writers {
		if s, is := w.(*screen); is {
			_ = s.Close() // the terminal may be gone
		}
	}
}

// showColours lets colours through from now on.
func showColours(writers ...io.Writer) {
	for _, w := range writers {
		if out, is := w.(*usage.Output); is {
			w = out.Writer
		}
		if s, is := w.(*screen); is {
			s.colours = true
		}
	}
}

var (
	colour      = regexp.MustCompile("^\x1b\\[[0-9;:]*m")
	colourBegun = regexp.MustCompile("^\x1b(?:\\[[0-9;:]{0,64})?$")
)

func (s *screen) Write(b []byte) (int, error) {
	text := append(s.held, b...)
	shown := make([]byte, 0, len(text))
	for len(text) > 0 {
		if s.colours && text[0] == '\x1b' {
			if found := colour.Find(text); found != nil {
				shown, text, s.painted = append(shown, found...), text[len(found):], true
				continue
			}
			if colourBegun.Match(text) {
				break
			}
		}
		if !utf8.FullRune(text) || len(text) == 1 && text[0] == '\r' {
			break
		}
		size := 0
		shown, size = appendShown(shown, text)
		text = text[size:]
	}
	s.held = append([]byte(nil), text...)
	if _, err := s.w.Write(shown); err != nil {
		return 0, err
	}
	return len(b), nil
}

// Close writes the rest and resets colours that a job left on.
func (s *screen) Close() error {
	var shown []byte
	for len(s.held) > 0 {
		size := 0
		shown, size = appendShown(shown, s.held)
		s.held = s.held[size:]
	}
	if s.painted {
		shown = append(shown, "\x1b[m"...)
	}
	_, err := s.w.Write(shown)
	return err
}

// appendShown appends the first character of text in a safe form. Carriage returns become line
// ends, so that they cannot overwrite what was shown.
func appendShown(shown, text []byte) ([]byte, int) {
	r, size := utf8.DecodeRune(text)
	switch {
	case r == utf8.RuneError && size == 1:
		return fmt.Appendf(shown, `\x%02x`, text[0]), 1
	case r == '\r' && len(text) > 1 && text[1] == '\n':
		return append(shown, '\n'), 2
	case r == '\r':
		return append(shown, '\n'), 1
	case r != '\n' && r != '\t' && isControl(r):
		return fmt.Appendf(shown, `\u%04x`, r), size
	}
	return append(shown, text[:size]...), size
}

// isControl reports whether a character controls a terminal or changes the direction of the following text.
func isControl(r rune) bool {
	return r < ' ' || 0x7f <= r && r < 0xa0 || text.IsBidiControl(r)
}
