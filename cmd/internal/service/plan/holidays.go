package plan

import (
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/api/definition/holidays"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/schedule"
)

const (
	maxImportNotes = 100 // in an answer: more than anybody reads
	maxErrorNotes  = 5   // in an error: enough to show why nothing was kept
)

// ImportCalendar converts a file of holidays to a calendar, and writes nothing. It sets o.Today. The error is Invalid
// if the file cannot be read or has no holidays; its further lines then say what was left out.
func (p *Planner) ImportCalendar(
	c *gateway.Client, file holidays.File, o holidays.Options,
) (none api.ImportedCalendar, err error) {
	if p.parsers.Acquire(c.Context(), 1) != nil {
		return none, gateway.ErrClientGone
	}
	defer p.parsers.Release(1)
	o.Today = schedule.DateOf(time.Now(), time.UTC)
	o.NoFlags = true
	calendar, notes, err := holidays.Read([]holidays.File{file}, o)
	if err != nil {
		return none, check.Invalidf("%s",
			strings.Join(append([]string{err.Error()}, notes[:min(len(notes), maxErrorNotes)]...), "\n"))
	}
	imported := api.ImportedCalendar{
		Definition: api.FromCalendar(calendar),
		Notes:      api.NotNull(notes[:min(len(notes), maxImportNotes)]),
		AllNotes:   len(notes),
	}
	for _, year := range holidays.Years(calendar, o.Today) {
		imported.Years = append(imported.Years, api.Year(year))
	}
	return imported, nil
}
