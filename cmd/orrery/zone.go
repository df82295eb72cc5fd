//go:build !wasip1

package main

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
)

// A time without a zone is in the job's zone for some flags, in the cluster's for others, and in UTC for the rest.
// Scripts rely on that. So every such flag passes through a timeReader, which says which zone it has taken.

// zonePatience limits the wait for a zone that is only shown: status must stay quick without a leader.
const zonePatience = 2 * time.Second

// showClusterTimes makes a terminal show times in the cluster's zone until reset is called, or in UTC if that cannot
// be read. Pipes and files always get UTC.
func showClusterTimes(cmd *cobra.Command, c *client.Client) (reset func()) {
	if printer.Terminal(cmd.OutOrStdout()) == nil {
		return func() {}
	}
	return printer.ShowTimesIn(func() *time.Location { return cmp.Or(peekClusterZone(cmd.Context(), c), time.UTC) })
}

// withShownTimes returns the text of an explanation, with its instants as [printer.Time] shows them.
func withShownTimes(why api.Why) string {
	if len(why.Sentences) == 0 || printer.Zone() == time.UTC { // older members send only the text
		return why.Text
	}
	sentences := make([]string, len(why.Sentences))
	for i, pieces := range why.Sentences {
		for _, piece := range pieces {
			if !piece.At.IsZero() {
				piece.Text = printer.Time(piece.At)
			}
			sentences[i] += piece.Text
		}
	}
	return strings.Join(sentences, " ")
}

func clusterZone(ctx context.Context, c *client.Client) (*time.Location, error) {
	settings, err := c.ClusterConfig(ctx)
	if err != nil {
		return nil, err
	}
	return orrery.LoadZone(cmp.Or(settings.Zone, "UTC"))
}

// peekClusterZone returns nil if the zone cannot be read soon, or c is nil.
func peekClusterZone(ctx context.Context, c *client.Client) *time.Location {
	if c == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, zonePatience)
	defer cancel()
	zone, _ := clusterZone(ctx, c)
	return zone
}

// zoneHelp ends the description of a flag that takes a time.
func zoneHelp(zone string) string {
	return "; a time is in " + zone + " unless it names one, as in '2027-03-01 08:00 Europe/Berlin'"
}

// timeReader reads the times in the flags of a command.
type timeReader struct {
	cmd   *cobra.Command
	c     *client.Client        // nil: the command uses no cluster
	zone  func() *time.Location // of a time without one; it returns nil if that is not known
	whose string                // describes that zone, such as "the cluster's zone"; "" for UTC

	isDue bool // it may be a time of day, and the job's schedule decides what it means around DST
}

func timesInUTC(cmd *cobra.Command, c *client.Client) timeReader {
	return timeReader{cmd: cmd, c: c, zone: func() *time.Location { return time.UTC }}
}

func timesOfJob(cmd *cobra.Command, c *client.Client, name string) timeReader {
	return timeReader{cmd: cmd, c: c, whose: "the zone of " + printer.Plain(name), zone: func() *time.Location {
		job, err := c.Job(cmd.Context(), name)
		if err != nil { // the command itself reports that
			return nil
		}
		return timesOfSchedule(cmd, c, job.Schedule, job.Timezone).zone()
	}}
}

// timesOfSchedule reads times in the zone that timezone or a schedule names, or else in the cluster's, or in UTC if c
// is nil.
func timesOfSchedule(cmd *cobra.Command, c *client.Client, schedule, timezone string) timeReader {
	r := timesInUTC(cmd, c)
	switch {
	case timezone != "" || strings.Contains(schedule, "TZ="):
		zone, _ := orrery.Job{Schedule: schedule, Timezone: timezone}.Location(orrery.ClusterConfig{})
		r.zone = func() *time.Location { return zone }
		r.whose = "the given zone"
	case c != nil:
		r.zone = func() *time.Location { return peekClusterZone(cmd.Context(), c) }
		r.whose = "the cluster's zone"
	}
	return r
}

// read returns the text of a flag as members of all releases accept it: the name of a zone becomes an offset. Any other
// text stays as it is. Of a time without a zone, it says on stderr which one applies.
func (r timeReader) read(flag, text string) (string, error) {
	var t api.Time
	err := t.UnmarshalText([]byte(text))
	if t.LacksOffset() || (r.isDue && timeOfDay.MatchString(text)) {
		r.explain(flag, text, t)
	}
	wall, name := cutZone(text)
	if err == nil || name == "" {
		return text, nil
	}
	at, err := r.inNamedZone(flag, wall, name)
	return at.Format(time.RFC3339Nano), err
}

