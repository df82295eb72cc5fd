package plan

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"slices"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/check"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Apply makes the state match a list, and returns what it has changed. It writes calendars, pauses and resources one by
// one, and then changes the jobs atomically. Only a list that is too long for a log entry is applied job by job.
//
// The state stores the changes under the idempotency key, so a retry does not undo what others have changed since.
func (p *Planner) Apply(c *gateway.Client, t Text, o ListOptions) (iter.Seq[api.Change], error) {
	o.Latest = true
	o.applies = true
	l, err := p.ReadList(c, t, o)
	if err == nil && l.catalog.WritesPaused &&
		slices.ContainsFunc(l.jobs, func(j *listedJob) bool { return l.decode(j).writes() }) {
		err = gateway.ErrWritesPaused // before the first change
	}
	if err == nil {
		return l.apply()
	}
	if first := c.StoredMemo(); first != nil {
		return retried(nil, first), nil
	}
	return nil, err
}

func (l *List) apply() (iter.Seq[api.Change], error) {
	c, settings := l.client, l.catalog.Settings
	jobs, memo, err := l.asEntry()
	if err != nil {
		return nil, err
	}
	if atomic := jobs.fits() && l.named == nil; !atomic {
		// Otherwise the state recognizes a retry.
		if first := c.StoredMemo(); first != nil {
			return retried(l.jobs, first), nil
		}
		if err := l.try(); err != nil { // before the first change
			return nil, err
		}
	}
	defer l.repeats.skip()
	written, err := l.writeNamed()
	if err != nil {
		return nil, err
	}
	first, err := jobs.write(c, settings, memo, l.writeOneByOne)
	switch refused, is := errors.AsType[gateway.NothingChanged](err); {
	case is && written > 0:
		return nil, check.Errorf(refused.Reason.Code, "the other definitions were written, but no job: %v",
			refused.Reason)
	case err != nil:
		return nil, err
	case !bytes.Equal(first, memo):
		return retried(l.jobs, first), nil
	}
	return l.Changes, nil
}

// writeNamed writes the other definitions in order, until one fails. Each requires that it is unchanged since the
// comparison.
func (l *List) writeNamed() (written int, err error) {
	for _, n := range l.named {
		if n.Action == api.ActionNone {
			continue
		}
		err := l.client.WriteNamed(&orrerypb.WriteNamed{Named: n.Named, CheckVersion: cmp.Or(n.Version, wire.NoJob)})
		if err != nil {
			return written, check.Errorf(
				check.CodeOf(err), "%s %s %q: %v; only the %d definitions before it were written",
				n.Action, n.Kind, n.Name, err, written,
			)
		}
		written++
	}
	return written, nil
}

// asEntry returns the changes of jobs as one entry. memo is the response to store for retries: the changes without
// their values. If there are too many it is empty, and a retry correctly reports that nothing changes.
func (l *List) asEntry() (jobs entry, memo []byte, err error) {
	memo = []byte("[")
	remember := func(ch api.Change) {
		text, _ := json.Marshal(ch) // strings never fail
		memo = append(append(memo, text...), ',')
	}
	for _, n := range l.named {
		remember(api.Change{Kind: n.Kind, Name: n.Name, Action: n.Action, Fields: n.Fields})
	}
	for _, j := range l.jobs {
		if err := l.client.Err(); err != nil {
			return jobs, nil, err
		}
		ch := l.decode(j)
		if ch.action == api.ActionNone {
			continue
		}
		jobs.add(ch)
		if len(memo) < gateway.MaxMemo {
			remember(api.Change{Name: ch.name, Action: ch.action, Fields: ch.fields})
		} else if !jobs.fits() {
			break
		}
	}
	if len(memo) >= gateway.MaxMemo {
		return jobs, []byte("[]"), nil
	}
	return jobs, append(bytes.TrimSuffix(memo, []byte(",")), ']'), nil
}

// writeOneByOne changes the jobs in the order of the list, but dependencies first. Each change requires that its job is
// unchanged since the comparison.
func (l *List) writeOneByOne() error {
	var first []error
	made, failed := 0, 0
	err := writeEach(l.client, l.jobs, l.decodeAll, func(outcomes []outcome) {
		for _, o := range outcomes {
			switch {
			case o.action == api.ActionNone:
			case o.err == nil:
				made++
			default:
				failed++
				if failed <= maxListedErrors {
					first = append(first, check.Errorf(check.CodeOf(o.err), "%s %q: %v", o.action, o.name, o.err))
				}
			}
		}
	})
	if err != nil || failed == 0 {
		return err
	}
	if failed > maxListedErrors {
		first = append(first, fmt.Errorf("and %d more", failed-maxListedErrors))
	}
	return check.Errorf(check.CodeOf(first[0]), "%d of %d changes were made; these failed:\n%s",
		made, made+failed, joinErrors(first))
}

// retried returns the response to a retry: the changes that the first try made, and the other jobs of the list as
// unchanged.
func retried(list []*listedJob, memo []byte) iter.Seq[api.Change] {
	return func(yield func(api.Change) bool) {
		var changes []api.Change
		_ = json.Unmarshal(memo, &changes) // encoded by asEntry
		made := map[string]bool{}
		for _, ch := range changes {
			made[ch.Name] = ch.Kind == ""
			if !yield(ch) {
				return
			}
		}
		for _, j := range list {
			if !made[j.name] && !j.deletes && !yield(api.Change{Name: j.name, Action: api.ActionNone}) {
				return
			}
		}
	}
}
