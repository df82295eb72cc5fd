package api

import (
	"encoding/json"
	"fmt"
	"time"
	"unicode"
	"unicode/utf16"

	"github.com/orrery-scheduler/orrery/internal/gap"
)

// Gap is a span of time in which a list may lack executions or audit entries.
type Gap struct {
	Cause GapCause  `json:"cause"`
	From  time.Time `json:"from,omitzero"` // nothing that is missing was created before this; zero: not known
	To    time.Time `json:"to,omitzero"`   // or after this; zero: not known
	Job   string    `json:"job,omitempty"` // the only one that is affected, by its name at the time; "": any

	// How many the archive lacks, whether or not they match the list's filters; 0: not known.
	Executions   uint64 `json:"executions,omitempty"`
	AuditEntries uint64 `json:"audit_entries,omitempty"`
}

// GapCause is why history is missing from a list. Later releases may add others.
type GapCause string

// The causes for which history never reached the archive.
const (
	GapOutboxFull GapCause = "outbox_full"
	GapLost                = GapCause(gap.Lost)
	GapNoHistory           = GapCause(gap.NoHistory)
	GapOff                 = GapCause(gap.Off)
	GapBefore              = GapCause(gap.Before)
)

// The causes for which it was not read there.
const (
	GapUnreadable  GapCause = "unreadable"
	GapExpired     GapCause = "expired"
	GapTurnedOff   GapCause = "turned_off"
	GapNotSearched GapCause = "not_searched"
	GapCleared     GapCause = "cleared"
)

var gapReasons = map[GapCause]string{
	GapOutboxFull: "it was dropped because too much was waiting to be archived",
	GapLost: "it had not ended or was not yet archived when the cluster's state was lost or replaced, " +
		"or the archive was taken over",
	GapNoHistory:   "executions of jobs with history: 0 are not kept",
	GapOff:         "it left the cluster's state while the archive was off",
	GapBefore:      "it left the cluster's state before the archive was set, moved or taken over",
	GapUnreadable:  "the archive cannot be read",
	GapExpired:     "it has expired in the archive, or was deleted there",
	GapTurnedOff:   "the archive is turned off (see orrery archive set)",
	GapNotSearched: "the archive was not searched; ask for the newest first, with a limit",
	GapCleared:     "it was cleared; a list with a time range includes what the archive has of it",
}

// String words the gap as a warning. Its times are rounded outwards to seconds.
func (g Gap) String() string {
	text := "some history"
	if g.Job != "" {
		text += " of job " + g.Job
	}
	switch {
	case g.Executions > 0:
		text += fmt.Sprintf(" is missing%s (executions: %d)", g.span(), g.Executions)
	case g.AuditEntries > 0:
		text += fmt.Sprintf(" is missing%s (audit entries: %d)", g.span(), g.AuditEntries)
	default:
		text += " may be missing" + g.span()
	}
	reason, known := gapReasons[g.Cause]
	if !known {
		reason = string(g.Cause)
	}
	return text + ": " + reason
}

func (g Gap) span() string {
	from := g.From.UTC().Format(time.RFC3339)
	to := g.To.Add(time.Second - 1).UTC().Format(time.RFC3339)
	switch {
	case g.From.IsZero() && g.To.IsZero():
		return ""
	case g.From.IsZero():
		return " up to " + to
	case g.To.IsZero():
		return " since " + from
	}
	return " from " + from + " to " + to
}

// FormatGaps returns the value of the header X-Orrery-Gaps: JSON in ASCII, since browsers read headers as Latin-1.
func FormatGaps(gaps []Gap) string {
	text, _ := json.Marshal(gaps) // fails only for years that nanoseconds cannot reach
	var header []byte
	for _, unit := range utf16.Encode([]rune(string(text))) {
		if unit < unicode.MaxASCII {
			header = append(header, byte(unit))
		} else {
			header = fmt.Appendf(header, `\u%04x`, unit)
		}
	}
	return string(header)
}

// ParseGaps reads the header X-Orrery-Gaps. It returns nothing for one that is absent or malformed.
func ParseGaps(header string) (gaps []Gap) {
	if json.Unmarshal([]byte(header), &gaps) != nil {
		return nil
	}
	return gaps
}

// Explains reports whether one of the gaps is why a list is complete only since a time.
func Explains(gaps []Gap, completeSince time.Time) bool {
	for _, g := range gaps {
		if g.To.IsZero() || !g.To.Add(1).Before(completeSince) {
			return true
		}
	}
	return false
}
