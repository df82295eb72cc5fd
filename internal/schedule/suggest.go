package schedule

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/orrery-scheduler/orrery/internal/check"
)

// dialect is a schedule syntax used elsewhere.
type dialect struct {
	hint string // how our syntax differs

	// translate returns the equivalent schedule here, or "" or an invalid one if the text is in
	// another dialect.
	translate func(p *parser, text string) string
}

// dialects are tried in this order.
var dialects = []dialect{
	{"a field cannot contain spaces", withoutBlanks},
	{"separate schedules with a semicolon or a newline", fromList},
	{"Jenkins' H is ~ here", fromJenkins},
	{"six fields are second minute hour day-of-month month day-of-week here, but minute to year in AWS", fromAWS},
	{
		"six fields start with the second",
		func(_ *parser, text string) string { return minuteFirst(strings.Fields(text)) },
	},
	{"AWS' rate() is @every here, and at() is @at", fromAWSCall},
	{"a one-time schedule needs @at and a UTC offset", fromTime},
	{"times and dates are given as cron fields, minute first", fromClock},
	{"descriptors start with @ and are lower case", fromName},
	{"an interval needs @every", fromPeriod},
}

// withSuggestion adds a suggestion to a parse error if the schedule is valid in another dialect and its
// translation can be parsed. Any other error is returned unchanged. The parser is a copy, so
// the original can stay on the stack.
func withSuggestion(p parser, err error) error {
	if r, ok := readRecurrence(p.spec.Text); ok {
		return p.recurrenceError(r)
	}
	prefix, zone, text := cutZone(strings.TrimSpace(p.text))
	if prefix != "" {
		prefix += zone + " "
	}
	if plain := cleaned(text); plain != text {
		if text = plain; p.parses(prefix+text, p.spec.Zone) {
			return p.errorf("contains quotes, backslashes or look-alike characters: write %q", prefix+text)
		}
	}
	for _, d := range dialects {
		if write := d.translate(&p, text); write != "" && p.parses(prefix+write, p.spec.Zone) {
			return p.errorf("%s: write %q", d.hint, prefix+write)
		}
	}
	fields := strings.Fields(text)
	for n := min(len(fields)-1, maxFields); n > 0; n-- {
		schedule, rest := strings.Join(fields[:n], " "), strings.Join(fields[n:], " ")
		if zone := zoneCalled(rest); zone != "" && prefix == "" {
			for _, write := range []string{schedule, fromClock(&p, schedule)} {
				if p.parses(write, zone) {
					return p.errorf("the time zone is a separate field: write %q, and timezone: %s", write, zone)
				}
			}
		}
		if isCommand(rest) && p.parses(prefix+schedule, p.spec.Zone) {
			return p.errorf("%s is not part of the schedule: write %q, and put any command in executor_config",
				check.Quote(rest), prefix+schedule)
		}
	}
	return err
}

// isCommand reports whether the text after a schedule looks like a comment, or a command with
// or without a user.
func isCommand(text string) bool {
	word, _, _ := cutBlank(text)
	return !slices.Contains([]string{"from", "at", "on"}, word) &&
		!strings.ContainsAny(text[:1], "0123456789*?~") &&
		strings.ContainsAny(text, " /.#")
}

// parses reports whether a text is a valid schedule in a zone.
func (p *parser) parses(text, zone string) bool {
	other := parser{spec: p.spec}
	other.spec.Text = text
	other.spec.Zone = zone
	other.spec.Stored = false
	_, err := other.schedule()
	return err == nil && text != ""
}

// cleaned removes quotes, and restores plain characters that word processors and web pages
// replace.
func cleaned(text string) string {
	text = strings.TrimPrefix(text, "OnCalendar=")
	text = strings.Map(func(r rune) rune {
		switch {
		case unicode.Is(unicode.Pd, r), r == '−':
			return '-'
		case strings.ContainsRune("∗＊⁎", r):
			return '*'
		case unicode.Is(unicode.Cf, r), r == '\\':
			return -1
		}
		return r
	}, text)
	return strings.TrimFunc(text, func(r rune) bool {
		return unicode.IsSpace(r) || strings.ContainsRune("\"'`“”„‘’", r)
	})
}

