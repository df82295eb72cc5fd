package timeflag

import (
	"cmp"
	"fmt"
	"regexp"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/schedule"
)

// ZoneHelp returns the end of the help text for a flag that takes a time. zone describes the default zone, as in "the
// job's zone".
func ZoneHelp(zone string) string {
	return "; a time is in " + zone + " unless it names one, as in '2027-03-01 08:00 Europe/Berlin'"
}

// Reader interprets the times in a command's flags, and tells the user which zone applies to a time that names none.
// Create one with [InUTC], [InJobZone] or [InScheduleZone].
type Reader struct {
	cmd *cobra.Command
	c   *client.Client // nil if the command uses no cluster

	// Zone returns the zone of a time that names none, or nil if that zone cannot be determined. It may ask the
	// cluster.
	Zone func() *time.Location

	zoneLabel string // describes Zone in notes, as in "the cluster's zone"; "" for UTC

	// IsDue marks a flag that names a due time of a job. Its value may be a time of day, such as 02:30. A time without
	// a zone then causes no warning about DST, because the job's schedule decides what a skipped or repeated time
	// means.
	IsDue bool
}

// InUTC returns a reader for which a time without a zone is in UTC. c may be nil.
func InUTC(cmd *cobra.Command, c *client.Client) Reader {
	return Reader{cmd: cmd, c: c, Zone: func() *time.Location { return time.UTC }}
}

// InJobZone returns a reader for which a time without a zone is in the zone of the named job. The reader fetches the
// job only when it needs that zone.
func InJobZone(cmd *cobra.Command, c *client.Client, name string) Reader {
	return Reader{cmd: cmd, c: c, zoneLabel: "the zone of " + printer.Plain(name), Zone: func() *time.Location {
		job, err := c.Job(cmd.Context(), name)
		if err != nil { // the command's own request will report the error
			return nil
		}
		return InScheduleZone(cmd, c, job.Schedule, job.Timezone).Zone()
	}}
}

// InScheduleZone returns a reader for which a time without a zone is in the zone that timezone or the schedule's TZ=
// prefix names. If neither names a zone, the cluster's zone applies, or UTC if c is nil.
func InScheduleZone(cmd *cobra.Command, c *client.Client, schedule, timezone string) Reader {
	r := InUTC(cmd, c)
	switch {
	case timezone != "" || strings.Contains(schedule, "TZ="):
		zone, _ := job.Job{Schedule: schedule, Timezone: timezone}.Location(job.ClusterConfig{})
		r.Zone = func() *time.Location { return zone }
		r.zoneLabel = "the given zone"
	case c != nil:
		r.Zone = func() *time.Location { return peekClusterZone(cmd.Context(), c) }
		r.zoneLabel = "the cluster's zone"
	}
	return r
}

// Normalize returns the value of a flag in a form that the API accepts. A time with a named zone, such as "2027-03-01
// 08:00 Europe/Berlin", becomes RFC 3339; an unknown zone is a usage error. Any other text, such as a duration, is
// returned unchanged. For a time without a zone, a note on stderr says which zone applies. flag is the flag's name
// without dashes.
func (r Reader) Normalize(flag, text string) (string, error) {
	var t api.Time
	err := t.UnmarshalText([]byte(text))
	if t.LacksOffset() || (r.IsDue && timeOfDay.MatchString(text)) {
		r.explainZone(flag, text, t)
	}
	wall, name := cutZone(text)
	if err == nil || name == "" {
		return text, nil
	}
	at, err := r.inNamedZone(flag, wall, name)
	return at.Format(time.RFC3339Nano), err
}

// Parse is like [Reader.Normalize] for a flag that takes only a time, and returns the parsed time. Empty text gives the
// zero time. A time without a zone stays without one, for the caller or the member to resolve.
func (r Reader) Parse(flag, text string) (t api.Time, err error) {
	text, err = r.Normalize(flag, text)
	if err != nil {
		return t, err
	}
	if err := t.UnmarshalText([]byte(text)); err != nil {
		return t, exit.Usagef("--%s %w", flag, err)
	}
	return t, nil
}

var timeOfDay = regexp.MustCompile(`^\d\d?(:\d\d){1,2}$`)

