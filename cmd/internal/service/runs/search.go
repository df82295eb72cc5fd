package runs

import (
	"path"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/explain"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/schedule"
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
	Jobs   string // a pattern as in [path.Match], for any name of their job; "": all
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

	renamed     map[uint64]bool // see [Query.renamedJobs]
	aliases     gateway.Names   // see [Query.otherNames]
	only        *unrepaired     // nil: any
	mayMeanItem *atomic.Bool    // see [Query.noteItemParam]
}

// Search scans the history from the newest execution back and only as far as needed, so that a search for last night's
// failures does not read a year of it. It continues in the archive, and warns of what cannot be read there.
func Search(c *gateway.Client, q Query) (api.ExecutionList, error) {
	q.mayMeanItem = new(atomic.Bool)
	q.States = api.StatesOf(q.States...)
	search := q.search
	if slices.Contains(q.States, api.StateUnrepaired) {
		search = q.searchUnrepaired
	}
	list, err := search(c)
	if err == nil && len(list.Executions) == 0 && q.Before == 0 && q.mayMeanItem.Load() {
		c.Warn("", "a filter by parameter does not match the items of a job with each; filter by item (--item) for those")
	}
	return list, err
}

func (q Query) search(c *gateway.Client) (list api.ExecutionList, err error) {
	req, err := q.request()
	if err != nil {
		return list, err
	}
	q.renamed, err = q.renamedJobs(c)
	if err != nil {
		return list, err
	}
	q.aliases, err = q.otherNames(c)
	if err != nil {
		return list, err
	}
	kept, err := q.searchState(c, req)
	switch {
	case check.CodeOf(err) == check.NotFound && !req.Open && !q.NoArchive:
		return q.searchDeletedJob(c, err)
	case err != nil:
		return list, err
	case req.Open:
		return q.listOf(kept.History, kept), nil
	case q.NoArchive:
		kept.Missing, err = c.WithoutArchive(q.From, kept.CompleteSince, false)
		return q.listOf(kept.History, kept), err
	case q.Job != "":
		return q.continueJob(c, kept)
	}
	return q.continueAllJobs(c, kept)
}

// keptPage is the page that the state has.
type keptPage struct {
	gateway.History
	parts map[*orrerypb.ArchiveRow][]api.Execution // that the query selects of each row
}