func withoutBlanks(_ *parser, text string) string {
	return strings.NewReplacer(", ", ",", " ,", ",", " - ", "-", " / ", "/").Replace(text)
}

func fromList(_ *parser, text string) string {
	return strings.NewReplacer(", ", "; ", " || ", "; ", " | ", "; ", " and ", "; ", " or ", "; ").Replace(text)
}

// fromJenkins translates H, H/15, H(0-29) and H(0-29)/10.
func fromJenkins(_ *parser, text string) string {
	fields := strings.Fields(text)
	for i, field := range fields {
		items := strings.Split(field, ",")
		for j, item := range items {
			rest, ok := strings.CutPrefix(item, "H")
			among, step, ranged := strings.Cut(strings.TrimPrefix(rest, "("), ")")
			switch {
			case !ok:
			case ranged:
				items[j] = strings.Replace(among, "-", "~", 1) + step
			default:
				items[j] = "~" + rest
			}
		}
		fields[i] = strings.Join(items, ",")
	}
	return strings.Join(fields, " ")
}

// fromAWS translates cron(…), and its fields without the word.
func fromAWS(_ *parser, text string) string {
	inner, called := strings.CutPrefix(text, "cron(")
	f := strings.Fields(strings.TrimSuffix(inner, ")"))
	if len(f) != 6 || (!called && f[2] != "?" && f[4] != "?") {
		return ""
	}
	f[2], f[4] = strings.Replace(f[2], "?", "*", 1), strings.Replace(weekdaysFromOne(f[4]), "?", "*", 1)
	if f[5] != "*" {
		return "0 " + strings.Join(f, " ")
	}
	return strings.Join(f[:5], " ")
}

func fromAWSCall(p *parser, text string) string {
	word, inner, _ := strings.Cut(strings.TrimSuffix(text, ")"), "(")
	switch word {
	case "rate":
		return "@every " + inner
	case "at":
		return fromTime(p, inner)
	}
	return ""
}

// weekdaysFromOne names the days in a field that counts from 1 for Sunday, as in Quartz and
// AWS.
func weekdaysFromOne(field string) string {
	var words strings.Builder
	before := ','
	for _, r := range field {
		if '1' <= r && r <= '7' && before != '/' && before != '#' {
			words.WriteString(weekdayField.words[r-'1'][:3])
		} else {
			words.WriteRune(r)
		}
		before = r
	}
	return words.String()
}

// clockSpellings unifies systemd's ranges, and 9 am with 9am.
var clockSpellings = strings.NewReplacer("..", "-", " a.m.", "am", " p.m.", "pm", " am", "am", " pm", "pm")

// fromClock translates 09:00, every monday at 9am and 5pm, and systemd's Mon..Fri *-*-*
// 09:00:00.
func fromClock(_ *parser, text string) string {
	day := "*"
	month := "*"
	weekday := "*"
	year := "*"
	var clocks []string
	known := false
	for part := range strings.FieldsSeq(clockSpellings.Replace(strings.ToLower(text))) {
		part = strings.Trim(part, ",")
		date := strings.SplitN(part, "-", 3)
		named := strings.TrimSuffix(part, "s")
		switch {
		case slices.Contains([]string{"every", "each", "at", "on", "and", "day", "daily", "@daily"}, part):
			continue
		case strings.Contains(to24Hour(part), ":"):
			for item := range strings.SplitSeq(part, ",") {
				clocks = append(clocks, clockFields(to24Hour(item)))
			}
		case len(date) == 3:
			year = date[0]
			month = date[1]
			day = date[2]
		case strings.ContainsAny(part, "0123456789*?"):
			return ""
		default:
			switch {
			case named == "weekday":
				part = "MON-FRI"
			case named == "weekend":
				part = "SAT,SUN"
			case weekdayField.word(named) >= 0:
				part = named[:3]
			}
			weekday = strings.TrimPrefix(weekday+","+strings.ToUpper(part), "*,")
		}
		known = true
	}
	if day != "*" && weekday != "*" { // both must match there, and either is enough here
		first, last, _ := strings.Cut(day, "-")
		week := slices.Index([]string{"1-7", "8-14", "15-21", "22-28"}, withoutZeros(first)+"-"+withoutZeros(last))
		if week < 0 || weekdayField.word(weekday) < 0 {
			return ""
		}
		day, weekday = "*", weekday+"#"+strconv.Itoa(week+1)
	}
	if !known || slices.Contains(clocks, "") {
		return ""
	}
	if clocks == nil {
		clocks = []string{"0 0 0"}
	}
	for i, clock := range clocks {
		if year == "*" {
			clocks[i] = strings.Join([]string{
				strings.TrimPrefix(clock, "0 "), withoutZeros(day), withoutZeros(month), weekday,
			}, " ")
		} else {
			clocks[i] = strings.Join([]string{clock, withoutZeros(day), withoutZeros(month), weekday, year}, " ")
		}
	}
	return strings.Join(clocks, "; ")
}

