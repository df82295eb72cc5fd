// Package text reads files that users edit. It accepts byte-order marks, UTF-16 and Windows line ends, and
// returns UTF-8 with "\n" line ends. It does not guess other encodings: they are an error with a position.
package text

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"time"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/orrery-scheduler/orrery/internal/check"
)

// Position is a position in a text. Line and Column count from 1, Column in characters; 0 is unknown.
type Position struct{ Line, Column int }

func (p Position) String() string { return fmt.Sprintf("line %d, column %d", p.Line, p.Column) }

// In formats the position in a file, as compilers do.
func (p Position) In(file string) string {
	for _, n := range []int{p.Line, p.Column} {
		if n == 0 {
			break
		}
		file += ":" + strconv.Itoa(n)
	}
	return file
}

// After returns the position that follows data, if data starts at p.
func (p Position) After(data []byte) Position {
	if last := bytes.LastIndexByte(data, '\n'); last >= 0 {
		return Position{p.Line + bytes.Count(data, []byte("\n")), 1 + utf8.RuneCount(data[last+1:])}
	}
	return Position{p.Line, p.Column + utf8.RuneCount(data)}
}

// Error is an error at a position in a text.
type Error struct {
	Position
	Text string // what is wrong and what is expected
	Path string // of the value that Text is about and begins with, such as needs[0].on; "": none
}

func (e *Error) Error() string {
	if e.Line == 0 {
		return e.Text
	}
	return e.Position.String() + ": " + e.Text
}

// Unwrap returns an error with code invalid.
func (e *Error) Unwrap() error { return &check.Error{Code: check.Invalid, Text: e.Text} }

// In adds the name of a file to an [*Error]. It returns other errors unchanged.
func In(file string, err error) error {
	var e *Error
	if !errors.As(err, &e) {
		return err
	}
	return check.Invalidf("%s: %s", e.Position.In(file), e.Text)
}

// Decode converts data to UTF-8 with lines that end in "\n", without byte-order marks. It does not modify
// data, and returns it if no conversion is needed. The error is of type [*Error].
func Decode(data []byte) ([]byte, error) {
	for begin, what := range nonTextFormats {
		if bytes.HasPrefix(data, []byte(begin)) {
			return nil, &Error{Position: Position{1, 1}, Text: "this is " + what + ": expected plain text"}
		}
	}
	if order := utf16Order(data); order != nil {
		var err error
		if data, err = fromUTF16(data, order); err != nil {
			return nil, err
		}
	} else if !utf8.Valid(data) {
		return nil, notUTF8(data)
	}
	if i := bytes.IndexByte(data, 0); i >= 0 {
		return nil, &Error{Position: At(data, i), Text: "a zero byte: expected text"}
	}
	return stripBOMs(normalizeLineEnds(data)), nil
}

// nonTextFormats maps the signatures of formats that users mistake for plain text to their names.
var nonTextFormats = map[string]string{
	`{\rtf`:      "rich text",
	"PK\x03\x04": "an office document or an archive",
	"\x1f\x8b":   "compressed",
	"%PDF":       "a PDF",
	"<!DOCTYPE":  "an HTML page",
	"<html":      "an HTML page",
}

// ReadFile reads and decodes a text file of at most limit bytes. Errors contain its name.
func ReadFile(path string, limit int64) ([]byte, error) {
	data, err := ReadFileRaw(path, limit)
	if err != nil {
		return nil, err
	}
	data, err = Decode(data)
	return data, In(path, err)
}

// Read reads and decodes a text of at most limit bytes. Errors contain name.
func Read(from io.Reader, name string, limit int64) ([]byte, error) {
	data, err := ReadRaw(from, name, limit)
	if err != nil {
		return nil, err
	}
	data, err = Decode(data)
	return data, In(name, err)
}

// ReadFileRaw is [ReadFile] without the decoding.
func ReadFileRaw(path string, limit int64) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return ReadRaw(f, path, limit)
}

// ReadRaw is [Read] without the decoding.
func ReadRaw(from io.Reader, name string, limit int64) ([]byte, error) {
	data, err := io.ReadAll(io.LimitReader(from, limit+1))
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", name, err)
	}
	if int64(len(data)) > limit {
		return nil, check.Invalidf("%s: exceeds the maximum of %d bytes", name, limit)
	}
	return data, nil
}

// Unquoted strips what environment files leave around a value: spaces, Windows line ends and enclosing quotes.
func Unquoted(value string) string {
	value = strings.TrimSpace(value)
	n := len(value)
	if n >= 2 && (value[0] == '"' || value[0] == '\'') && strings.IndexByte(value[1:], value[0]) == n-2 {
		return value[1 : n-1]
	}
	return value
}

