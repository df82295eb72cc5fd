package text_test

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/iotest"
	"time"
	"unicode/utf16"

	"pgregory.net/rapid"

	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/witness"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text"
	"github.com/orrery-scheduler/orrery/internal/check"
	_ "github.com/orrery-scheduler/orrery/internal/fixedseed"
)

func inUTF16(s string, order binary.AppendByteOrder) string {
	var data []byte
	for _, unit := range utf16.Encode([]rune(s)) {
		data = order.AppendUint16(data, unit)
	}
	return string(data)
}

func TestEncodings(t *testing.T) {
	const want = "name: Ünï 🚀\nx: 1\n"
	const windows = "name: Ünï 🚀\r\nx: 1\r\n"
	for name, data := range map[string]string{
		"as it is":                      want,
		"with a mark":                   "\ufeff" + want,
		"of Windows":                    windows,
		"of Windows, with a mark":       "\ufeff" + windows,
		"of old Macs":                   strings.ReplaceAll(want, "\n", "\r"),
		"converted twice":               strings.ReplaceAll(want, "\n", "\r\r\n"),
		"of DOS":                        windows + "\x1a",
		"UTF-16":                        inUTF16("\ufeff"+windows, binary.LittleEndian),
		"UTF-16, the other way":         inUTF16("\ufeff"+windows, binary.BigEndian),
		"UTF-16 without a mark":         inUTF16(windows, binary.LittleEndian),
		"UTF-16 so, the other way":      inUTF16(want, binary.BigEndian),
		"one file put behind the other": "\ufeffname: Ünï 🚀\n\ufeffx: 1\n",
	} {
		got, err := text.Decode([]byte(data))
		if err != nil || string(got) != want {
			t.Errorf("%s: %q, %v; want %q", name, got, err, want)
		}
	}
	if got, err := text.Decode([]byte("a\x00")); err != nil || string(got) != "a" {
		t.Errorf("a character in UTF-16: %q, %v", got, err)
	}
	for _, same := range []string{"", "\n", "a", "\t\u00a0a\n\nb", "a\ufeffb"} {
		if got, err := text.Decode([]byte(same)); err != nil || string(got) != same {
			t.Errorf("%q became %q, %v", same, got, err)
		}
	}
	if got, err := text.Decode([]byte("a\r\r\rb\r\n\r\nc")); err != nil || string(got) != "a\n\n\nb\n\nc" {
		t.Errorf("empty lines: %q, %v", got, err)
	}
}

func TestInvalidTextHasAPosition(t *testing.T) {
	for name, c := range map[string]struct{ data, err string }{
		"Latin-1": {
			"a: b\r\nname: Ü, M\xfcller",
			`line 2, column 11: byte 0xfc is not UTF-8 ('ü' in Latin-1): save the text as UTF-8`,
		},
		"old Macs and Latin-1": {
			"a\rb\xfc", `line 2, column 2: byte 0xfc is not UTF-8 ('ü' in Latin-1): save the text as UTF-8`,
		},
		"Cyrillic of Windows": {
			"a: \xcc\xe8\xf0", "line 1, column 4: byte 0xcc is not UTF-8: save the text as UTF-8",
		},
		"a quote of Windows": {"\x93a\x94", "line 1, column 1: byte 0x93 is not UTF-8: save the text as UTF-8"},
		"rich text":          {`{\rtf1\ansi name: a}`, "line 1, column 1: this is rich text: expected plain text"},
		"Latin-1 as in marks": {
			"\xffa\xfe", `line 1, column 1: byte 0xff is not UTF-8 ('ÿ' in Latin-1): save the text as UTF-8`,
		},
		"half a mark": {
			"a\xfe", `line 1, column 2: byte 0xfe is not UTF-8 ('þ' in Latin-1): save the text as UTF-8`,
		},
		"half the other mark": {
			"a\xff", `line 1, column 2: byte 0xff is not UTF-8 ('ÿ' in Latin-1): save the text as UTF-8`,
		},
		"the other way": {
			"\xfea", `line 1, column 1: byte 0xfe is not UTF-8 ('þ' in Latin-1): save the text as UTF-8`,
		},
		"Latin-1 put behind it": {"a\ufffdĀ\xfc", "line 1, column 4: byte 0xfc is not UTF-8: save the text as UTF-8"},
		"half a character":      {"a\xfc\x80", "line 1, column 2: byte 0xfc is not UTF-8: save the text as UTF-8"},
		"a space of Latin-1":    {"a\xa0b", "line 1, column 2: byte 0xa0 is not UTF-8: save the text as UTF-8"},
		"a page":                {"<!DOCTYPE html>", "line 1, column 1: this is an HTML page: expected plain text"},
		"no text":               {"ab\n\x00\x01\x02", "line 2, column 1: a zero byte: expected text"},
		"zeros":                 {"\x00\x00a", "line 1, column 1: a zero byte: expected text"},
		"a zero behind Latin-1": {"\x80\x00", "line 1, column 1: byte 0x80 is not UTF-8: save the text as UTF-8"},
		"a zero before it":      {"\x00\x80", "line 1, column 2: byte 0x80 is not UTF-8: save the text as UTF-8"},
		"UTF-16 that ends early": {
			inUTF16("\ufeffa", binary.LittleEndian) + "\x3d\xd8",
			"line 1, column 3: an incomplete character: expected UTF-16, according to the start of the text; save it as UTF-8",
		},
		"and a byte later": {
			inUTF16("\ufeffa", binary.LittleEndian) + "\x3d\xd8a",
			"line 1, column 3: an incomplete character: expected UTF-16, according to the start of the text; save it as UTF-8",
		},
		"ASCII put behind it": {
			inUTF16("\ufeffa\r\nb", binary.LittleEndian) + "\n",
			"line 2, column 2: an incomplete character: expected UTF-16, according to the start of the text; save it as UTF-8",
		},
		"half a pair in UTF-16": {
			inUTF16("\ufeffa", binary.LittleEndian) + "\x3d\xd8a\x00",
			"line 1, column 3: an incomplete character: expected UTF-16, according to the start of the text; save it as UTF-8",
		},
	} {
		_, err := text.Decode([]byte(c.data))
		if err == nil || err.Error() != c.err {
			t.Errorf("%s: %v\nwant %s", name, err, c.err)
		}
		var invalid *check.Error
		_, what, _ := strings.Cut(c.err, ": ")
		if !errors.As(err, &invalid) || invalid.Code != check.Invalid || invalid.Text != what {
			t.Errorf("%s: clients get %v", name, invalid)
		}
	}
}

