package holidays

import (
	"os"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery"
)

// outcome shows the dates and the notes, or the error.
func outcome(region string, texts ...string) string {
	var files []File
	for _, text := range texts {
		files = append(files, File{"f", []byte(text)})
	}
	c, notes, err := Read(files, region)
	if err != nil {
		return strings.Join(append(notes, err.Error()), "\n")
	}
	return strings.Join(append(c.Dates, notes...), "\n")
}

// calendar wraps the lines of an event, separated by spaces.
func calendar(lines string) string {
	return "BEGIN:VCALENDAR\r\nX-WR-TIMEZONE:Europe/Berlin\r\nBEGIN:VEVENT\r\n" + strings.ReplaceAll(lines, " ", "\r\n") + "\r\nEND:VEVENT\r\nEND:VCALENDAR\r\n"
}

func TestAllDayEventsAreNotOffByADay(t *testing.T) {
	for lines, want := range map[string]string{
		"DTSTART;VALUE=DATE:20270506 DTEND;VALUE=DATE:20270507":                               "2027-05-06",
		"DTSTART;VALUE=DATE:20270506Z DTEND;VALUE=DATE:20270507Z":                             "2027-05-06",
		"DTSTART:20271231 DTEND:20280102":                                                     "2027-12-31..2028-01-01",
		"DTSTART:20270506 DTEND:20270506":                                                     "2027-05-06",
		"DTSTART:20270506":                                                                    "2027-05-06",
		"DTSTART:20270506 DURATION:P2D":                                                       "2027-05-06..2027-05-07",
		"DTSTART:20270506T000000 DTEND:20270506T235959":                                       "2027-05-06",
		"DTSTART:20270506T000000Z DTEND:20270507T000000Z":                                     "2027-05-06",
		"DTSTART:20270506T000000Z DTEND:20270507T235959Z":                                     "2027-05-06..2027-05-07",
		"DTSTART:20270327T230000Z DTEND:20270328T220000Z":                                     "2027-03-28",
		`DTSTART;TZID="(UTC+12:00)":20270506T000000 DTEND;TZID="(UTC+12:00)":20270507T000000`: "2027-05-06",
	} {
		if got := outcome("", calendar(lines)); got != want {
			t.Errorf("%s: got %q, want %q", lines, got, want)
		}
	}
}

func TestRules(t *testing.T) {
	for lines, want := range map[string]string{
		"DTSTART:19001225 DTEND:19001227 RRULE:FREQ=YEARLY":                                                                      "12-25..12-26",
		"DTSTART:20271125 RRULE:FREQ=YEARLY;BYMONTH=11;BYDAY=4TH":                                                                "11-THU#4",
		"DTSTART:20270531 RRULE:FREQ=YEARLY;BYDAY=MO;BYMONTH=5;BYSETPOS=-1":                                                      "05-MONL",
		"DTSTART:20270501 RRULE:FREQ=MONTHLY;INTERVAL=12;BYMONTHDAY=1":                                                           "05-01",
		"DTSTART:20270501 RRULE:FREQ=YEARLY;COUNT=3 EXDATE:20280501 RDATE:20280502":                                              "2027-05-01\n2028-05-02\n2029-05-01",
		"DTSTART:20270501 RRULE:FREQ=YEARLY;INTERVAL=2;UNTIL=20290501T000000Z":                                                   "2027-05-01\n2029-05-01",
		"DTSTART:20270501 RRULE:FREQ=YEARLY;INTERVAL=20":                                                                         "2027-05-01\n2047-05-01\nf:3: \"\" is listed until 2057-04-23: a calendar cannot express its rule",
		"UID:a DTSTART:20270501 RRULE:FREQ=YEARLY;COUNT=2 END:VEVENT BEGIN:VEVENT UID:a RECURRENCE-ID:20280501 DTSTART:20280502": "2027-05-01\n2028-05-02",
	} {
		if got := outcome("", calendar(lines)); got != want {
			t.Errorf("%s: got %q, want %q", lines, got, want)
		}
	}
}

