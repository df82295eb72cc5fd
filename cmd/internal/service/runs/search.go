package runs

import (
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/explain"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

const (
	scanPerSearch = 1_000_000 // records for one search; the client continues from there
	minSiftedPage = 500       // minimum number of executions to request if the store cannot apply all filters
)

// Query asks for the latest executions that match. Each list allows any of its values, and all if it is empty.
type Query struct {
	Filter
	Limit  int    // of executions
	Before uint64 // only older ones than this; 0: all
	Member string // only those with an attempt on this member; "": all
	Text   string // only those with this text in a value, their booking's key, or who started them; case is ignored

	States, Causes, Reasons []string
}

// Search scans the history from the newest execution back and only as far as needed, so that a search for last night's
// failures does not read a year of it. more is Before for the next page; 0: there is none.
func Search(c *gateway.Client, q Query) (all []api.Execution, more uint64, err error) {
	req, err := q.request()
	if err != nil {
		return nil, 0, err
	}
	var records []*orrerypb.ExecutionRecord
	for scanned := 0; len(records) < q.Limit; scanned += gateway.ScanPerRequest {
		req.Limit = uint64(min(q.Limit-len(records), gateway.PageSize))
		if slices.Contains(req.Outcomes, uint32(orrery.OutcomeNone)) || q.Text != "" {
			req.Limit = max(req.Limit, minSiftedPage)
		}
		found, next, err := c.SearchExecutions(req)
		if err != nil {
			return nil, 0, err
		}
		for i, r := range found {
			if r.Values == nil { // an older server sends only those that were given
				r.Values = store.ShowValues(wire.ToGiven(r.GetGiven()).List())
			}
			parts := slices.DeleteFunc(api.FromExecution(r), q.rejects)
			if len(parts) > 0 {
				records, all = append(records, r), append(all, parts...)
			}
			if len(records) == q.Limit && i+1 < len(found) {
				next = r.GetId()
				break
			}
		}
		if req.Before = next; next == 0 || scanned+gateway.ScanPerRequest >= scanPerSearch {
			break
		}
	}
	explain.AddWaits(c, records, all)
	return api.NotNull(all), req.Before, nil
}

// rejects applies the filters that the store does not. Secret values are masked by now, so no search reveals one.
func (q Query) rejects(x api.Execution) bool {
	if len(q.States) > 0 && !slices.Contains(q.States, x.State) {
		return true
	}
	has := func(text string) bool { return strings.Contains(strings.ToLower(text), strings.ToLower(q.Text)) }
	return q.Text != "" && !has(api.DescribeValues(x.Values)) && !has(x.Booking) && !has(x.StartedBy())
}

func (q Query) request() (*orrerypb.ListExecutionsRequest, error) {
	req := q.Filter.request()
	req.Values = true
	req.Member, req.Before, req.Open, req.Real = q.Member, q.Before, len(q.States) > 0, len(q.States) == 0 && !q.Skipped
	for _, state := range q.States {
		outcome, known := executionStates[state]
		if !known {
			return nil, orrery.Invalidf("state %q: expected any of queued, running, backoff, cancelling, succeeded, failed, lost, cancelled and skipped", state)
		}
		req.Open = req.Open && outcome == orrery.OutcomeNone
		req.Outcomes = append(req.Outcomes, uint32(outcome))
	}
	for _, cause := range q.Causes {
		i := slices.Index(Causes, cause)
		if i < 0 {
			return nil, orrery.Invalidf("cause %q: expected any of %s", cause, strings.Join(Causes, ", "))
		}
		req.Causes = append(req.Causes, uint32(i)+1)
	}
	for _, reason := range q.Reasons {
		if !slices.Contains(orrery.Reasons, orrery.Reason(reason)) {
			return nil, orrery.Invalidf("reason %q: expected any of %s", reason, reasons)
		}
		req.Reasons = append(req.Reasons, reason)
	}
	return req, nil
}

// reasons lists all reasons for an outcome, for error messages.
var reasons = func() string {
	var names []string
	for _, reason := range orrery.Reasons {
		names = append(names, string(reason))
	}
	return strings.Join(names, ", ")
}()

// Causes lists the causes of executions, in the order of CauseKind.
var Causes = func() (names []string) {
	for kind := orrery.CauseScheduled; kind <= orrery.CausePing; kind++ {
		names = append(names, kind.String())
	}
	return names
}()
