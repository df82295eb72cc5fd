// Package requests stores the answers to clients' commands, so that a retry gets the first answer instead of a second
// effect.
package requests

import (
	"cmp"

	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/peek"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/teams"
)

// Answered returns the earlier answer to the current command, or nil if it is new. issued is when the client first sent
// it, in Unix nanoseconds. A request from before the oldest kept answer gets Unknown: its own answer may be forgotten.
func Answered(c *apply.Context, issued int64) *orrerypb.Answer {
	if record := load(c.KV, c.Request); record != nil {
		return record.Answer
	}
	if issued < c.Meta.RequestFloorNs {
		return apply.Refuse(check.Unknown,
			"request %q was first sent so long ago that its answer may be forgotten; read what became of it", c.Request)
	}
	return nil
}

// Remember stores the answer to the current command, unless it is Unavailable: an outdated command is sent again under
// the same id.
func Remember(c *apply.Context, among teams.Teams, issued int64, answer *orrerypb.Answer) {
	if check.Code(answer.Code) == check.Unavailable {
		return
	}
	c.KV.Put(records.Requests.Key(c.Request), records.Encode(&orrerypb.RequestRecord{
		RequestId: c.Request,
		Answer:    answer,
		AtNs:      c.At,
		IssuedNs:  issued,
		Index:     c.Index,
		Scope:     askingTeam(c, among),
	}))
	c.KV.Put(records.RequestAges.Key(issued, c.Request), "")
	c.Meta.Requests++
}

// askingTeam returns the team that an answer counts for: one in which the author acts, even if the command was refused
// for reaching into another.
func askingTeam(c *apply.Context, among teams.Teams) string {
	if !among.Exist() {
		return ""
	}
	if c.Rights.May(access.RoleRun, c.Scope) {
		return among.Of(c.Scope)
	}
	scopes := append(c.Rights.Where(access.RoleRun), c.Rights.Where(access.RolePing)...)
	return among.Of(cmp.Or(scopes...))
}

// Forget drops an answer, given its key in [records.RequestAges]. From then on, requests that are as old or older get
// the answer Unknown.
func Forget(c *apply.Context, ageKey string) {
	issued, id := records.RequestAges.Split(ageKey)
	c.KV.Del(ageKey)
	c.KV.Del(records.Requests.Key(id))
	c.Meta.Requests--
	c.Meta.RequestFloorNs = max(c.Meta.RequestFloorNs, issued+1)
}

// Succeeded returns the stored answer to a request, or nil unless that request has succeeded.
func Succeeded(t *kv.Tx, id string) *orrerypb.Answer {
	if answer := load(t, id).GetAnswer(); answer.GetCode() == "" {
		return answer
	}
	return nil
}

func load(t *kv.Tx, id string) *orrerypb.RequestRecord {
	return records.Load[orrerypb.RequestRecord](t, records.Requests.Key(id))
}

var (
	requestScope  = peek.FieldOf((*orrerypb.RequestRecord)(nil), "scope")
	requestIssued = peek.FieldOf((*orrerypb.RequestRecord)(nil), "issued_ns")
)

// Table is the answers as the teams share them. A row's age is its key in [records.RequestAges].
var Table = &kv.Table{Space: records.Requests.Prefix, Read: func(key, value string) (kv.Row, bool) {
	age := records.RequestAges.Key(int64(peek.Number(value, requestIssued)), records.Requests.Name(key))
	return kv.Row{Owner: peek.Bytes(value, requestScope), Size: 1, Age: age}, true
}}