func TestFilesAreNamedInErrors(t *testing.T) {
	dir := t.TempDir()
	witness.ClosesFiles(t, dir)
	path := filepath.Join(dir, "a.yml")
	if _, err := text.ReadFile(path, 10); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("no file: %v", err)
	}
	for data, want := range map[string]string{
		"a\nb\xfc":    path + ":2:2: byte 0xfc is not UTF-8 ('ü' in Latin-1): save the text as UTF-8",
		"12345678901": path + ": exceeds the maximum of 10 bytes",
	} {
		if err := os.WriteFile(path, []byte(data), 0o600); err != nil {
			t.Fatal(err)
		}
		_, err := text.ReadFile(path, 10)
		if err == nil || err.Error() != want || check.CodeOf(err) != check.Invalid {
			t.Errorf("%q: %v\nwant %s", data, err, want)
		}
		if _, err := text.Read(strings.NewReader(data), path, 10); err == nil || err.Error() != want {
			t.Errorf("%q from a stream: %v\nwant %s", data, err, want)
		}
	}
	_, err := text.Read(iotest.ErrReader(io.ErrClosedPipe), "stdin", 10)
	if !errors.Is(err, io.ErrClosedPipe) || !strings.Contains(err.Error(), "stdin") {
		t.Errorf("a stream that breaks off: %v", err)
	}
	if got, err := text.Read(strings.NewReader("\ufeff12345\r\n"), "stdin", 10); err != nil ||
		string(got) != "12345\n" {
		t.Errorf("as long as it may be: %q, %v", got, err)
	}
}

// Environment files are read by shells and by containers, which keep the quotes, and may be written on Windows.
func TestValuesOfEnvironmentFiles(t *testing.T) {
	for value, want := range map[string]string{
		`a b`: "a b", " a\r": "a", `"a b"`: "a b", `'a'`: "a", `""`: "", ` "a" `: "a",
		`"`: `"`, `"a'`: `"a'`, `"a" "b"`: `"a" "b"`, `aba`: "aba", "": "",
	} {
		if got := text.Unquoted(value); got != want {
			t.Errorf("%q is %q, want %q", value, got, want)
		}
	}
}

func TestPositionsInFiles(t *testing.T) {
	for want, position := range map[string]text.Position{
		"a.yml":     {},
		"a.yml:3":   {Line: 3},
		"a.yml:3:7": {Line: 3, Column: 7},
	} {
		if got := position.In("a.yml"); got != want {
			t.Errorf("%v is %s, want %s", position, got, want)
		}
	}
	if got := (&text.Error{Text: "it is empty"}).Error(); got != "it is empty" {
		t.Errorf("an error without a position: %q", got)
	}
}

// Decode is idempotent and does not modify its input.
func TestDecodeIsIdempotent(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		data := []byte(
			rapid.OneOf(rapid.StringOf(rapid.SampledFrom([]rune("a\r\n\ufeff\x1aÜ"))), rapid.String()).Draw(t, "text"),
		)
		before := bytes.Clone(data)
		once, err := text.Decode(data)
		if !bytes.Equal(data, before) {
			t.Fatalf("%q was changed to %q", before, data)
		}
		if err != nil {
			return
		}
		if bytes.ContainsRune(once, '\r') {
			t.Fatalf("%q contains an unconverted line end", once)
		}
		if twice, err := text.Decode(once); err != nil || !bytes.Equal(once, twice) {
			t.Fatalf("%q, then %q, %v", once, twice, err)
		}
	})
}

func TestFormatDuration(t *testing.T) {
	for want, d := range map[string]time.Duration{
		"10s":    10 * time.Second,
		"1m":     time.Minute,
		"1m30s":  90 * time.Second,
		"2h":     2 * time.Hour,
		"1h0m5s": time.Hour + 5*time.Second,
		"1h10m":  70 * time.Minute,
	} {
		if got := text.FormatDuration(d); got != want {
			t.Errorf("%v is %s, want %s", d, got, want)
		}
	}
}
