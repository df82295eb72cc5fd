package holidays

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/orrery-scheduler/orrery/internal/schedule"
)

// row is an entry of a list in JSON or CSV.
type row struct {
	line   int
	fields map[string][]string // by fieldName
}

// The names that lists have for each field, the best first.
var (
	dateFields  = []string{"date", "datum", "startdate", "start", "from", "von", "西元日期"}
	endFields   = []string{"enddate", "end", "until", "to", "bis"}
	titleFields = []string{
		"name", "title", "localname", "holidayname", "nomjourferie", "subject",
		"summary", "description", "備註", "holiday",
	}
	offFields    = []string{"isoffday", "isholiday", "holiday", "是否放假"}
	typeFields   = []string{"types", "type"}
	regionFields = []string{"counties", "region", "jurisdiction", "state", "zone"}
)

// fieldName makes "Holiday Name" and holiday_name alike.
func fieldName(text string) string {
	return strings.Join(
		strings.FieldsFunc(strings.ToLower(text), func(r rune) bool { return !unicode.IsLetter(r) }), "",
	)
}

func (w row) list(names []string) []string {
	for _, name := range names {
		if values := w.fields[name]; len(values) > 0 {
			return values
		}
	}
	return nil
}

func (w row) text(names []string) string { return strings.Join(w.list(names), ", ") }

func (w row) add(name, value string) {
	if value = strings.TrimSpace(value); value != "" {
		w.fields[name] = append(w.fields[name], value)
	}
}

var (
	no        = regexp.MustCompile(`(?i)^(false|no|n|0|否)$`)
	yesOrNo   = regexp.MustCompile(`(?i)^(true|false|yes|no)$`)
	typeIsOff = regexp.MustCompile(`(?i)\b(public|bank)\b`)
	typeWorks = regexp.MustCompile(`(?i)observance|optional|school|authorities|work|half|short`)
)

func (w row) title() string {
	if title := w.text(titleFields); !yesOrNo.MatchString(title) {
		return title
	}
	return ""
}

// objection returns what a row says against being a day off, or "".
func (w row) objection() string {
	switch kind := w.text(typeFields); {
	case no.MatchString(w.text(offFields)):
		return "it is marked as a working day"
	case typeWorks.MatchString(kind) && !typeIsOff.MatchString(kind):
		return "its type is " + oneLine(kind) + ", not Public or Bank"
	}
	return ""
}

func (r *reader) addRows(rows []row) error {
	regions, err := r.regionsOf(rows)
	if err != nil {
		return err
	}
	order, old := orderOf(rows), 0
	for _, w := range rows {
		if w.list(dateFields) == nil { // such as a footnote
			r.note(w.line, w.title(), "is left out: it has no date")
			continue
		}
		first, last, err := w.days(order)
		own := w.list(regionFields)
		switch {
		case err != nil:
			return err
		case first == 0:
			old++
		case w.title() == "" && w.objection() != "": // some lists have every day of the year
		case regions && own != nil && r.Region == "":
			r.note(w.line, w.title(), "is left out: it needs %s with one of %s",
				r.option("region"), oneLine(strings.Join(own, ", ")))
		case regions && own != nil && !slices.ContainsFunc(own, r.isRegion):
		case r.keeps(w.line, w.title(), w.text(typeFields), w.objection()):
			r.add(span(first, last), w.title())
		}
	}
	if old > 0 {
		r.notes = append(r.notes,
			r.file+":1: the dates outside the years 1970 to 2199 are left out: "+strconv.Itoa(old))
	}
	return nil
}

func (r *reader) isRegion(name string) bool { return strings.EqualFold(name, r.Region) }