func TestWhatIsNotReadIsNamedWithItsLine(t *testing.T) {
	for text, want := range map[string]string{
		calendar("SUMMARY:Lunch DTSTART:20270506T120000 DTEND:20270506T130000"): `f:3: "Lunch" is left out: it does not last from midnight to midnight`,
		calendar("DTSTART:20270506 RRULE:FREQ=WEEKLY"):                          `f:3: "" is left out: RRULE "FREQ=WEEKLY": expected a yearly rule`,
		calendar("DTSTART:20270506 RRULE:FREQ=YEARLY;BYMONTH=5,6"):              `expected a yearly rule`,
		calendar("DTSTART:20270506 RRULE:FREQ=YEARLY;BYDAY=1MO"):                `expected a yearly rule`,
		calendar("DTSTART:20270230"):                                            `DTSTART "20270230": expected a date`,
		calendar("DTSTART:19000101"):                                            `1900-01-01 is outside the years`,
		calendar("DTSTART:20270506 DTEND:20270501"):                             `it ends before it begins`,
		calendar("DTSTART:20270506 STATUS:CANCELLED"):                           `no holidays found`,
		"BEGIN:VCALENDAR\nBEGIN:VEVENT\nDTSTART:20270506":                       `f:3: the file is cut off: expected END:VEVENT`,
		"BEGIN:VCALENDAR\nEND:VEVENT":                                           `f:2: END:VEVENT does not match`,
		"date,name":                                                             `f:1: expected iCalendar`,
		"[{\"date\": \"2027-01-01\"},\n{\"date\": \"1.5.2027\"}]":               `f:2: date "1.5.2027": expected a date`,
		`[{"date": "2027-01-01"}`:                                               `f:1: expected`,
		`[{"date": "2027-01-01"}] [{"date": "2028-01-01"}]`:                     `expected one complete JSON list`,
	} {
		if got := outcome("", text); !strings.Contains(got, want) {
			t.Errorf("%q:\ngot  %s\nwant %s", text, got, want)
		}
	}
}

func TestAFoldMaySplitACharacter(t *testing.T) {
	text := strings.Replace(calendar("DTSTART:20270101 SUMMARY:元日"), "\x85\x83", "\r\n \x85\x83", 1)
	if got := outcome("", text); got != "2027-01-01 元日" {
		t.Errorf("got %q", got)
	}
}

func sample(t testing.TB, name string) string {
	data, err := os.ReadFile("testdata/" + name)
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

func TestExports(t *testing.T) {
	nager := sample(t, "nager.json")
	for _, test := range [][2]string{
		{outcome("", sample(t, "google.ics")), `2027-01-06 Epiphany (regional holiday)
2027-05-06 Ascension Day
f:13: "Mother's Day" is left out: it is an observance, not a day off
f:21: "Epiphany (regional holiday)" is kept, but may not apply to you: Public holiday in Bavaria, Saxony-Anhalt`},
		{outcome("", sample(t, "outlook.ics")), "10-03 Tag der Deutschen Einheit\n2027-12-24..2027-12-31 Betriebsferien, Büro geschlossen"},
		{outcome("", nager), `2027-01-01 New Year's Day
f:3: "Epiphany" is left out: it needs --region with one of DE-BW, DE-BY
f:4: "Christmas Eve" is left out: its type is Observance, not Public or Bank`},
		{strings.Split(outcome("by", nager, strings.ReplaceAll(nager, "2027", "2028"), nager), "\nf:")[0],
			"2027-01-01 New Year's Day\n2027-01-06 Epiphany\n2028-01-01 New Year's Day\n2028-01-06 Epiphany"},
	} {
		if test[0] != test[1] {
			t.Errorf("got\n%s\nwant\n%s", test[0], test[1])
		}
	}
	if got := outcome("DE-BAY", nager); !strings.Contains(got, `no holiday names the region DE-BAY: leave it out, or use one of ["DE-BW" "DE-BY"]`) {
		t.Errorf("with a mistyped region: %s", got)
	}
}

func FuzzRead(f *testing.F) {
	for _, name := range []string{"google.ics", "outlook.ics", "nager.json"} {
		f.Add([]byte(sample(f, name)))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		if _, _, err := Read([]File{{"f", data}}, ""); err != nil && orrery.CodeOf(err) != orrery.Invalid {
			t.Error(err)
		}
	})
}
