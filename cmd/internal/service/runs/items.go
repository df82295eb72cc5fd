package runs

import (
	"cmp"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/gate"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// ItemQuery selects among the items or members of one execution. The zero value selects all that were not
// settled before it.
type ItemQuery struct {
	States []string // any of these
	Text   string   // occurs in its name; case is ignored
	All    bool     // also those that earlier executions of its run have settled
}

// byUrgency is the order in which items are listed.
var byUrgency = []string{
	"failed", "lost", "backoff", "cancelling", "running", "cancelled", "queued", "skipped", "succeeded",
}

// onlyOfItems are the values of ItemState that are no State.
var onlyOfItems = []string{"open", "done", "not_started", "awaited", "away"}

// itemStates translates the words of a query. The error is Invalid for an unknown one.
func itemStates(words []string) (states []string, err error) {
	for _, word := range words {
		state := api.StatesOf(word)[0] // an item is waiting only while it is queued
		if !slices.Contains(byUrgency, state) && !slices.Contains(onlyOfItems, state) {
			return nil, check.Invalidf("state %q: expected any of %s", word, strings.Join(byUrgency, ", "))
		}
		states = append(states, state)
	}
	return states, nil
}

// isIn reports whether an item has one of some results of [itemStates].
func isIn(x api.Execution, states []string) bool {
	return slices.Contains(states, x.State) ||
		(slices.Contains(onlyOfItems, x.ItemState) && slices.Contains(states, x.ItemState))
}

// Items returns the items of an execution, or else its members: first those that have failed, last those
// that have succeeded.
func Items(c *gateway.Client, id string, q ItemQuery) ([]api.Execution, error) {
	execution, _, err := api.ParseExecutionID(id)
	if err != nil {
		return nil, err
	}
	states, err := itemStates(q.States)
	if err != nil {
		return nil, err
	}
	record, err := c.Execution(execution)
	if err != nil {
		return nil, err
	}
	text := strings.ToLower(q.Text)
	list := api.Items(record)
	if q.All || len(list) == 0 { // a follow-up for skipped items has none of its own
		list = api.AllItems(record)
	}
	if gate.AwaitsApproval(record) {
		asked, err := c.AskedItems(record.Id)
		if err != nil {
			return nil, err
		}
		list = api.AskedItems(record, asked)
	}
	all := slices.DeleteFunc(list, func(x api.Execution) bool {
		return (len(states) > 0 && !isIn(x, states)) ||
			!strings.Contains(strings.ToLower(cmp.Or(x.Item, x.NodeName)), text)
	})
	slices.SortStableFunc(all, func(a, b api.Execution) int {
		return slices.Index(byUrgency, a.State) - slices.Index(byUrgency, b.State)
	})
	return all, nil
}

func (q Query) listsItems() bool { return q.Items || q.Item != "" }

// selectItems is [Query.Select] for an execution with items. States and the member apply to each item that is listed.
func (q Query) selectItems(r *orrerypb.ExecutionRecord) []api.Execution {
	own := api.ExecutionFilter{Member: q.Member, States: q.States}
	q.Member = ""
	if !q.listsItems() {
		if own.Member != "" && len(r.GetSlots()) > 0 && !ranOn(r, own.Member) {
			// Without slots, the state has checked it.
			return nil
		}
		return q.SelectParts(api.FromExecution(r))
	}
	q.States = nil
	if len(q.SelectParts(api.FromExecution(r))) == 0 {
		return nil
	}
	return slices.DeleteFunc(api.ItemHistory(r), func(x api.Execution) bool {
		return (q.Item != "" && x.Item != q.Item) || !own.Matches(&x)
	})
}

// withSlots returns an execution from a list with its items, which lists omit. It has none if it has left
// the state since.
func withSlots(c *gateway.Client, r *orrerypb.ExecutionRecord) (*orrerypb.ExecutionRecord, error) {
	if !api.HasItems(r) {
		return r, nil
	}
	full, err := c.PeekExecution(r.GetId())
	if check.CodeOf(err) == check.NotFound {
		return r, nil
	} else if err != nil {
		return nil, err
	}
	full = proto.CloneOf(full)
	full.Values = r.GetValues()
	return full, nil
}

// ranOn reports whether an execution has an attempt on a member.
func ranOn(r *orrerypb.ExecutionRecord, member string) bool {
	return slices.ContainsFunc(r.GetSlots(), func(s *orrerypb.SlotRecord) bool {
		return slices.ContainsFunc(s.GetAttempts(), func(a *orrerypb.AttemptRecord) bool {
			return a.GetMember() == member
		})
	})
}

// outcomesWithItems returns the outcomes that an execution can have if one of its items has one of the given ones.
// Without any, it allows all.
func outcomesWithItems(outcomes []uint32) []uint32 {
	for _, o := range []execution.Outcome{
		execution.OutcomeNone, execution.OutcomeFailed, execution.OutcomeLost, execution.OutcomeCancelled,
	} {
		if len(outcomes) > 0 && !slices.Contains(outcomes, uint32(o)) {
			outcomes = append(outcomes, uint32(o))
		}
	}
	return outcomes
}

// valuesOfPart returns the values of an item that follows one of a parent. It returns the shared ones for any other
// part, and if its own are wrong or its version of the job is no longer kept.
func valuesOfPart(c *gateway.Client, r *orrerypb.ExecutionRecord, part int, shared []*orrerypb.Value) []*orrerypb.Value {
	if part >= len(r.GetSlots()) || r.Slots[part].GetItem().GetSource() == nil {
		return shared
	}
	view, _ := c.JobWithFormer(r.JobName) // it may have been deleted
	for _, version := range append([]*orrerypb.JobRecord{view.GetRecord()}, view.GetFormer()...) {
		if version.GetUid() != r.Uid || version.GetVersion() != r.JobVersion {
			continue
		}
		job := wire.ToJob(version.GetJob())
		if own, err := store.ValuesOfSlot(&job, r, r.Slots[part].Item); err == nil {
			return store.ShowValues(own)
		}
	}
	return shared
}
