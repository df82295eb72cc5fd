package httpapi_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
)

func TestAFileOfHolidaysIsConvertedAndNotSaved(t *testing.T) {
	w := newWorld(t)
	year := time.Now().UTC().Year() + 1
	file := strings.ReplaceAll(`[{"date":"Y-01-01","name":"New Year","countryCode":"DE"},
		{"date":"Y-01-06","name":"Epiphany","countryCode":"DE","counties":["DE-BY"]}]`, `"Y-`, fmt.Sprintf(`"%d-`, year))
	convert := func(query string) api.ImportedCalendar {
		t.Helper()
		return as[api.ImportedCalendar](
			w.b.ask("POST", "/v1/calendars:convert?file=de.json&"+query, file).want(200, ""),
		)
	}
	national := convert("only=&except=")
	wantList(t, "dates", national.Definition.Dates, fmt.Sprint(year, "-01-01 New Year"))
	wantList(
		t, "notes", national.Notes, `de.json:2: "Epiphany" is left out: it needs the option region with one of DE-BY`,
	)
	bavaria := convert("region=DE-BY")
	if bavaria.Definition.Calendar != "de-by-holidays" || bavaria.Years[1] != (api.Year{Year: year, Days: 2}) {
		t.Errorf("Bavaria has %+v", bavaria)
	}
	w.a.ask("POST", "/v1/calendars:convert?except=year", file).want(400, "no holidays found").
		want(400, "the option except names it")
	w.a.ask("POST", "/v1/calendars:convert?file=notes.txt", "\x00\x01").want(400, "notes.txt")
	w.a.ask("GET", "/v1/calendars", "").want(200, "[]")

	var many strings.Builder
	for n := range 150 {
		fmt.Fprintf(&many, "2100-01-01,Half day %c%c\n", 'a'+n/26, 'a'+n%26)
	}
	file = many.String() + "2100-01-02,Feast\n"
	if cut := convert(""); len(cut.Notes) != 100 || cut.AllNotes != 150 {
		t.Errorf("%d of %d notes", len(cut.Notes), cut.AllNotes)
	}
}
