package httpapi

import (
	"cmp"
	"slices"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/api/definition/holidays"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text"
)

var calendarRoutes = []operation{{
	method:   "POST",
	path:     "/v1/calendars:convert",
	id:       "convertCalendar",
	summary:  "convert a file of holidays in iCalendar, JSON or CSV to the definition of a calendar; nothing is saved",
	needs:    readScope,
	common:   prettyOnly,
	body:     bodyHolidays,
	response: typeOf[api.ImportedCalendar](),
	handler:  withParams(convertCalendar),
}}

type convertCalendarParams struct {
	File   string   `query:"file" doc:"name of the file, for the notes"`
	Region string   `query:"region" doc:"include the holidays of this region, such as DE-BY or scotland; for JSON and CSV"`
	Only   []string `query:"only" doc:"keep only holidays whose title or category contains this text. Repeatable"`
	Except []string `query:"except" doc:"leave out holidays whose title or category contains this text. Repeatable"`
}

// maxFileName is the longest name that file systems allow. Each note repeats it.
const maxFileName = 255

func convertCalendar(c *call, q convertCalendarParams) error {
	data, err := c.rawBody() // package holidays knows more encodings
	if err != nil {
		return err
	}
	file := holidays.File{Name: text.Shorten(cmp.Or(q.File, "body"), maxFileName), Data: data}
	return c.reply(c.api.planner.ImportCalendar(c.client(), file, holidays.Options{
		Region: q.Region,
		Only:   nonEmpty(q.Only),
		Except: nonEmpty(q.Except),
	}))
}

// nonEmpty returns the values of a repeatable parameter that are not empty; nil if there are none.
func nonEmpty(values []string) []string {
	return append([]string(nil), slices.DeleteFunc(values, func(v string) bool { return v == "" })...)
}
