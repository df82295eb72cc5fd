package check

import (
	"fmt"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"
)

// maxQuoted keeps errors to one readable line, whatever was sent.
const maxQuoted = 64

// Quote formats user input for an error: as a Go string, cut after 64 bytes.
func Quote(text string) string {
	if len(text) > maxQuoted {
		return fmt.Sprintf("%q…", strings.ToValidUTF8(text[:maxQuoted], ""))
	}
	return fmt.Sprintf("%q", text)
}

// QuoteCharacter formats the first character of a text, or its first byte if that is not UTF-8.
func QuoteCharacter(text string) string {
	r, size := utf8.DecodeRuneInString(text)
	if r == utf8.RuneError && size == 1 {
		return fmt.Sprintf("%#x", text[0])
	}
	return fmt.Sprintf("%q", r)
}

// RFC3339 formats an instant in UTC, with as many digits as it needs.
func RFC3339(t time.Time) string { return t.UTC().Format(time.RFC3339Nano) }

// MaxShortened is how many bytes of a name or value Shorten keeps: several fit one line.
const MaxShortened = 40

// Shorten cuts a name or value after MaxShortened bytes, and quotes it if it would not read as one word.
func Shorten(text string) string {
	if len(text) > MaxShortened {
		text = strings.ToValidUTF8(text[:MaxShortened], "") + "…"
	}
	if text == "" ||
		strings.ContainsFunc(text, func(r rune) bool {
			return r <= ' ' || r == ';' || r == ',' || r == '"' || r == 0x7f
		}) {
		return fmt.Sprintf("%q", text)
	}
	return text
}

// OrList formats alternatives: "a, b or c". It returns "" for none.
func OrList(names []string) string { return joinList(names, " or ") }

// AndList formats a list: "a, b and c". It returns "" for none.
func AndList(names []string) string { return joinList(names, " and ") }

// joinList separates the last two names with conjunction, and the others with commas.
func joinList(names []string, conjunction string) string {
	if len(names) < 2 {
		return strings.Join(names, "")
	}
	last := len(names) - 1
	return strings.Join(names[:last], ", ") + conjunction + names[last]
}

// Plural formats a count with its noun: "1 date", "2 dates".
func Plural(n int, name string) string {
	if n == 1 {
		return "1 " + name
	}
	return strconv.Itoa(n) + " " + name + "s"
}

// Texts returns the text of each error; nil if there are none.
func Texts(errs []error) (texts []string) {
	for _, err := range errs {
		texts = append(texts, err.Error())
	}
	return texts
}

// Errors returns an Error with code Invalid and no field for each text; nil if there are none.
func Errors(texts []string) (errs []error) {
	for _, text := range texts {
		errs = append(errs, Invalidf("%s", text))
	}
	return errs
}
