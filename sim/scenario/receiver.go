package scenario

import "time"

// Receiver is a webhook outside the cluster that gets its incidents. Every server has it in its configuration.
type Receiver struct {
	Name string
	Down Range // from when until when it takes no message; zero: never
	Line int
}

// IsDown reports whether the receiver takes no message at a time.
func (r Receiver) IsDown(at time.Duration) bool { return r.Down.Lo <= at && at < r.Down.Hi }

// maxReceivers is how many an agent accepts in its configuration.
const maxReceivers = 20

var receiverOptions = []option[Receiver]{
	scalar("down", func(r *Receiver) *Range { return &r.Down }, readPeriod, Range.String),
}

// readPeriod reads a range that stands for the time between its ends.
func readPeriod(l *line) Range {
	period := l.span()
	if l.ok() && period.Lo == period.Hi {
		l.failf("%s has no end; write from when until when, such as 1m..2m", period)
	}
	return period
}

func (p *parser) receiver(l *line) {
	r := Receiver{Name: l.name("a receiver's name"), Line: l.no}
	readOptions(l, "receiver "+r.Name, receiverOptions, &r)
	if len(p.s.Receivers) == maxReceivers {
		l.failf("too many receivers; a scenario can have %d", maxReceivers)
		return
	}
	p.s.Receivers = append(p.s.Receivers, r)
}

func (c *checker) receivers() {
	defined := map[string]int{}
	for _, r := range c.s.Receivers {
		if before, found := defined[r.Name]; found {
			c.failf(r.Line, "receiver %s is already defined on line %d", r.Name, before)
		}
		defined[r.Name] = r.Line
		c.withinRun(r.Line, r.Down.Hi)
	}
}
