// Package plan turns definitions into writes: it reads them, checks them against the cluster, compares them with the
// stored ones, orders the changes and makes them.
//
//	one job      job.go ─────────────────────────────────▶ validate.go, scope.go
//	a list       list.go, restore.go ──▶ compare.go ──▶ order.go ──▶ trial.go ──▶ write.go
//	names        bulk.go, move.go ────────────────────▶ order.go ───────────────▶ write.go
//
// named.go does the same for calendars, pauses, resources and scopes. An error with mistakes in definitions is a
// [gateway.Refusal] that lists them.
package plan

import (
	"bytes"

	"golang.org/x/sync/semaphore"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/agenda"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/withheld"
	"github.com/orrery-scheduler/orrery/internal/check"
)

// Options are what a Planner needs of its member.
type Options struct {
	Agenda   *agenda.Agenda
	Withheld *withheld.Names

	// MaxYAML is the maximum size of a text in YAML, in bytes.
	MaxYAML int64

	// Members returns the members as the leader knows them, with their users.
	Members func(*gateway.Client) []api.Member

	// CheckReceivers checks the lines of a scope's notify.
	CheckReceivers func(lines []string) error
}

// Planner reads definitions for the callers of one member. It is safe for concurrent use.
type Planner struct {
	opts    Options
	parsers *semaphore.Weighted // of YAML
}

// New returns a planner.
func New(o Options) *Planner {
	return &Planner{opts: o, parsers: semaphore.NewWeighted(maxYAMLParsers)}
}

// Text has definitions, in UTF-8.
type Text struct {
	Bytes []byte
	YAML  bool // otherwise JSON
}

// Parsing YAML takes a hundred times the memory of the text.
const (
	maxYAMLParsers = 2
	maxYAMLValues  = 200_000 // of up to 700 bytes each, once they are parsed
)

// admit waits until a text may be parsed. Unless it fails, the caller must call done afterwards.
func (p *Planner) admit(c *gateway.Client, t Text) (done func(), err error) {
	if !t.YAML {
		return func() {}, nil
	}
	if int64(len(t.Bytes)) > p.opts.MaxYAML {
		return nil, check.Invalidf(
			"%d bytes of YAML: expected at most %d; JSON, which orrery job apply sends, may be larger",
			len(t.Bytes), p.opts.MaxYAML,
		)
	}
	values := 0
	// An estimate: only the parser knows what is quoted.
	for _, begins := range []string{"\n", ",", "[", "{", "- ", "? "} {
		values += bytes.Count(t.Bytes, []byte(begins))
	}
	if values > maxYAMLValues {
		return nil, check.Invalidf(
			"%d lines and list items of YAML: expected at most %d; JSON, which orrery job apply sends, may have more",
			values, maxYAMLValues,
		)
	}
	if p.parsers.Acquire(c.Context(), 1) != nil {
		return nil, gateway.ErrClientGone
	}
	return func() { p.parsers.Release(1) }, nil
}