// clockFields converts 09:00, 09:00:30 or 9:00/15 to second, minute and hour fields; "" for
// anything else.
func clockFields(text string) string {
	parts := strings.Split(text, ":")
	if len(parts) == 2 {
		parts = append(parts, "0")
	}
	if len(parts) != 3 || strings.Trim(text, "0123456789:*/") != "" {
		return ""
	}
	return withoutZeros(parts[2]) + " " + withoutZeros(parts[1]) + " " + withoutZeros(parts[0])
}

// withoutZeros strips leading zeros from a number, and returns other text unchanged.
func withoutZeros(text string) string {
	if n, err := strconv.Atoi(text); err == nil {
		return strconv.Itoa(n)
	}
	return text
}

// to24Hour converts 9am, 5:30pm and noon to 9:00, 17:30 and 12:00, and returns other text
// unchanged.
func to24Hour(text string) string {
	switch text {
	case "noon":
		return "12:00"
	case "midnight":
		return "00:00"
	}
	for _, layout := range []string{"3pm", "3:04pm"} {
		if at, err := time.Parse(layout, text); err == nil {
			return at.Format("15:04")
		}
	}
	return text
}

// otherNames are common names of schedules and periods elsewhere.
var otherNames = map[string]string{
	"minute": "@minutely", "hour": "@hourly", "day": "@daily",
	"week": "@weekly", "month": "@monthly", "year": "@yearly",
	"noon": "0 12 * * *", "fortnightly": "@every 2w", "biweekly": "@every 2w", "quarterly": "0 0 1 */3 *",
	"manual": "@manually", "never": "@manually", "none": "@manually",
}

// fromName translates @Daily, daily, @day, every day and the like.
func fromName(_ *parser, text string) string {
	name := strings.ToLower(afterEvery(text))
	return cmp.Or(otherNames[name], "@"+name)
}

// fromPeriod translates every 5 minutes, @5minutes, 5m, and the ISO 8601 form
// R/2027-01-31T08:00:00Z/PT1H.
func fromPeriod(_ *parser, text string) string {
	if parts := strings.Split(text, "/"); len(parts) == 3 && parts[0] == "R" {
		return "@every " + parts[2] + " from " + parts[1]
	}
	return "@every " + afterEvery(text)
}

// afterEvery strips a leading @ and every.
func afterEvery(text string) string {
	text = strings.TrimPrefix(text, "@")
	if len(text) > 5 && strings.EqualFold(text[:5], "every") {
		text = text[5:]
	}
	return strings.TrimLeft(text, " _")
}

// fromTime translates a time in the zone.
func fromTime(p *parser, text string) string {
	if at, err := p.from(strings.TrimSpace(strings.TrimPrefix(text, "@at"))); err == nil {
		return "@at " + at.Format(time.RFC3339)
	}
	return ""
}

// zoneCalled returns the zone with that informal name, or "".
func zoneCalled(name string) string {
	if _, named, _ := cutZone(name); named != "" {
		name = named
	}
	if zonesInUse().file(name) != nil {
		return name
	}
	if zones := zonesByAlias(name); zones != nil {
		return zones[0]
	}
	if whole := strings.Join(strings.Fields(name), "_"); whole != name {
		return zoneCalled(whole)
	}
	return ""
}

// recurrence is a recurrence rule of iCalendar (RFC 5545) with its DTSTART.
type recurrence struct {
	parts map[string]string // FREQ, BYDAY and so on, in upper case
	start time.Time         // the local time of DTSTART; zero: none
	zone  string            // of DTSTART; "": the job's
}

