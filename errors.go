package orrery

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
	"unicode/utf8"
)

// Code classifies an error by what the caller can do about it. The set is closed: the HTTP API
// maps each code to a status, the command line to an exit code.
type Code string

const (
	Invalid     Code = "invalid"     // the request can never succeed
	NotFound    Code = "not_found"   // no such job, execution or member
	Forbidden   Code = "forbidden"   // the caller lacks a role
	Conflict    Code = "conflict"    // the object changed; read it and try again
	Unavailable Code = "unavailable" // no leader now; nothing was done; try again
	Unknown     Code = "unknown"     // it may or may not have been done; read before retrying
	Internal    Code = "internal"    // a bug
)

// Error is the one error type that crosses package boundaries.
type Error struct {
	Code Code
	Text string // lower case, no full stop: the action, its object and the reason
}

func (e *Error) Error() string { return e.Text }

// Errorf returns an Error with the given code.
func Errorf(code Code, format string, args ...any) *Error {
	return &Error{Code: code, Text: fmt.Sprintf(format, args...)}
}

// Invalidf returns an Error with code Invalid. The text says what was wrong, where, and what
// would be accepted.
func Invalidf(format string, args ...any) *Error { return Errorf(Invalid, format, args...) }

// CodeOf returns the code of the first Error in err's chain: "" for nil, Internal if there is
// none.
func CodeOf(err error) Code {
	if err == nil {
		return ""
	}
	var e *Error
	if errors.As(err, &e) {
		return e.Code
	}
	return Internal
}

// Checks of single values, for Validate.

// checkUTF8 rejects text that is not UTF-8, which protobuf cannot carry.
func checkUTF8(field, text string) error {
	for i := 0; i < len(text); {
		r, size := utf8.DecodeRuneInString(text[i:])
		if r == utf8.RuneError && size == 1 {
			return Invalidf("%s: %#x at byte %d is not UTF-8", field, text[i], i)
		}
		i += size
	}
	return nil
}

// checkInstant rejects times from the given year on, and 1970-01-01T00:00:00Z, which some
// clients send for no time.
func checkInstant(field string, t time.Time, before int) error {
	year := t.UTC().Year()
	if t.IsZero() || t.Unix() > 0 && year < before {
		return nil
	}
	return Invalidf("%s in the year %d: must be after 1970-01-01T00:00:00Z and before the year %d; omit the field for no limit", field, year, before)
}

func checkDuration(field string, d time.Duration) error {
	if d < 0 {
		return Invalidf("%s %s: must not be negative", field, d)
	}
	return nil
}

// checkCount checks a number whose zero means the default.
func checkCount(field string, n, limit int) error {
	switch {
	case n < 0:
		return Invalidf("%s %d: must not be negative", field, n)
	case n > limit:
		return Invalidf("%s %d: must be at most %d", field, n, limit)
	}
	return nil
}

// fieldText is a text in a job's definition, with its field and, in a map, its key.
type fieldText struct{ field, key, text string }

// name formats the field for errors. It is built on demand: every write checks all texts of a
// job, and few have errors.
func (t fieldText) name() string {
	if t.key == "" {
		return t.field
	}
	return t.field + "[" + quoted(t.key) + "]"
}

