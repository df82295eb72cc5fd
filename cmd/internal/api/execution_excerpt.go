package api

import (
	"bytes"
	"cmp"
	"regexp"
	"strings"
	"unicode"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// The members of all releases describe an HTTP call whose response was not the expected one with these phrases, in the
// first line of its output.
var (
	answeredPhrase = regexp.MustCompile(`^answered (\d{3})\b`)
	not2xxPhrase   = regexp.MustCompile(`^answered \d{3}[^,:]*: expected 200 to 299$`)
)

const mismatchPhrase = `response does not match "`

// callExitCode is the exit code of every failed call.
const callExitCode = 1

// HTTPStatus returns the status of the response with which an HTTP call has failed, such as "HTTP 500". It returns ""
// for any other attempt, and for a call whose status was fine but whose body did not match. a may be nil.
func HTTPStatus(a *orrerypb.AttemptRecord) string {
	if match := answeredPhrase.FindStringSubmatch(callFailureLine(a)); match != nil {
		return "HTTP " + match[1]
	}
	return ""
}

// WrongResponse says what was wrong with the response to an HTTP call: "HTTP 500", or more if the status alone does not
// explain the failure, as in "HTTP 200 OK: expected 201". It returns "" for any other attempt. a may be nil.
func WrongResponse(a *orrerypb.AttemptRecord) string {
	switch line := callFailureLine(a); {
	case not2xxPhrase.MatchString(line):
		return HTTPStatus(a)
	case answeredPhrase.MatchString(line):
		return answeredPhrase.ReplaceAllString(line, "HTTP $1")
	case strings.HasPrefix(line, mismatchPhrase):
		return line
	}
	return ""
}

// callFailureLine returns the [FailureLine] of an attempt that has ended as a failed call does, or "".
func callFailureLine(a *orrerypb.AttemptRecord) string {
	if execution.Reason(a.GetReason()) != execution.ReasonExit || a.GetResult().GetExitCode() != callExitCode {
		return ""
	}
	return FailureLine(a)
}

// maxBodyStart is how much of a response's body an excerpt shows, in bytes. It fits into the last line of a status.
const maxBodyStart = 280

// Excerpt returns the plain text that explains a failed attempt better than the end of its output does, or "". For an
// HTTP call with a [WrongResponse], that is one line with the status and the beginning of the body. For other attempts,
// it is the lines that the member has chosen. a may be nil.
func Excerpt(a *orrerypb.AttemptRecord) string {
	result := a.GetResult()
	if WrongResponse(a) == "" {
		return PlainLines(result.GetExcerpt())
	}
	body := result.GetExcerpt()
	if len(body) == 0 {
		_, body, _ = bytes.Cut(result.GetOutput(), []byte("\n"))
		if len(body) > 0 && result.GetTruncated() { // earlier releases have kept only the end
			body = append([]byte("…"), body...)
		}
	}
	start := text.Shorten(strings.Join(strings.Fields(PlainLines(body)), " "), maxBodyStart)
	if status := HTTPStatus(a); status != "" && start != "" {
		return status + ": " + start
	}
	return cmp.Or(start, HTTPStatus(a))
}

// escapes matches the escape sequences of terminals.
var escapes = regexp.MustCompile(`\x1b(\[[0-?]*[ -/]*[@-~]|\][^\x07\x1b\n]*(\x07|\x1b\\)?|[ -/]*[0-~])`)

// PlainLines returns output as a terminal would leave it: valid UTF-8 without escape sequences, without control
// characters other than tabs and newlines, and without blank lines at either end.
func PlainLines(output []byte) string {
	dropControl := func(r rune) rune {
		if r != '\t' && unicode.IsControl(r) {
			return -1
		}
		return r
	}
	lines := strings.Split(escapes.ReplaceAllString(strings.ToValidUTF8(string(output), "?"), ""), "\n")
	for i, line := range lines {
		line = strings.TrimRightFunc(line, unicode.IsSpace)
		line = line[strings.LastIndexByte(line, '\r')+1:] // progress bars overwrite themselves
		lines[i] = strings.TrimRightFunc(strings.Map(dropControl, line), unicode.IsSpace)
	}
	return strings.Trim(strings.Join(lines, "\n"), "\n")
}
