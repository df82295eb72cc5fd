package holidays

import (
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/text/encoding/japanese"

	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/schedule"
)

// outcome shows the dates and the notes, or the error.
func outcome(region string, texts ...string) string {
	return outcomeWith(Options{Region: region}, texts...)
}

var today = schedule.NewDate(2027, time.January, 1)

func outcomeWith(o Options, texts ...string) string {
	o.Today = today
	var files []File
	for _, text := range texts {
		files = append(files, File{"f", []byte(text)})
	}
	c, notes, err := Read(files, o)
	if err != nil {
		return strings.Join(append(notes, err.Error()), "\n")
	}
	return strings.Join(append(c.Dates, notes...), "\n")
}

// calendar wraps the lines of an event, separated by spaces.
func calendar(lines string) string {
	return "BEGIN:VCALENDAR\r\nX-WR-TIMEZONE:Europe/Berlin\r\nBEGIN:VEVENT\r\n" +
		strings.ReplaceAll(lines, " ", "\r\n") + "\r\nEND:VEVENT\r\nEND:VCALENDAR\r\n"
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
		"DTSTART:20270102 RRULE:FREQ=WEEKLY;BYDAY=SA,SU":                                                                         "SAT,SUN",
		"DTSTART:20260506 RRULE:FREQ=WEEKLY":                                                                                     "WED",
		"DTSTART:20270129 RRULE:FREQ=MONTHLY;BYDAY=-1FR":                                                                         "FRIL",
		"DTSTART:20270506 RRULE:FREQ=DAILY;COUNT=2":                                                                              "2027-05-06\n2027-05-07",
		"DTSTART:20270506 RRULE:FREQ=WEEKLY;INTERVAL=2;COUNT=2":                                                                  "2027-05-06\n2027-05-20",
		"DTSTART:20270131 RRULE:FREQ=MONTHLY;BYMONTHDAY=-1;UNTIL=20270301":                                                       "2027-01-31\n2027-02-28",
		"DTSTART:20270506 RRULE:FREQ=YEARLY;BYMONTH=5,6;COUNT=2":                                                                 "2027-05-06\n2027-06-06",
		"DTSTART:20970501 RRULE:FREQ=YEARLY":                                                                                     "2097-05-01\n2098-05-01\n2099-05-01\nf:3: \"\" is listed until 2099-12-31: a calendar cannot express its rule",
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

// An entry must have the days that the library lists for its rule.
func TestAnEntryHasTheDaysOfItsRule(t *testing.T) {
	first, entries := schedule.NewDate(2027, time.May, 6), 0
	for _, freq := range []string{"DAILY", "WEEKLY", "MONTHLY", "MONTHLY;INTERVAL=12", "YEARLY"} {
		for _, month := range []string{"", "BYMONTH=5", "BYMONTH=7"} {
			for _, days := range []string{
				"", "BYMONTHDAY=6", "BYMONTHDAY=-1", "BYDAY=TH", "BYDAY=1TH", "BYDAY=-2TH", "BYDAY=TH,SA",
				"BYDAY=1TH,-1SA", "BYDAY=TH;BYSETPOS=1", "BYDAY=TH,FR;BYSETPOS=1", "BYDAY=TH;BYMONTHDAY=6",
			} {
				text := "FREQ=" + freq + ";" + month + ";" + days
				r, err := parseRule(text, first, time.UTC)
				if err != nil {
					t.Fatal(err)
				}
				if !valid(r.entry()) {
					continue
				}
				entries++
				set := schedule.NewCalendars(schedule.Calendar{Dates: []string{r.entry()}})
				starts, _ := r.starts(first, first+800)
				for date := first + 1; date <= first+800; date++ {
					if _, has := set.On("", date); has != slices.Contains(starts, date) {
						t.Errorf("%s and %s differ on %s", text, r.entry(), date)
						break
					}
				}
			}
		}
	}
	if entries < 50 {
		t.Errorf("only %d rules have an entry", entries)
	}
}

func TestTheWorkOnRulesIsBounded(t *testing.T) {
	const never = "FREQ=DAILY;BYMONTH=2;BYMONTHDAY=30"
	r, _ := parseRule(never, today, time.UTC)
	if starts, searched := r.starts(today, today+1000); len(starts) != 1 || searched > 400*366 {
		t.Errorf("%d days in %d searched", len(starts), searched)
	}
	for _, rule := range []string{never, "FREQ=WEEKLY;BYDAY=MO;BYSETPOS=2", "FREQ=DAILY;COUNT=99999"} {
		event := "DTSTART:20270101 RRULE:" + rule
		got := outcome("", calendar(strings.Repeat(event+" END:VEVENT BEGIN:VEVENT ", 20_000)+event))
		if !strings.HasSuffix(got, "leave some out with --except") || strings.Count(got, "\n") > 100 {
			t.Errorf("%s: %.200s", rule, got)
		}
	}
	for _, rule := range []string{
		"MONTHLY;BYDAY=50MO",
		"YEARLY;BYDAY=-60MO",
		"YEARLY;BYMONTH=12;BYDAY=9MO",
		"DAILY;BYMONTH=1" + strings.Repeat(",1", 200),
	} {
		got := outcome("", calendar("DTSTART:20270101 RRULE:FREQ="+rule))
		if !strings.Contains(got, "is left out: RRULE") {
			t.Errorf("%s: %s", rule, got)
		}
	}
}

func TestTheLastYearOfARuleIsKeptInAnyZone(t *testing.T) {
	for until, want := range map[string]int{
		"20281224T230000Z": 2,
		"20281224T110000Z": 2,
		"20281225T080000Z": 2,
		"20281225T225959Z": 2,
		"20281226T045959Z": 2,
		"20281223T230000Z": 1,
		"20281224T225959Z": 1,
		"20281225T045959Z": 1,
		"20281224T235959Z": 1,
	} {
		text := strings.Replace(
			calendar("DTSTART:20271225 RRULE:FREQ=YEARLY;UNTIL="+until), "X-WR-TIMEZONE", "X-NONE", 1,
		)
		if got := outcome("", text); len(strings.Fields(got)) != want {
			t.Errorf("until %s: got %q, want %d dates", until, got, want)
		}
	}
}

func TestListsAsTheyArePublished(t *testing.T) {
	japan, _ := japanese.ShiftJIS.NewEncoder().String("国民の祝日・休日月日,国民の祝日・休日名称\r\n1955/1/1,元日\r\n2027/5/3,憲法記念日\r\n")
	const britain = `{"england-and-wales": {"division": "england-and-wales", "events": [{"title": "Easter Monday", "date": "2027-03-29", "bunting": true}]},
		"scotland": {"division": "scotland", "events": [{"title": "2nd January", "date": "2027-01-04", "notes": "Substitute day"}]}}`
	const australia = "Date,Holiday Name,Information,Jurisdiction\n20270308,Canberra Day,\"one, two\",act\n20271102,Melbourne Cup,,vic\n"
	for _, test := range [][3]string{
		{"scotland", britain, "2027-01-04 2nd January"},
		{
			"",
			britain,
			`f:1: each holiday is for a region: choose one of ["england-and-wales" "scotland"] with --region`,
		},
		{
			"",
			`{"division": "scotland", "events": [{"title": "2nd January", "date": "2027-01-04"}]}`,
			"2027-01-04 2nd January",
		},
		{"", `{"2027-05-01": "1er mai", "2027-05-08": "8 mai"}`, "2027-05-01 1er mai\n2027-05-08 8 mai"},
		{
			"",
			`{"year": 2027, "papers": ["x"], "days": [{"name": "春节", "date": "2027-02-06", "isOffDay": true},` +
				"\n" + `{"name": "春节", "date": "2027-02-14", "isOffDay": false}]}`,
			"2027-02-06 春节\nf:2: \"春节\" is left out: it is marked as a working day",
		},
		{
			"",
			`{"2027": {"2027-02-06": {"name": "春节", "isOffDay": true}}, "2028": {"2028-01-26": {"name": "春节"}}}`,
			"2027-02-06 春节\n2028-01-26 春节",
		},
		{"", `[{"date": "20270101", "isHoliday": true, "description": "元旦"}, {"date": "20270104", "isHoliday": false, "description": ""}]`, "2027-01-01 元旦"},
		{
			"by",
			`{"BY": {"Dreikönig": {"datum": "2027-01-06"}}, "BE": {"Frauentag": {"datum": "2027-03-08"}}}`,
			"2027-01-06 Dreikönig",
		},
		{"", `{"date": "2026-11-01", "closed": ["2027-01-02", "2027-01-03T00:00:00Z"]}`, "2027-01-02\n2027-01-03"},
		{"", japan, "2027-05-03 憲法記念日\nf:1: the dates outside the years 1970 to 2199 are left out: 1"},
		{"VIC", australia, "2027-11-02 Melbourne Cup"},
		{"", "date,annee,zone,nom_jour_ferie\n2027-05-01,2027,Métropole,1er mai\n", "2027-05-01 1er mai"},
		{
			"",
			"\ufeffsep=;\r\nAnlass;Von;Bis\r\nFerien, kurz;24.12.2027;31.12.2027\r\nMai;1.5.2027;\r\n;;\r\n",
			"2027-05-01 Mai\n2027-12-24..2027-12-31 Ferien, kurz",
		},
		{"", "5/3/2027\tMay\n12/25/2027\tChristmas\n", "2027-05-03 May\n2027-12-25 Christmas"},
		{"", "3/5/2027,May\n25/12/2027,Christmas\n", "2027-05-03 May\n2027-12-25 Christmas"},
		{"", "2027-05-03\n2027-12-25\n", "2027-05-03\n2027-12-25"},
		{
			"",
			"Date,Occasion\n03-05-2027,May\n25-12-2027,Christmas\n1-Jan-2028,New Year",
			"2027-05-03 May\n2027-12-25 Christmas\n2028-01-01 New Year",
		},
		{
			"",
			"#,Type,Date\n# checked, \"twice\"\n1,Public,2027-05-03\n#\n# 2027-05-04,old\nAll without warranty",
			"2027-05-03\nf:6: \"\" is left out: it has no date",
		},
		{
			"",
			"Holiday,2027,2028\nMay,2027-05-03,2028-05-01\nOnce,,2028-06-01",
			"2027-05-03 May\n2028-05-01 May\n2028-06-01 Once",
		},
		{
			"",
			"Fest,Tag,Fest,Tag\nMai,1.5.2027,Neujahr,1.1.2028\nOhne Gewähr,,,",
			"2027-05-01 Mai\n2028-01-01 Neujahr\nf:3: \"Ohne Gewähr\" is left out: it has no date",
		},
		{
			"",
			"name,date,observed\nMay,2027-05-01,2027-05-03",
			"2027-05-01 May\nf:2: \"observed\" is a column of dates that is not read: to use it, name it date",
		},
		{"peru", "date,name,country\n2027-07-28,Patria,Peru\n2027-09-18,Patria,Chile", "2027-07-28 Patria"},
	} {
		if got := outcome(test[0], test[1]); got != test[2] {
			t.Errorf("%s:\ngot  %s\nwant %s", test[1], got, test[2])
		}
	}
}

func TestWorkingDaysAreLeftOut(t *testing.T) {
	for title, off := range map[string]bool{
		"Mother's Day (Not a Public Holiday)": false,
		"Christmas Eve (half-day)":            false,
		"Special Working Day":                 false,
		"元旦（班）":                               false,
		"春節補班":                                false,
		"Сокращённый день":                    false,
		"Рабочий день":                        false,
		"Christmas Day (observed)":            true,
		"Special Non-working Day":             true,
		"Нерабочий день":                      true,
		"元旦（休）":                               true,
	} {
		got := outcome("", "2027-01-01;"+title)
		if strings.HasPrefix(got, "2027") != off || !strings.Contains(got, title) {
			t.Errorf("%s: got %q", title, got)
		}
	}
	for _, mark := range []string{"X-APPLE-SPECIAL-DAY:ALTERNATE-WORKDAY", "CATEGORIES:Observances"} {
		got := outcome("", calendar("SUMMARY:x DTSTART:20270506 "+mark))
		if !strings.HasPrefix(got, `f:3: "x" is left out`) {
			t.Errorf("%s: got %q", mark, got)
		}
	}
}

func TestPublishersMarkTheirEvents(t *testing.T) {
	const kept, doubted, left = "", "is kept, but", "is left out"
	for _, test := range [][3]string{ // an event, the others, and its fate
		{"DESCRIPTION:This is not a public holiday. Shops are open.", "", left},
		{"DESCRIPTION:Der Tag ist kein gesetzlicher Feiertag im Sinne des Gesetzes.", "", left},
		{"DESCRIPTION:Observance -  People send cards.", "", left},
		{"DESCRIPTION:It is not a public holiday in Wales.", "", doubted},
		{"DESCRIPTION:Common local holiday -  In three states.", "", doubted},
		{"DESCRIPTION:The observance of this public holiday began in 1890.", "", kept},
		{"CLASS:PUBLIC", "X-APPLE-SPECIAL-DAY:WORK-HOLIDAY", left},
		{"X-APPLE-SPECIAL-DAY:WORK-HOLIDAY", "", kept},
		{"LOCATION:BW,BY", "LOCATION:Alle", doubted},
		{"LOCATION:Alle", "LOCATION:Alle", kept},
		{"CATEGORIES:Brauchtum", "CATEGORIES:Feiertag", doubted},
		{"CATEGORIES:Feiertag\nCATEGORIES:Kirche", "CATEGORIES:Feiertag", kept},
	} {
		other := "BEGIN:VEVENT\nDTSTART:20270101\n" + test[1] + "\nEND:VEVENT\n"
		got := outcome(
			"",
			"BEGIN:VCALENDAR\nBEGIN:VEVENT\nSUMMARY:x\nDTSTART:20270506\n"+
				test[0]+"\nEND:VEVENT\n"+other+other+"END:VCALENDAR",
		)
		if strings.Contains(got, "2027-05-06 x") == (test[2] == left) ||
			strings.Contains(got, `"x" `+test[2]) == (test[2] == kept) {
			t.Errorf("%q: got %q", test, got)
		}
	}
	event := "SUMMARY:x DTSTART:20270506 CATEGORIES:Brauchtum END:VEVENT BEGIN:VEVENT "
	got := outcomeWith(Options{Except: []string{"brauchtum"}}, calendar(event+event+event+"DTSTART:20270101"))
	if want := "2027-01-01\nf:3: \"x\" is left out: --except names it (and 2 more of this title)"; got != want {
		t.Errorf("got %q", got)
	}
}

func TestTitlesSelect(t *testing.T) {
	got := outcomeWith(
		Options{Only: []string{"christmas"}, Except: []string{"PARTY"}},
		"2027-12-24,Christmas Eve (half-day)\n2027-12-17,Christmas party\n2027-05-01,May Day",
	)
	if want := "2027-12-24 Christmas Eve (half-day)\nf:2: \"Christmas party\" is left out: --except names it\nf:3: \"May Day\" is left out: --only does not name it"; got != want {
		t.Errorf("got %q", got)
	}
}

func TestSummary(t *testing.T) {
	got := Summary(schedule.Calendar{Name: "shop", Dates: []string{"12-25", "2027-12-24..2028-01-02"}}, today)
	if want := "days in calendar shop: 8 in 2027, 3 in 2028, 1 in 2029"; got != want {
		t.Errorf("got %q", got)
	}
}

func TestWhatIsNotReadIsNamedWithItsLine(t *testing.T) {
	for text, want := range map[string]string{
		calendar(
			"SUMMARY:Lunch DTSTART:20270506T120000 DTEND:20270506T130000",
		): `f:3: "Lunch" is left out: it does not last from midnight to midnight`,
		calendar(
			"DTSTART:20270506 RRULE:FREQ=HOURLY",
		): `f:3: "" is left out: RRULE "FREQ=HOURLY": expected a daily, weekly`,
		calendar("DTSTART:20270506 RRULE:FREQ=YEARLY;BYMONTH=13"):  `expected a daily, weekly`,
		"2027-01-01,New Year\nsoon,Party":                          `f:2: date "soon": expected a date`,
		"1/5/2027,May Day":                                         `does not tell whether day or month comes first`,
		calendar("DTSTART:20270230"):                               `DTSTART "20270230": expected a date`,
		calendar("DTSTART:19000101"):                               `1900-01-01 is outside the years`,
		calendar("DTSTART:20270506 DTEND:20270501"):                `it ends before it begins`,
		calendar("DTSTART:20270506 STATUS:CANCELLED"):              `no holidays found`,
		"BEGIN:VCALENDAR\nBEGIN:VEVENT\nDTSTART:20270506":          `f:3: the file is cut off: expected END:VEVENT`,
		"BEGIN:VCALENDAR\nEND:VEVENT":                              `f:2: END:VEVENT does not match`,
		"date,name":                                                `f:1: expected iCalendar`,
		"[{\"date\": \"2027-01-01\"},\n{\"date\": \"31.4.2027\"}]": `f:2: date "31.4.2027": expected a date`,
		`[{"date": "2027-01-01"}`:                                  `f:1: expected`,
		`[{"date": "2027-01-01"}] [{"date": "2028-01-01"}]`:        `expected one complete JSON list`,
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
		{
			outcome("", sample(t, "outlook.ics")),
			"10-03 Tag der Deutschen Einheit\n2027-12-24..2027-12-31 Betriebsferien, Büro geschlossen",
		},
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
	got := outcome("DE-BAY", nager)
	if !strings.Contains(got, `no holiday names the region DE-BAY: leave it out, or use one of ["DE-BW" "DE-BY"]`) {
		t.Errorf("with a mistyped region: %s", got)
	}
}

func FuzzRead(f *testing.F) {
	for _, name := range []string{"google.ics", "outlook.ics", "nager.json"} {
		f.Add([]byte(sample(f, name)))
	}
	f.Add([]byte("date;name\n1.5.2027;May"))
	f.Add([]byte(calendar("DTSTART:20270506 RRULE:FREQ=MONTHLY;BYDAY=1MO;COUNT=3")))
	f.Fuzz(func(t *testing.T, data []byte) {
		_, _, err := Read([]File{{"f", data}}, Options{Today: today})
		if err != nil && check.CodeOf(err) != check.Invalid {
			t.Error(err)
		}
	})
}
