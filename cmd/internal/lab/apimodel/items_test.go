package apimodel

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"
)

// list models one run of a job with items, through all its repairs. They run one at a time, and a failure stops them.
type list struct {
	needsApproval bool

	states   []string // by index, as item_state has them
	asked    []int    // the items of the latest execution, until it is approved
	rejected bool     // the latest execution was
}

const listLength = 4

func (l *list) isOpen() bool { return l.asked != nil || slices.Contains(l.states, "open") }

// left returns the items that need a repair.
func (l *list) left() (left []int) {
	for i, state := range l.states {
		if state == "failed" || state == "cancelled" || state == "not_started" {
			left = append(left, i)
		}
	}
	return left
}

func (l *list) start(chosen []int) {
	l.asked = chosen
	l.rejected = false
	if !l.needsApproval {
		l.approve()
	}
}

func (l *list) approve() {
	for _, i := range l.asked {
		l.states[i] = "open"
	}
	l.asked = nil
}

// end ends the item that runs, if any.
func (l *list) end(state string) {
	for i := range l.states {
		if l.states[i] != "open" {
			continue
		}
		l.states[i] = state
		if state == "succeeded" {
			return
		}
		state = "not_started"
	}
}

// request applies one of [listRequests], and reports whether it is accepted.
func (l *list) request(name string, item int) bool {
	mayRepair := !l.isOpen() && slices.Contains(l.left(), item)
	switch {
	case name == "approve" && l.asked != nil:
		l.approve()
	case name == "reject" && l.asked != nil:
		l.asked = nil
		l.rejected = true
	case name == "cancel" && l.states[item] == "open":
		l.states[item] = "cancelled"
	case name == "retry all" && !l.isOpen() && l.left() != nil:
		l.start(l.left())
	case name == "retry" && mayRepair:
		l.start([]int{item})
	case (name == "done" || name == "skipped") && mayRepair:
		l.states[item] = name
		l.rejected = false
	default:
		return false
	}
	return true
}

// String returns the state of the latest execution, with the items that it asks to run, or the state of each item.
func (l *list) String() string {
	switch {
	case l.asked != nil:
		return fmt.Sprint("queued ", l.asked)
	case l.rejected:
		return "cancelled []"
	case l.isOpen():
		return fmt.Sprint("running ", l.states)
	case l.left() != nil:
		return fmt.Sprint("failed ", l.states)
	}
	return fmt.Sprint("succeeded ", l.states)
}

// listRequests has the route and the body of each request. N stands for the item.
var listRequests = map[string]struct{ route, body string }{
	"approve":   {"approve", ""},
	"reject":    {"reject", ""},
	"retry all": {"retry", ""},
	"retry":     {"items:retry", `{"items": ["N"]}`},
	"cancel":    {"items:cancel", `{"items": ["N"]}`},
	"done":      {"items:done", `{"items": ["#N"]}`},
	"skipped":   {"items:done", `{"items": ["N"], "skip": true}`},
}

func TestItemsAndApprovalsAgreeWithTheirModel(t *testing.T) {
	actions := append([]string{"succeeded", "failed", "restart"}, slices.Sorted(maps.Keys(listRequests))...)
	rapid.Check(t, func(t *rapid.T) {
		w := newWorld()
		l := &list{needsApproval: rapid.Bool().Draw(t, "approval"), states: slices.Repeat([]string{"open"}, listLength)}
		w.ask("PUT", "/v1/jobs/a", text(map[string]any{
			"schedule": "@manually", "command": "hang", "approval": l.needsApproval,
			"each": listLength, "parallel": 1, "stop_after": "1%",
		}), nil)
		id := w.ask("POST", "/v1/jobs/a/run", "", nil).Header().Get("X-Orrery-Execution")
		w.ask("POST", "/v1/executions/"+id+"/approve", "", nil)
		for range 30 {
			w.pass(time.Second)
			if got := describeList(t, w, id); got != l.String() {
				t.Fatalf("execution %s is %s, want %s", id, got, l)
			}
			switch action := rapid.SampledFrom(actions).Draw(t, "action"); action {
			case "succeeded", "failed":
				execution, _ := strconv.ParseUint(id, 10, 64)
				w.finish(execution, action == "succeeded")
				l.end(action)
			case "restart":
				if err := w.restart(); err != nil {
					t.Fatal(err)
				}
			default:
				r, item := listRequests[action], rapid.IntRange(0, listLength-1).Draw(t, "item")
				body := strings.Replace(r.body, "N", strconv.Itoa(item), 1)
				answer := w.ask("POST", "/v1/executions/"+id+"/"+r.route, body, nil)
				if accepted := l.request(action, item); accepted != (answer.Code == 200) || answer.Code >= 500 {
					t.Fatalf("answered %d %s, want accepted: %t", answer.Code, answer.Body, accepted)
				}
				id = cmp.Or(answer.Header().Get("X-Orrery-Execution"), id)
			}
		}
	})
}

// describeList returns what the API shows of an execution, in the form of [list.String].
func describeList(t *rapid.T, w *world, id string) string {
	var whole []struct{ State string }
	var parts []struct {
		Item  string
		Index int
		State string `json:"item_state"`
	}
	for route, into := range map[string]any{"": &whole, "/items?all": &parts} {
		answer := w.ask("GET", "/v1/executions/"+id+route, "", nil)
		if err := json.Unmarshal(answer.Body.Bytes(), into); err != nil {
			t.Fatalf("%v in %s", err, answer.Body)
		}
	}
	states := make([]string, len(parts))
	for i, part := range parts {
		if whole[0].State == "queued" {
			states[i] = part.Item
		} else {
			states[part.Index] = part.State
		}
	}
	return fmt.Sprint(whole[0].State, " ", states)
}
