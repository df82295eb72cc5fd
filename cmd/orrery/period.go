//go:build !wasip1

package main

import (
	"errors"
	"time"

	"github.com/spf13/pflag"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
)

// period holds --since and --until, which limit a list to a span of the past.
type period struct{ since, until pastFlag }

// addFlags adds both. usage begins their descriptions, such as "show only executions created".
func (p *period) addFlags(f *pflag.FlagSet, usage string) {
	f.Var(&p.since, "since", usage+" from this time on, such as 2027-03-01 or '2027-03-01 08:00' in UTC, or within this duration, such as 12h or 7d")
	f.Var(&p.until, "until", usage+" before this time, or more than this duration ago")
}

// bounds returns the start and the end of the period; a missing one is zero.
func (p *period) bounds(now time.Time) (from, to time.Time) { return p.since.at(now), p.until.at(now) }

// check rejects a period that does not end after its start.
func (p *period) check() error {
	if from, to := p.bounds(time.Now()); !to.IsZero() && !from.Before(to) {
		return usagef("--until %s: expected a time after --since, %s; a date alone means the start of that day",
			printer.Time(to), printer.Time(from))
	}
	return nil
}

// pastFlag is a time, or a duration before now. A time without an offset is in UTC, like those in tables.
type pastFlag struct {
	text string
	time api.Time
	ago  time.Duration
}

func (p *pastFlag) String() string { return p.text }
func (p *pastFlag) Type() string   { return "time" }
func (p *pastFlag) Set(text string) (err error) {
	*p = pastFlag{text: text}
	p.ago, err = orrery.ParseDuration(text)
	if err != nil {
		err = p.time.UnmarshalText([]byte(text))
	}
	if err != nil || p.ago < 0 || (!p.time.IsZero() && (p.time.Year() < 1970 || p.time.Year() > 2200)) {
		return errors.New("expected a duration such as 90m, 8h or 7d, or a time from 1970 to 2200, such as 2027-03-01 or 2027-03-01T08:00:00+01:00")
	}
	return nil
}

// at returns the instant, or zero if the flag is not set or 0.
func (p *pastFlag) at(now time.Time) time.Time {
	if p.ago > 0 {
		return now.Add(-p.ago)
	}
	return p.time.In(time.UTC)
}