// At returns the position of a byte in UTF-8 text with any line ends.
func At(data []byte, offset int) Position {
	before, end := data[:offset], []byte("\n")
	if !bytes.Contains(before, end) {
		end = []byte("\r") // classic Mac OS
	}
	return Position{1 + bytes.Count(before, end), 1 + utf8.RuneCount(before[bytes.LastIndex(before, end)+1:])}
}

// bom is the UTF-8 byte-order mark.
var bom = []byte("\ufeff")

// utf16Order detects UTF-16 by its byte-order mark or by a zero byte next to the first character, which is
// always ASCII in our formats. It returns nil for other encodings.
func utf16Order(data []byte) binary.ByteOrder {
	if len(data) < 2 {
		return nil
	}
	switch a, b := data[0], data[1]; {
	case a == 0xff && b == 0xfe, a != 0 && a < utf8.RuneSelf && b == 0:
		return binary.LittleEndian
	case a == 0xfe && b == 0xff, a == 0 && b != 0 && b < utf8.RuneSelf:
		return binary.BigEndian
	}
	return nil
}

func fromUTF16(data []byte, order binary.ByteOrder) ([]byte, error) {
	decoded := make([]byte, 0, len(data)/2+len(data)/16)
	invalid := func(what string) error {
		return &Error{
			Position: At(decoded, len(decoded)),
			Text:     what + ": expected UTF-16, according to the start of the text; save it as UTF-8",
		}
	}
	for i := 0; i < len(data); i += 2 {
		if i+1 == len(data) {
			return nil, invalid("an incomplete character")
		}
		r := rune(order.Uint16(data[i:]))
		if utf16.IsSurrogate(r) {
			if i += 2; i+1 >= len(data) {
				return nil, invalid("an incomplete character")
			}
			if r = utf16.DecodeRune(r, rune(order.Uint16(data[i:]))); r == utf8.RuneError {
				return nil, invalid("an incomplete character")
			}
		}
		decoded = utf8.AppendRune(decoded, r)
	}
	return decoded, nil
}

func notUTF8(data []byte) error {
	i := 0
	for i < len(data) {
		r, size := utf8.DecodeRune(data[i:])
		if r == utf8.RuneError && size == 1 {
			break
		}
		i += size
	}
	what := fmt.Sprintf("byte 0x%02x is not UTF-8", data[i])
	alone := (i == 0 || data[i-1] < utf8.RuneSelf) && (i+1 == len(data) || data[i+1] < utf8.RuneSelf)
	if alone && data[i] > 0xa0 { // surrounded by ASCII: most likely Latin-1
		what += fmt.Sprintf(" (%q in Latin-1)", rune(data[i]))
	}
	return &Error{Position: At(data, i), Text: what + ": save the text as UTF-8"}
}

// normalizeLineEnds converts line ends to "\n": those of Windows, even if converted twice, and of classic Mac OS. It
// also removes the end-of-file character of DOS.
func normalizeLineEnds(data []byte) []byte {
	data = bytes.TrimRight(data, "\x1a")
	next := bytes.IndexByte(data, '\r')
	if next < 0 {
		return data
	}
	lines := make([]byte, 0, len(data))
	for ; next >= 0; next = bytes.IndexByte(data, '\r') {
		lines = append(lines, data[:next]...)
		rest := bytes.TrimLeft(data[next:], "\r")
		ends := len(data) - next - len(rest)
		if !bytes.HasPrefix(rest, []byte("\n")) {
			lines = append(lines, bytes.Repeat([]byte("\n"), ends)...)
		}
		data = rest
	}
	return append(lines, data...)
}

// stripBOMs removes byte-order marks at the start of the text and, for concatenated texts, of lines.
func stripBOMs(data []byte) []byte {
	if !bytes.Contains(data, bom) {
		return data
	}
	without := make([]byte, 0, len(data))
	for line := range bytes.Lines(data) {
		without = append(without, bytes.TrimLeft(line, "\ufeff")...)
	}
	return without
}

// Shorten truncates text to at most limit bytes, on a character boundary, and marks the cut with "…".
func Shorten(text string, limit int) string {
	if len(text) <= limit {
		return text
	}
	for limit > 0 && !utf8.RuneStart(text[limit]) {
		limit--
	}
	return text[:limit] + "…"
}

// IsBidiControl reports whether r is a bidirectional control character. These can disguise a command: text that is
// displayed as `true # never` may run something else.
func IsBidiControl(r rune) bool { return (0x202a <= r && r <= 0x202e) || (0x2066 <= r && r <= 0x2069) }

// FormatDuration formats a duration without trailing zero units: 1h30m, not 1h30m0s.
func FormatDuration(d time.Duration) string {
	s := d.String()
	for _, zero := range []string{"m0s", "h0m"} {
		if strings.HasSuffix(s, zero) {
			s = s[:len(s)-2]
		}
	}
	return s
}
