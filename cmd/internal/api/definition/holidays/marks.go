package holidays

import (
	"regexp"
	"strings"
)

// iCalendar cannot say whether a day is off, or where. Each publisher has its own way.

var (
	// observance matches how Google describes days such as Mother's Day, in any language: with a hint how to hide them.
	// Thunderbird's descriptions begin with the kind of day.
	observance = regexp.MustCompile(`^Observance($|\n| - )|^.*\n.*Google.* > `)

	// denial matches a description that says that people work. exception follows if they do so only in some places.
	denial    = regexp.MustCompile(`(?i)not an? (official )?(public|bank|statutory) holiday|kein gesetzlicher Feiertag|nicht generell arbeitsfrei|pas un jour férié`)
	exception = regexp.MustCompile(`(?i)^ (in|for|outside|en|dans) `)

	regional = regexp.MustCompile(
		`^Public holiday in .*|^(Common local|Local|State|Regional) holiday|Regional Holiday`,
	)
	holidayCategory = regexp.MustCompile(`(?i)holiday|feiertag|férié|festiv|feriado`)
)

// usage is how the events of a file differ.
type usage struct {
	marksDaysOff bool   // as Apple's calendar for China does, which also lists festivals and solar terms
	hasCategory  bool   // for holidays
	place        string // the most frequent location, which is taken for the whole country
}

func usageOf(events []event) (u usage) {
	places := map[string]int{}
	for _, e := range events {
		u.marksDaysOff = u.marksDaysOff || e.isMarkedOff()
		u.hasCategory = u.hasCategory || holidayCategory.MatchString(e.values["CATEGORIES"])
		place := e.values["LOCATION"]
		places[place]++
		if places[place] > places[u.place] {
			u.place = place
		}
	}
	return u
}

func (e event) isMarkedOff() bool { return e.values["X-APPLE-SPECIAL-DAY"] == "WORK-HOLIDAY" }

// objection returns what an event says against being a day off, or "".
func (e event) objection(u usage) string {
	categories, description := e.values["CATEGORIES"], e.values["DESCRIPTION"]
	switch denied := denial.FindStringIndex(description); {
	case observance.MatchString(description), strings.EqualFold(strings.TrimSuffix(categories, "s"), "Observance"):
		return "it is an observance, not a day off"
	case e.values["X-APPLE-SPECIAL-DAY"] == "ALTERNATE-WORKDAY", worked.MatchString(categories):
		return "it is marked as a working day"
	case u.marksDaysOff && !e.isMarkedOff():
		return "the file marks its days off, and this is not one"
	case denied != nil && !exception.MatchString(description[denied[1]:]):
		return `its description says "` + description[denied[0]:denied[1]] + `"`
	}
	return ""
}

// doubt returns what suggests that an event is not a day off for everybody, or "".
func (e event) doubt(u usage, o Options) string {
	place, categories := e.values["LOCATION"], e.values["CATEGORIES"]
	switch said := regional.FindString(e.values["DESCRIPTION"] + "\n" + e.values["SUMMARY"]); {
	case place != "" && (place != u.place || said != ""):
		return "its location is " + place
	case said != "":
		return said
	case denial.MatchString(e.values["DESCRIPTION"]):
		return e.values["DESCRIPTION"]
	case u.hasCategory && categories != "" && !holidayCategory.MatchString(categories):
		return "its category is " + categories + "; " + o.option("except") + " takes that too"
	}
	return ""
}