// readRecurrence parses a rule such as FREQ=WEEKLY;BYDAY=MO,WE;BYHOUR=9, with or without RRULE:
// and a DTSTART line. ok is false if the text has no FREQ. A line that cannot be read becomes a
// part that no schedule expresses.
func readRecurrence(text string) (r recurrence, ok bool) {
	r.parts = map[string]string{}
	for line := range strings.FieldsSeq(text) {
		if head, value, _ := strings.Cut(line, ":"); strings.HasPrefix(strings.ToUpper(head), "DTSTART") {
			if !r.readStart(head, strings.ToUpper(value)) {
				r.parts["DTSTART"] = value
			}
			continue
		}
		for part := range strings.SplitSeq(strings.TrimPrefix(strings.ToUpper(line), "RRULE:"), ";") {
			if key, value, _ := strings.Cut(part, "="); key != "" {
				r.parts[key] = value
			}
		}
	}
	return r, r.parts["FREQ"] != ""
}

func (r *recurrence) readStart(head, value string) bool {
	_, zone, _ := strings.Cut(head, ";TZID=")
	r.zone, _, _ = strings.Cut(zone, ";")
	value, utc := strings.CutSuffix(value, "Z")
	if utc {
		r.zone = "UTC"
	}
	for _, layout := range []string{"20060102T150405", "20060102"} {
		if start, err := time.Parse(layout, value); err == nil {
			r.start = start
			return true
		}
	}
	return false
}

// recurrenceError returns the error for a rule of iCalendar: its translation, or why there is
// none.
func (p *parser) recurrenceError(r recurrence) error {
	const prefix = "iCalendar rules are not supported"
	p.text = strings.TrimSpace(p.spec.Text) // its semicolons do not separate schedules
	write, obstacle := r.translate()
	zone := cmp.Or(r.zone, p.spec.Zone)
	switch {
	case obstacle != "":
		return p.errorf("%s, and %s", prefix, obstacle)
	case !p.parses(write, zone):
		return p.errorf("%s, and this one has no equivalent: expected fields such as 30 9 * * MON,WED", prefix)
	case zone != p.spec.Zone:
		return p.errorf("%s: write %q, and timezone: %s", prefix, write, zone)
	}
	return p.errorf("%s: write %q", prefix, write)
}

// recurrencePeriods are the units of @every for the frequencies that have a fixed length.
var recurrencePeriods = map[string]string{"SECONDLY": "s", "MINUTELY": "m", "HOURLY": "h", "DAILY": "d", "WEEKLY": "w"}

// translate returns the equivalent schedule, which may be invalid, or what prevents one.
func (r recurrence) translate() (schedule, obstacle string) {
	filters := 0
	for _, key := range slices.Sorted(maps.Keys(r.parts)) {
		switch key {
		case "FREQ", "INTERVAL", "WKST":
		case "BYSECOND", "BYMINUTE", "BYHOUR", "BYMONTHDAY", "BYMONTH", "BYDAY":
			filters++
		case "UNTIL", "COUNT":
			return "", key + " has no equivalent; remove it and set expires_at"
		default:
			return "", check.Quote(key) + " has no equivalent: expected fields such as 30 9 * * MON#1"
		}
	}
	interval, unit := cmp.Or(r.parts["INTERVAL"], "1"), recurrencePeriods[r.parts["FREQ"]]
	switch {
	case interval == "1":
		return r.fields(), ""
	case filters > 0 || unit == "":
		return "", "this INTERVAL has no equivalent: expected an interval such as @every 2w from 2027-01-31T17:00, or fields such as 0 9 1 */3 *"
	case r.start.IsZero():
		return "@every " + interval + unit, ""
	}
	return "@every " + interval + unit + " from " + r.start.Format("2006-01-02T15:04:05"), ""
}