// parse is read for a flag that takes nothing but a time. "" is the zero time.
func (r timeReader) parse(flag, text string) (t api.Time, err error) {
	text, err = r.read(flag, text)
	if err != nil {
		return t, err
	}
	if err := t.UnmarshalText([]byte(text)); err != nil {
		return t, usagef("--%s %w", flag, err)
	}
	return t, nil
}

var timeOfDay = regexp.MustCompile(`^\d\d?(:\d\d){1,2}$`)

// cutZone splits "2027-03-01 08:00 Europe/Berlin". name is "" if text has another form.
func cutZone(text string) (wall api.Time, name string) {
	i := strings.LastIndexByte(text, ' ')
	err := wall.UnmarshalText([]byte(text[:max(i, 0)]))
	if err != nil || !wall.LacksOffset() {
		return wall, ""
	}
	return wall, text[i+1:]
}

// inNamedZone resolves a time in a zone. Abbreviations are ambiguous, so only the one that a terminal shows counts.
func (r timeReader) inNamedZone(flag string, wall api.Time, name string) (time.Time, error) {
	hint := ""
	if !strings.Contains(name, "/") {
		for _, at := range api.InstantsOf(wall.Time, cmp.Or(peekClusterZone(r.cmd.Context(), r.c), time.UTC)) {
			shown, _ := at.Zone()
			if shown == name {
				return at, nil
			}
			if shown != "UTC" {
				hint = fmt.Sprintf("; at that time %s has %s", at.Location(), shown)
			}
		}
	}
	zone, err := orrery.LoadZone(name)
	if err != nil || (name != "UTC" && !strings.Contains(name, "/")) {
		return time.Time{}, usagef("--%s ends with %.40q: expected a time such as '2027-03-01 08:00 Europe/Berlin', "+
			"'2027-03-01 08:00 UTC' or 2027-03-01T08:00+01:00%s", flag, name, hint)
	}
	warnOfDST(r.cmd, flag, wall.Time, wall.In(zone).In(zone))
	return wall.In(zone), nil
}

// explain says in which zone a time is read. t is zero for a time of day.
func (r timeReader) explain(flag, text string, t api.Time) {
	zone := r.zone()
	taken := r.whose
	if zone != nil {
		taken = strings.TrimSuffix(zone.String()+", "+r.whose, ", ")
	}
	if t.IsZero() {
		noteZone(r.cmd, flag, text, taken, "add a date and a zone, or write "+text+"Z for UTC")
		return
	}
	noteZone(r.cmd, flag, text, taken, fmt.Sprintf("write '%s %s'", text, r.otherZone(zone)))
	if zone != nil && !r.isDue {
		warnOfDST(r.cmd, flag, t.Time, t.In(zone).In(zone))
	}
}

// otherZone returns the zone that the user most likely meant, if it was not the one taken.
func (r timeReader) otherZone(taken *time.Location) string {
	switch cluster := peekClusterZone(r.cmd.Context(), r.c); {
	case cluster != nil && cluster.String() != taken.String():
		return cluster.String()
	case taken.String() != "UTC":
		return "UTC"
	}
	return "Europe/Berlin"
}

func noteZone(cmd *cobra.Command, flag, text, taken, advice string) {
	fmt.Fprintf(cmd.ErrOrStderr(), "note: --%s %s is in %s; for another zone, %s\n", flag, text, taken, advice)
}

// warnOfDST warns if the zone of taken skips or repeats a time, which is given as if it were UTC.
func warnOfDST(cmd *cobra.Command, flag string, wall, taken time.Time) {
	zone := taken.Location()
	verb := "skips"
	switch len(api.InstantsOf(wall, zone)) {
	case 1:
		return
	case 2:
		verb = "repeats"
	}
	fmt.Fprintf(cmd.ErrOrStderr(), "warning: --%s: DST %s %s in %s; taking %s\n",
		flag, verb, wall.Format("2006-01-02 15:04"), zone, taken.Format(time.RFC3339))
}
