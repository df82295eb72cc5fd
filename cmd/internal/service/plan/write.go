package plan

import (
	"cmp"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/work"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Everything that changes many jobs writes them here: in one log entry if it asks for that and they fit, and otherwise
// one by one.

// outcome is a change that was tried.
type outcome struct {
	change
	done gateway.Written
	err  error
}

// writeEach makes ordered changes one by one; each may fail independently. It works in batches: decode expands one, and
// report gets its outcomes. The only error is that the request has ended.
func writeEach[T ordered](c *gateway.Client, all []T, decode func([]T) []change, report func([]outcome)) error {
	for _, some := range batches(all) {
		if err := c.Err(); err != nil {
			return err
		}
		changes := decode(some)
		outcomes := make([]outcome, len(changes))
		gateway.InSequence(c, changes, func(c *gateway.Client, i int, ch change) error {
			done, err := ch.write(c.Part("/" + ch.name))
			outcomes[i] = outcome{ch, done, err}
			return nil
		})
		report(outcomes)
	}
	return nil
}

// decoded is the decode of writeEach for changes that need none.
func decoded(changes []change) []change { return changes }

func (ch change) write(c *gateway.Client) (gateway.Written, error) {
	switch {
	case ch.refusal != nil, ch.action == api.ActionNone:
		return gateway.Written{}, ch.refusal
	case ch.action == api.ActionDelete:
		return c.DeleteJob(ch.name, ch.version)
	case ch.action == actionRun:
		return c.Run(&orrerypb.RunRequest{Name: ch.name})
	case ch.action == actionRetry && ch.execution == 0: // unless an earlier try of the request has cured it
		return c.Unless(check.Errorf(check.Conflict, "job %q has no execution that needs a retry", ch.name)).
			Repair(&orrerypb.Repair{Job: ch.name})
	case ch.action == actionRetry:
		return c.Repair(&orrerypb.Repair{Execution: ch.execution, Intent: uint32(work.Finish)})
	case ch.action == actionEnable, ch.action == actionDisable:
		return c.Toggle(&orrerypb.ToggleRequest{Name: ch.name, Enabled: ch.action == actionEnable})
	}
	return c.PutJob(&orrerypb.PutJobRequest{
		Job:          wire.FromJob(ch.job),
		CheckVersion: ch.version,
		Tally:        ch.tally,
		Omitted:      uint32(ch.omitted),
	})
}

// entry collects changes for one log entry, as long as they fit. The zero value is empty.
type entry struct {
	puts    []*orrerypb.PutJobRequest
	deletes []*orrerypb.JobRequest
	size    int // bytes, also of the changes that did not fit
}

// add adds a write or a deletion.
func (e *entry) add(ch change) {
	one := &orrerypb.WriteJobsRequest{}
	if ch.writes() {
		one.Puts = append(one.Puts, &orrerypb.PutJobRequest{
			Job:          wire.FromJob(ch.job),
			CheckVersion: cmp.Or(ch.version, wire.NoJob),
			Tally:        ch.tally,
		})
	} else {
		one.Deletes = append(one.Deletes, &orrerypb.JobRequest{Name: ch.name, CheckVersion: ch.version})
	}
	e.size += proto.Size(one)
	if e.fits() {
		e.puts = append(e.puts, one.Puts...)
		e.deletes = append(e.deletes, one.Deletes...)
	} else {
		e.puts = nil
		e.deletes = nil
	}
}

func (e *entry) fits() bool { return e.size <= gateway.MaxJobsBytes }

// write makes the changes atomically. If they do not fit, or the state cannot do that yet, oneByOne makes them. The
// state stores memo for retries; first is that of the request's first try.
func (e *entry) write(
	c *gateway.Client, s gateway.Settings, memo []byte, oneByOne func() error,
) (first []byte, err error) {
	if !e.fits() {
		if err := oneByOne(); err != nil {
			return memo, err
		}
	}
	return c.WriteJobs(&orrerypb.WriteJobsRequest{Puts: e.puts, Deletes: e.deletes, Memo: memo})
}