func (q Query) searchState(c *gateway.Client, req *orrerypb.ListExecutionsRequest) (kept keptPage, err error) {
	var all []api.Execution
	var records []*orrerypb.ExecutionRecord
	starts := []int{0} // of each record's parts in all
	scanned := 0
	full := func() bool {
		return len(records) >= q.Limit || (q.listsItems() && len(all) >= maxListed) || scanned >= scanPerSearch
	}
	for ; !full(); scanned += gateway.ScanPerRequest {
		req.Limit = uint64(min(q.Limit-len(records), gateway.PageSize))
		if slices.Contains(req.Outcomes, uint32(execution.OutcomeNone)) ||
			q.Text != "" || len(q.Params) > 0 || q.Item != "" || q.Jobs != "" || q.only != nil {
			req.Limit = max(req.Limit, minSiftedPage)
		}
		found, next, err := c.SearchExecutions(req)
		if err != nil {
			return kept, err
		}
		for i, r := range found {
			if !q.selectsJob(r.GetJobName(), r.GetUid(), r.GetCreatedNs()) || (q.only != nil && !q.only.has(r)) {
				continue
			}
			if q.needsSlots(r) {
				scanned += int(r.GetProgress().GetSlots())
				if r, err = withSlots(c, r); err != nil {
					return kept, err
				}
			}
			parts := q.Select(r)
			if len(parts) > 0 {
				records, all = append(records, r), append(all, parts...)
				starts = append(starts, len(all))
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
	kept.parts = map[*orrerypb.ArchiveRow][]api.Execution{}
	for i, r := range records {
		row := &orrerypb.ArchiveRow{Body: &orrerypb.ArchiveRow_Execution{Execution: r}}
		kept.Rows = append(kept.Rows, row)
		kept.parts[row] = all[starts[i]:starts[i+1]]
	}
	kept.More = req.Before
	kept.CompleteSince, err = c.CompleteSince(req)
	return kept, err
}

// listOf converts a page, some of whose rows are the state's.
func (q Query) listOf(h gateway.History, kept keptPage) api.ExecutionList {
	list := api.ExecutionList{Executions: []api.Execution{}, More: h.More, CompleteSince: h.CompleteSince, Gaps: h.Gaps}
	for i, row := range h.Rows {
		if q.listsItems() && len(list.Executions) >= maxListed {
			list.More = h.Rows[i-1].GetExecution().GetId()
			break
		}
		parts, isKept := kept.parts[row]
		if !isKept {
			parts = q.Select(row.GetExecution())
		}
		list.Executions = append(list.Executions, parts...)
	}
	return list
}

// Select returns the parts of an execution that the query selects, whatever its job, Limit and Before. The store only
// narrows the candidates. Secret values are masked first, so no search
// reveals one.
func (q Query) Select(r *orrerypb.ExecutionRecord) []api.Execution {
	if r.Values == nil { // a record from the archive may have only those that were given
		r.Values = store.ShowValues(wire.ToGiven(r.GetGiven()).List())
	}
	if len(q.Reasons) > 0 && !slices.Contains(q.Reasons, r.GetReason()) {
		return nil
	}
	q.Reasons = nil // a part has the reason of its last attempt, which may differ
	if !api.HasItems(r) && q.Item == "" {
		return q.SelectParts(api.FromExecution(r))
	}
	q.noteItemParam(r)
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
		return nil, check.Invalidf("from %s: expected a time before to, %s",
			q.From.UTC().Format(time.RFC3339), q.To.UTC().Format(time.RFC3339))
	}
	if _, err := path.Match(q.Jobs, ""); err != nil {
		return nil, check.Invalidf("jobs %q: expected a pattern such as etl-*", q.Jobs)
	}
	if q.Job != "" && q.Jobs != "" {
		return nil, check.Invalidf("job and jobs: expected only one of them")
	}
	if q.Date != "" {
		date, err := schedule.ParseDate(q.Date)
		if err != nil {
			return nil, check.Invalidf("date %q: expected a date such as 2027-05-06", q.Date)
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
			return nil, check.Invalidf("state %q: expected any of queued, running, backoff, cancelling, succeeded, failed, lost, cancelled and skipped", state)
		}
		req.Open = req.Open && outcome == execution.OutcomeNone
		req.Outcomes = append(req.Outcomes, uint32(outcome))
	}
	if q.listsItems() && !req.Open { // an item may have another outcome than its execution
		req.Outcomes = outcomesWithItems(req.Outcomes)
	}
	for _, cause := range q.Causes {
		i := slices.Index(Causes, cause)
		if i < 0 {
			return nil, check.Invalidf("cause %q: expected any of %s", cause, strings.Join(Causes, ", "))
		}
		req.Causes = append(req.Causes, uint32(i)+1)
	}
	for _, reason := range q.Reasons {
		if !slices.Contains(execution.Reasons, execution.Reason(reason)) {
			return nil, check.Invalidf("reason %q: expected any of %s", reason, reasons)
		}
		req.Reasons = append(req.Reasons, reason)
	}
	return req, nil
}

// reasons lists all reasons for an outcome, for error messages.
var reasons = func() string {
	var names []string
	for _, reason := range execution.Reasons {
		names = append(names, string(reason))
	}
	return strings.Join(names, ", ")
}()

// Causes lists the causes of executions, in the order of CauseKind.
var Causes = func() (names []string) {
	for kind := execution.CauseScheduled; kind <= execution.CausePing; kind++ {
		names = append(names, kind.String())
	}
	return names
}()