// texts lists all texts of a job, in a fixed order.
func (j Job) texts() []fieldText {
	all := append(make([]fieldText, 0, 20), // the usual number
		fieldText{"displayname", "", j.DisplayName},
		fieldText{"description", "", j.Description},
		fieldText{"owner", "", j.Owner},
		fieldText{"owner_email", "", j.OwnerEmail},
		fieldText{"schedule", "", j.Schedule},
		fieldText{"timezone", "", j.Timezone},
		fieldText{"executor", "", j.Executor},
	)
	for _, need := range j.Needs {
		all = append(all, fieldText{"needs", "", need.Job})
	}
	for _, need := range j.WaitFor {
		all = append(all, fieldText{"wait_for", "", need.Job})
	}
	for field, entry := range j.Days.entries() {
		all = append(all, fieldText{field, "", entry})
	}
	for _, name := range j.Params.Names() {
		p := j.Params[name]
		for _, text := range append([]string{name, p.From, p.About, *cmp.Or(p.Default, new(""))}, p.Choices...) {
			all = append(all, fieldText{"params", name, text})
		}
	}
	for _, t := range j.Triggers {
		all = appendPairs(all, "triggers", t.Options)
	}
	all = appendPairs(all, "tags", j.Tags)
	all = appendPairs(all, "metadata", j.Metadata)
	all = appendPairs(all, "labels", j.Labels)
	all = appendPairs(all, "executor_config", j.ExecutorConfig)
	for _, name := range slices.Sorted(maps.Keys(j.Processors)) {
		all = append(all, fieldText{"processors", "", name})
		all = appendPairs(all, "processors["+quoted(name)+"]", j.Processors[name])
	}
	all = j.Notify.Before.appendTexts(all, "notify.before")
	return j.Notify.After.appendTexts(all, "notify.after")
}

func appendPairs(all []fieldText, field string, pairs map[string]string) []fieldText {
	for _, key := range slices.Sorted(maps.Keys(pairs)) {
		all = append(all, fieldText{field, "", key}, fieldText{field, key, pairs[key]})
	}
	return all
}

// maxQuoted keeps errors to one readable line, whatever was sent.
const maxQuoted = 64

// quoted formats user input for an error.
func quoted(text string) string {
	if len(text) > maxQuoted {
		return fmt.Sprintf("%q…", strings.ToValidUTF8(text[:maxQuoted], ""))
	}
	return fmt.Sprintf("%q", text)
}

// character formats the first character of a text, or its first byte if that is not UTF-8.
func character(text string) string {
	r, size := utf8.DecodeRuneInString(text)
	if r == utf8.RuneError && size == 1 {
		return fmt.Sprintf("%#x", text[0])
	}
	return fmt.Sprintf("%q", r)
}

func rfc3339(t time.Time) string { return t.UTC().Format(time.RFC3339Nano) }

// Nearest returns the known name with the smallest [TypoDistance] to name, or "" if none is
// close. It ignores case and separators. The first name wins a tie.
func Nearest(name string, known []string) string {
	plain := strings.NewReplacer("_", "", "-", "", ".", "", " ", "")
	name = plain.Replace(strings.ToLower(name))
	if len(name) > maxNameBytes {
		return ""
	}
	nearest, least := "", 1+max(1, len(name)/3) // with more typos it is a different word
	for _, k := range known {
		if d := TypoDistance(name, plain.Replace(strings.ToLower(k))); d < least {
			nearest, least = k, d
		}
	}
	return nearest
}

// EditDistance returns the Levenshtein distance: the number of bytes to insert, delete or
// replace to turn a into b.
func EditDistance(a, b string) int { return editDistance(a, b, 2) }

// TypoDistance is like [EditDistance], but counts a swap of two adjacent bytes as one edit.
func TypoDistance(a, b string) int { return editDistance(a, b, 1) }

func editDistance(a, b string, swapCost int) int {
	before, row, next := make([]int, len(b)+1), make([]int, len(b)+1), make([]int, len(b)+1)
	for j := range row {
		row[j] = j
	}
	for i := 1; i <= len(a); i++ {
		next[0] = i
		for j := 1; j <= len(b); j++ {
			cost := 1
			if a[i-1] == b[j-1] {
				cost = 0
			}
			next[j] = min(next[j-1]+1, row[j]+1, row[j-1]+cost)
			if i > 1 && j > 1 && a[i-1] == b[j-2] && a[i-2] == b[j-1] {
				next[j] = min(next[j], before[j-2]+swapCost)
			}
		}
		before, row, next = row, next, before
	}
	return row[len(b)]
}
