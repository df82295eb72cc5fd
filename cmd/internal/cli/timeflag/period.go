package timeflag

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/command"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
	"github.com/orrery-scheduler/orrery/internal/schedule"
)

// Period holds --since, --until and --during, which limit a list to a span of the past. During is the text of --during.
// A command calls [Period.Resolve] once, and then [Period.Bounds] for each request.
type Period struct {
	since, until pastFlag
	During       string
}

// AddTo adds --since, --until and --during to cmd. usage begins the help of each flag, as in "show only executions
// created".
func (p *Period) AddTo(cmd *cobra.Command, usage string) {
	f := cmd.Flags()
	f.Var(&p.since, "since", usage+" from this time on, or within this duration, such as 7d"+ZoneHelp("the zone UTC"))
	f.Var(&p.until, "until", usage+" before this time, or more than this duration ago"+ZoneHelp("the zone UTC"))
	f.StringVar(&p.During, "during", "", usage+" in this `period`, in the cluster's zone: "+
		strings.Join(api.PeriodNames, ", ")+", a month such as 2027-03, or a date")
	command.CompleteFlag(cmd, "during", api.PeriodNames...)
}

// Bounds returns the start and the end of the period, with the zero time for an open end. A duration such as --since 7d
// counts back from now. Call [Period.Resolve] first.
func (p *Period) Bounds(now time.Time) (from, to time.Time) { return p.since.at(now), p.until.at(now) }

// Resolve interprets the parsed flags in their time zones, for which it may ask the cluster, and notes on stderr which
// zone applies. It returns a usage error if the flags conflict, or if the period does not end after its start.
func (p *Period) Resolve(cmd *cobra.Command, c *client.Client) error {
	if cmd.Flags().Changed("during") {
		return p.resolveDuring(cmd, c)
	}
	if err := p.since.resolve(cmd, c, "since"); err != nil {
		return err
	}
	if err := p.until.resolve(cmd, c, "until"); err != nil {
		return err
	}
	if from, to := p.Bounds(time.Now()); !to.IsZero() && !from.Before(to) {
		return exit.Usagef("--until %s: expected a time after --since, %s; a date alone means the start of that day",
			printer.Time(to), printer.Time(from))
	}
	return nil
}

func (p *Period) resolveDuring(cmd *cobra.Command, c *client.Client) error {
	if p.since.text+p.until.text != "" {
		return exit.Usagef("--during cannot be combined with --since or --until")
	}
	from, to, err := readPeriod(cmd, c, "during", p.During)
	if err != nil {
		return err
	}
	p.since.time, p.until.time = from, to
	fmt.Fprintf(cmd.ErrOrStderr(), "note: --during %s is from %s until %s in %s, the cluster's zone\n",
		p.During, from.Format("2006-01-02 15:04"), to.Format("2006-01-02 15:04"), from.Location())
	return nil
}

// readPeriod returns the bounds of a period such as "yesterday" or "2027-03" in the cluster's time zone. It checks the
// text first, so that a mistake is reported without a request.
func readPeriod(cmd *cobra.Command, c *client.Client, flag, text string) (from, to time.Time, err error) {
	if _, _, err := api.ParsePeriod(text, time.Now()); err != nil {
		return from, to, exit.Usagef("--%s %v", flag, err)
	}
	zone, err := clusterZone(cmd.Context(), c)
	if err != nil {
		return from, to, err
	}
	return api.ParsePeriod(text, time.Now().In(zone))
}

// pastFlag is the value of --since or --until: a time, a duration before now, or the start of a period such as
// "yesterday".
type pastFlag struct {
	text     string
	time     time.Time // provisional until resolve has applied the time zone
	ago      time.Duration
	isPeriod bool
}

var errNotPast = errors.New("expected a duration such as 90m, 8h or 7d, a word such as yesterday or last-month, " +
	"or a time from 1970 to 2200, such as 2027-03-01 or 2027-03-01T08:00:00+01:00")

func (p *pastFlag) String() string { return p.text }
func (p *pastFlag) Type() string   { return "time" }
func (p *pastFlag) Set(text string) error {
	*p = pastFlag{text: text}
	if ago, err := schedule.ParseDuration(text); err == nil && ago >= 0 {
		p.ago = ago
		return nil
	}
	var t api.Time
	if err := t.UnmarshalText([]byte(text)); err != nil {
		return p.setWords(text)
	}
	return p.setTime(t)
}

// setWords parses the remaining forms of the flag: a time followed by the name of a zone, or a period such as
// "yesterday".
func (p *pastFlag) setWords(text string) error {
	if wall, zone := cutZone(text); zone != "" {
		return p.setTime(wall)
	}
	if _, _, err := api.ParsePeriod(text, time.Now()); err != nil {
		return errNotPast
	}
	p.isPeriod = true
	return nil
}

func (p *pastFlag) setTime(t api.Time) error {
	if !t.IsZero() && (t.Year() < 1970 || t.Year() > 2200) {
		return errNotPast
	}
	p.time = t.In(time.UTC)
	return nil
}

func (p *pastFlag) resolve(cmd *cobra.Command, c *client.Client, flag string) error {
	switch {
	case p.isPeriod:
		start, _, err := readPeriod(cmd, c, flag, p.text)
		if err != nil {
			return err
		}
		p.time = start
		NoteZone(cmd, flag, p.text, start.Location().String()+", the cluster's zone",
			fmt.Sprintf("write '%s %s'", start.Format(time.DateOnly), InUTC(cmd, c).otherZone(start.Location())))
	case !p.time.IsZero():
		t, err := InUTC(cmd, c).Parse(flag, p.text)
		p.time = t.In(time.UTC)
		return err
	}
	return nil
}

// at returns the instant that the flag means, counting a duration back from now. It returns the zero time if the flag
// is unset or its duration is 0.
func (p *pastFlag) at(now time.Time) time.Time {
	if p.ago > 0 {
		return now.Add(-p.ago)
	}
	return p.time
}
