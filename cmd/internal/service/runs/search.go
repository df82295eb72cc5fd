package runs

import (
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/explain"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

const (
	scanPerSearch = 1_000_000 // records and their items for one search; the client continues from there
	maxListed     = 10_000    // items after which a page ends
	minSiftedPage = 500       // minimum number of executions to request if the store cannot apply all filters
)

// Query asks for the latest executions that match. Each list allows any of its values, and all if it is empty.
type Query struct {
	Filter
	Limit  int    // of executions
	Before uint64 // only older ones than this; 0: all
	Member string // only those with an attempt on this member; "": all
	Text   string // as in [api.ExecutionFilter], like the following; or in the name of an item

	Date, Key, By string
	Params        map[string]string

	States, Causes, Reasons []string

	NoArchive bool // only what the state has

	Items bool   // list the items of executions that have some, instead of the whole
	Item  string // list only items of this name; "": all
}

// Search scans the history from the newest execution back and only as far as needed, so that a search for last night's
// failures does not read a year of it. It continues in the archive, and warns of what cannot be read there.
func Search(c *gateway.Client, q Query) (list api.ExecutionList, err error) {
	req, err := q.request()
	if err != nil {
		return list, err
	}
	list, err = q.searchState(c, req)
	if req.Open || q.NoArchive || (err != nil && orrery.CodeOf(err) != orrery.NotFound) {
		return list, err
	}
	list.Executions = api.NotNull(list.Executions)
	return q.continueInArchive(c, list, err)
}

func (q Query) searchState(c *gateway.Client, req *orrerypb.ListExecutionsRequest) (list api.ExecutionList, err error) {
	var all []api.Execution
	var records []*orrerypb.ExecutionRecord
	scanned := 0
	full := func() bool {
		return len(records) >= q.Limit || (q.listsItems() && len(all) >= maxListed) || scanned >= scanPerSearch
	}
	for ; !full(); scanned += gateway.ScanPerRequest {
		req.Limit = uint64(min(q.Limit-len(records), gateway.PageSize))
		if slices.Contains(req.Outcomes, uint32(orrery.OutcomeNone)) ||
			q.Text != "" || len(q.Params) > 0 || q.Item != "" {
			req.Limit = max(req.Limit, minSiftedPage)
		}
		found, next, err := c.SearchExecutions(req)
		if err != nil {
			return list, err
		}
		for i, r := range found {
			if q.needsSlots(r) {
				scanned += int(r.GetProgress().GetSlots())
				if r, err = withSlots(c, r); err != nil {
					return list, err
				}
			}
			parts := q.Select(r)
			if len(parts) > 0 {
				records, all = append(records, r), append(all, parts...)
			}
			if full() && i+1 < len(found) {
				next = r.GetId()
				break
			}
		}
		req.Before = next
		if next == 0 {
			break
		}
	}
	explain.AddWaits(c, records, all)
	list.Executions = api.NotNull(all)
	list.More = req.Before
	list.CompleteSince, err = c.CompleteSince(req)
	return list, err
}

// Select returns the parts of an execution that the query selects, whatever its job, Limit and Before. The store only
// narrows the candidates: one of an older release ignores some filters. Secret values are masked first, so no search
// reveals one.
func (q Query) Select(r *orrerypb.ExecutionRecord) []api.Execution {
	if r.Values == nil { // an older server sends only those that were given
		r.Values = store.ShowValues(wire.ToGiven(r.GetGiven()).List())
	}
	if len(q.Reasons) > 0 && !slices.Contains(q.Reasons, r.GetReason()) {
		return nil
	}
	q.Reasons = nil // a part has the reason of its last attempt, which may differ
	if !api.HasItems(r) && q.Item == "" {
		return q.SelectParts(api.FromExecution(r))
	}
	parts := q.selectItems(r)
	if len(parts) == 0 && q.Text != "" {
		return q.selectByItemName(r)
	}
	return parts
}

// SelectParts is like [Query.Select] for the parts of one execution. It modifies the slice.
func (q Query) SelectParts(parts []api.Execution) []api.Execution {
	whole := api.ExecutionFilter{Member: q.Member, Reasons: q.Reasons} // one part is enough
	hidesSkips := len(q.States) == 0 && !q.Skipped
	if !slices.ContainsFunc(parts, func(x api.Execution) bool {
		return whole.Matches(&x) && (!hidesSkips || x.State != "skipped")
	}) {
		return nil
	}
	each := api.ExecutionFilter{
		From:   q.From,
		To:     q.To,
		Date:   q.Date,
		Key:    q.Key,
		By:     q.By,
		Params: q.Params,
		Text:   q.Text,
		States: q.States,
		Causes: q.Causes,
	}
	return slices.DeleteFunc(parts, func(x api.Execution) bool { return !each.Matches(&x) })
}

func (q Query) request() (*orrerypb.ListExecutionsRequest, error) {
	req := q.Filter.request()
	if !q.To.IsZero() && q.From.After(q.To) {
		return nil, orrery.Invalidf("from %s: expected a time before to, %s",
			q.From.UTC().Format(time.RFC3339), q.To.UTC().Format(time.RFC3339))
	}
	if q.Date != "" {
		date, err := orrery.ParseDate(q.Date)
		if err != nil {
			return nil, orrery.Invalidf("date %q: expected a date such as 2027-05-06", q.Date)
		}
		req.Date = int32(date)
	}
	req.Values = true
	req.Booking = q.Key
	req.By = q.By
	req.Member = q.Member
	req.Before = q.Before
	req.Open = len(q.States) > 0
	req.Real = len(q.States) == 0 && !q.Skipped
	for _, state := range q.States {
		outcome, known := executionStates[state]
		if !known {
			return nil, orrery.Invalidf("state %q: expected any of queued, running, backoff, cancelling, succeeded, failed, lost, cancelled and skipped", state)
		}
		req.Open = req.Open && outcome == orrery.OutcomeNone
		req.Outcomes = append(req.Outcomes, uint32(outcome))
	}
	if q.listsItems() && !req.Open { // an item may have another outcome than its execution
		req.Outcomes = outcomesWithItems(req.Outcomes)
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
