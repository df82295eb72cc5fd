package check

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"
)

// UTF8 rejects text that is not UTF-8, which protobuf cannot carry.
func UTF8(field, text string) error {
	for i := 0; i < len(text); {
		r, size := utf8.DecodeRuneInString(text[i:])
		if r == utf8.RuneError && size == 1 {
			return Fieldf(field, "%#x at byte %d is not UTF-8", text[i], i)
		}
		i += size
	}
	return nil
}

// Instant rejects times in endYear or later, and 1970-01-01T00:00:00Z, which some
// clients send for no time.
func Instant(field string, t time.Time, endYear int) error {
	year := t.UTC().Year()
	if t.IsZero() || (t.Unix() > 0 && year < endYear) {
		return nil
	}
	return Valuef(
		field, "in the year %d: must be after 1970-01-01T00:00:00Z and before the year %d; omit the field for no limit",
		year, endYear,
	)
}

// Duration rejects a negative duration.
func Duration(field string, d time.Duration) error {
	if d < 0 {
		return Valuef(field, "%s: must not be negative", d)
	}
	return nil
}

// Count rejects a number that is negative or above limit. 0 passes, as it means the default.
func Count(field string, n, limit int) error {
	switch {
	case n < 0:
		return Valuef(field, "%d: must not be negative", n)
	case n > limit:
		return Valuef(field, "%d: must be at most %d", n, limit)
	}
	return nil
}

// MaxDefinitionBytes bounds all texts of one definition together: every server holds all definitions, and one log
// entry may carry hundreds.
const MaxDefinitionBytes = 64 << 10

// Definition checks the size and encoding of the texts of a calendar, pause, resource or scope. field is
// the one that errors name, as it holds most of the texts.
func Definition(field, description string, texts []string) error {
	all := strings.Join(texts, "")
	if size := len(description) + len(all) + len(texts); size > MaxDefinitionBytes {
		return Fieldf(field, "too long: the texts total %d bytes, and may total at most %d", size, MaxDefinitionBytes)
	}
	return cmp.Or(UTF8("description", description), UTF8(field, all))
}

// Failed removes the results of checks that passed, in place.
func Failed(all []error) []error {
	return slices.DeleteFunc(all, func(err error) bool { return err == nil })
}

// IsNumber reports whether a text is digits only: no sign, which strconv would take.
func IsNumber(text string) bool {
	return text != "" && strings.Trim(text, "0123456789") == ""
}

// Number returns the value of digits, or 0 if the text is no number.
func Number(digits string) int {
	n, _ := strconv.Atoi(digits)
	return n
}