// regionsOf reports whether rows differ by region. It fails if the options name none that they have, and must.
func (r *reader) regionsOf(rows []row) (differ bool, err error) {
	var all []string
	national := false
	country := func(w row) string { return w.text([]string{"country"}) }
	international := slices.ContainsFunc(rows, func(w row) bool {
		return country(w) != "" && country(w) != country(rows[0])
	})
	for _, w := range rows {
		if international && w.list(regionFields) == nil {
			w.add(regionFields[0], country(w))
		}
		all, national = append(all, w.list(regionFields)...), national || w.list(regionFields) == nil
		r.country = cmp.Or(w.text([]string{"countrycode"}), r.country)
	}
	slices.Sort(all)
	all = slices.Compact(all)
	r.hasRegions = r.hasRegions || all != nil || r.country != ""
	if r.country != "" && r.Region != "" && !strings.Contains(r.Region, "-") {
		r.Region = strings.ToUpper(r.country + "-" + r.Region)
	}
	switch {
	case r.Region == "" && !national && len(all) > 1:
		return false, errorAt(1, "each holiday is for a region: choose one of %q with %s", all, r.option("region"))
	case r.Region != "" && r.hasRegions && !slices.ContainsFunc(all, r.isRegion):
		return false, errorAt(1, "no holiday names the region %s: leave it out, or use one of %q", r.Region, all)
	}
	return national || len(all) > 1, nil
}

// days returns the first and last day of a row, or zeros if a calendar cannot have them.
func (w row) days(o order) (first, last schedule.Date, err error) {
	from, to := w.text(dateFields), w.text(endFields)
	var days [2]time.Time
	for i, text := range []string{from, cmp.Or(to, from)} {
		var ok bool
		days[i], ok = o.parse(text)
		switch {
		case !ok && o == unknownOrder && slashed.MatchString(text):
			return 0, 0, errorAt(
				w.line, "date %q: the file does not tell whether day or month comes first; write dates as 2027-05-06",
				oneLine(text),
			)
		case !ok:
			return 0, 0, errorAt(w.line, "date %q: expected a date such as 2027-05-06", oneLine(text))
		}
	}
	switch {
	case days[1].Before(days[0]):
		return 0, 0, errorAt(w.line, "%q ends before it begins", oneLine(w.title()))
	case days[0].Year() < 1970 || days[1].Year() > 2199:
		return 0, 0, nil
	}
	return schedule.NewDate(days[0].Date()), schedule.NewDate(days[1].Date()), nil
}

// order is the layout of a file's dates that end with the year and have slashes or dashes.
type order string

const (
	unknownOrder order = ""
	dayFirst     order = "2/1/2006"
	monthFirst   order = "1/2/2006"
)

var slashed = regexp.MustCompile(`^\d\d?[/-]\d\d?[/-]\d{4}$`)

// orderOf returns the order in which all dates can be read, if there is only one.
func orderOf(rows []row) order {
	fitting := slices.DeleteFunc([]order{dayFirst, monthFirst}, func(o order) bool {
		return slices.ContainsFunc(rows, func(w row) bool {
			_, ok := o.parse(w.text(dateFields))
			return !ok && slashed.MatchString(w.text(dateFields))
		})
	})
	if len(fitting) != 1 {
		return unknownOrder
	}
	return fitting[0]
}

// midnight is what programs append to a date. Any other time may belong to another day in another zone.
var midnight = regexp.MustCompile(`[T ]00:00(:00(\.0+)?)?(Z|[-+]\d\d:?\d\d)?$`)

func (o order) parse(text string) (time.Time, bool) {
	if text = midnight.ReplaceAllString(text, ""); slashed.MatchString(text) {
		text = strings.ReplaceAll(text, "-", "/")
	}
	for _, layout := range []string{
		"2006-1-2", "2006/1/2", "20060102", "2.1.2006", "2 January 2006", "2 Jan 2006",
		"2-Jan-2006", "January 2, 2006", "Jan 2, 2006", string(o),
	} {
		if t, err := time.Parse(layout, text); err == nil && layout != "" {
			return t, true
		}
	}
	return time.Time{}, false
}

func looksLikeDate(text string) bool {
	_, ok := unknownOrder.parse(text)
	return ok || slashed.MatchString(text)
}