// cutZone splits a text such as "2027-03-01 08:00 Europe/Berlin" into the wall-clock time and the name of the zone.
// name is "" if text has another form.
func cutZone(text string) (wall api.Time, name string) {
	i := strings.LastIndexByte(text, ' ')
	err := wall.UnmarshalText([]byte(text[:max(i, 0)]))
	if err != nil || !wall.LacksOffset() {
		return wall, ""
	}
	return wall, text[i+1:]
}

// inNamedZone returns the instant at which clocks in the named zone show wall. name is an IANA name or UTC.
// Abbreviations such as CST are ambiguous, so one is accepted only if the cluster's zone uses it at that time. Users
// can thus paste the times that a terminal shows.
func (r Reader) inNamedZone(flag string, wall api.Time, name string) (time.Time, error) {
	hint := ""
	if !strings.Contains(name, "/") {
		for _, at := range api.InstantsOf(wall.Time, cmp.Or(peekClusterZone(r.cmd.Context(), r.c), time.UTC)) {
			shown, _ := at.Zone()
			if shown == name {
				return at, nil
			}
			if shown != "UTC" {
				hint = fmt.Sprintf("; at that time, the abbreviation for %s is %s", at.Location(), shown)
			}
		}
	}
	zone, err := schedule.LoadZone(name)
	if err != nil || (name != "UTC" && !strings.Contains(name, "/")) {
		return time.Time{}, exit.Usagef("--%s ends with %.40q: expected a time such as "+
			"'2027-03-01 08:00 Europe/Berlin', "+
			"'2027-03-01 08:00 UTC' or 2027-03-01T08:00+01:00%s", flag, name, hint)
	}
	WarnOfDST(r.cmd, flag, wall.Time, wall.In(zone).In(zone))
	return wall.In(zone), nil
}

// explainZone notes on stderr which zone applies to a time that names none, and how to choose another. t is the parsed
// text, or zero if the text is only a time of day.
func (r Reader) explainZone(flag, text string, t api.Time) {
	zone := r.Zone()
	taken := r.zoneLabel
	if zone != nil {
		taken = strings.TrimSuffix(zone.String()+", "+r.zoneLabel, ", ")
	}
	if t.IsZero() {
		NoteZone(r.cmd, flag, text, taken, "add a date and a zone, or write "+text+"Z for UTC")
		return
	}
	NoteZone(r.cmd, flag, text, taken, fmt.Sprintf("write '%s %s'", text, r.otherZone(zone)))
	if zone != nil && !r.IsDue {
		WarnOfDST(r.cmd, flag, t.Time, t.In(zone).In(zone))
	}
}

// otherZone returns a zone other than taken, as the example in a note. It prefers the zone that the user most likely
// meant: the cluster's, and then UTC.
func (r Reader) otherZone(taken *time.Location) string {
	switch cluster := peekClusterZone(r.cmd.Context(), r.c); {
	case cluster != nil && cluster.String() != taken.String():
		return cluster.String()
	case taken.String() != "UTC":
		return "UTC"
	}
	return "Europe/Berlin"
}

// NoteZone tells the user on stderr that text, the value of a flag, was read in the zone taken. advice says how to
// choose another zone.
func NoteZone(cmd *cobra.Command, flag, text, taken, advice string) {
	fmt.Fprintf(cmd.ErrOrStderr(), "note: --%s %s is in %s; for another zone, %s\n", flag, text, taken, advice)
}

// WarnOfDST warns on stderr if a DST change skips or repeats the time that the user gave in a flag. wall is that
// wall-clock time, represented as if it were UTC. taken is the instant that the command uses, in the zone to check.
func WarnOfDST(cmd *cobra.Command, flag string, wall, taken time.Time) {
	zone := taken.Location()
	verb := "skips"
	switch len(api.InstantsOf(wall, zone)) {
	case 1:
		return
	case 2:
		verb = "repeats"
	}
	fmt.Fprintf(cmd.ErrOrStderr(), "warning: --%s: DST %s %s in %s; using %s\n",
		flag, verb, wall.Format("2006-01-02 15:04"), zone, taken.Format(time.RFC3339))
}