// fields translates a rule without an interval. Unspecified units below its frequency come from
// DTSTART, or from midnight without one. It returns "" if fields cannot express the rule.
func (r recurrence) fields() string {
	freq := r.parts["FREQ"]
	rank := slices.Index([]string{"SECONDLY", "MINUTELY", "HOURLY", "DAILY", "WEEKLY", "MONTHLY", "YEARLY"}, freq)
	var clock [3]string
	for i, key := range []string{"BYSECOND", "BYMINUTE", "BYHOUR"} {
		open := "*"
		if i < rank {
			open = withoutZeros(r.start.Format([]string{"5", "4", "15"}[i]))
		}
		clock[i] = cmp.Or(r.parts[key], open)
	}
	day := cmp.Or(r.parts["BYMONTHDAY"], "*")
	month := cmp.Or(r.parts["BYMONTH"], "*")
	weekday := weekdaysFromICalendar(r.parts["BYDAY"])
	if day == "-1" {
		day = "L"
	}
	switch {
	case rank < 0, day != "*" && weekday != "*": // both must match there, and either is enough here
		return ""
	case freq == "YEARLY" && month == "*" && strings.ContainsAny(r.parts["BYDAY"], "0123456789"):
		// Counted within the year.
		return ""
	case day != "*" || weekday != "*" || (freq != "WEEKLY" && freq != "MONTHLY" && freq != "YEARLY"):
	case r.start.IsZero():
		return ""
	case freq == "WEEKLY":
		weekday = weekdayField.words[r.start.Weekday()][:3]
	case freq == "YEARLY" && month == "*":
		day, month = r.start.Format("2"), r.start.Format("1")
	default:
		day = r.start.Format("2")
	}
	return strings.TrimPrefix(strings.Join([]string{clock[0], clock[1], clock[2], day, month, weekday}, " "), "0 ")
}

// weekdaysFromICalendar converts MO,WE to MON,WED, 1MO to MON#1 and -1FR to FRIL.
func weekdaysFromICalendar(text string) string {
	if text == "" {
		return "*"
	}
	var days []string
	for item := range strings.SplitSeq(text, ",") {
		nth, two := item[:max(0, len(item)-2)], item[max(0, len(item)-2):]
		i := slices.IndexFunc(weekdayField.words, func(word string) bool { return word[:2] == two })
		if i < 0 {
			return "none" // invalid, unlike an empty field
		}
		day := weekdayField.words[i][:3]
		switch nth = strings.TrimPrefix(nth, "+"); nth {
		case "":
		case "-1":
			day += "L"
		default:
			day += "#" + nth
		}
		days = append(days, day)
	}
	return strings.Join(days, ",")
}

// MistakeAt returns the byte offset of the error in a schedule that Parse rejects: the
// start of an invalid value or descriptor. known is false if the schedule is valid, or if the
// error has no position, such as a missing field.
func MistakeAt(spec Spec) (at int, known bool) {
	if len(spec.Text) > maxScheduleText {
		return 0, false
	}
	p := &parser{spec: spec}
	if _, err := p.schedule(); err == nil || p.semantic || p.zone == nil {
		return 0, false
	}
	wrong := strings.TrimSpace(p.text)
	for _, text := range scheduleTexts(spec.Text) { // p.text is one of these, minus the list's zone prefix
		text = strings.TrimSpace(text)
		at += strings.Index(spec.Text[at:], text)
		if strings.HasSuffix(text, wrong) {
			_, _, rest := cutZone(text)
			within, known := p.errorOffset(rest)
			return at + len(text) - len(rest) + within, known
		}
		at += len(text)
	}
	return 0, false
}

// errorOffset is MistakeAt for one schedule without its zone.
func (p *parser) errorOffset(text string) (at int, known bool) {
	fields := strings.Fields(text)
	if strings.HasPrefix(text, "@") {
		return 0, true
	}
	if len(fields) < 5 || len(fields) > maxFields {
		return 0, false
	}
	names := []cronField{secondField, minuteField, hourField, dayField, monthField, weekdayField, yearField}
	if len(fields) == 5 {
		names = names[1:]
	}
	for i, field := range fields {
		at += strings.IndexFunc(text[at:], func(r rune) bool { return !unicode.IsSpace(r) })
		for value := range strings.SplitSeq(field, ",") {
			var err error
			if names[i].name == yearField.name {
				err = p.years(value)
			} else {
				_, _, err = p.set(names[i], value)
			}
			if err != nil {
				return at, true
			}
			at += len(value) + 1
		}
		at-- // no comma follows the last
	}
	return 0, false
}
