package promise

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/anishathalye/porcupine"
	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// jobsLinearizable treats each job as a register and checks that there is an order of all
// its operations in which every answer is right, and each operation takes place between
// its request and its answer. Jobs are independent and checked one by one. Reads without
// the consistent option may be stale and are left out, and so are jobs that the cluster
// deletes by itself.
func jobsLinearizable(t *checker) {
	c := &clientOps{
		checker:      t,
		byJob:        map[string][]porcupine.Operation{},
		definitions:  definitions{},
		selfDeleting: map[string]bool{},
	}
	for i := range t.Requests {
		r := t.Requests[i]
		if t.API {
			r = asAPIResponse(r)
		}
		c.addRequest(&r)
	}
	for i := range t.Commits {
		c.addJointWrites(&t.Commits[i])
	}
	for _, name := range c.names {
		if ops := c.byJob[name]; t.covers(name) && !c.selfDeleting[name] && len(ops) > 0 {
			t.checkRegister(name, ops)
		}
	}
}

// checkRegister checks the operations on one job.
func (t *checker) checkRegister(name string, ops []porcupine.Operation) {
	ok, decided := linearizable(ops)
	if !decided {
		t.notes = append(t.notes, fmt.Sprintf(
			"the answers about %s (%d requests) have too many possible orders to check",
			name, len(ops),
		))
		return
	}
	t.checks += len(ops)
	if ok {
		return
	}
	fail, former := firstImpossible(ops)
	op, at := fail.Input.(operation), time.Duration(fail.Return)
	text := fmt.Sprintf("%s got an answer at %s about job %s: %s; sent at %s, it fits no order of the earlier requests and answers",
		op.request.Client, moment(at), name, op.text(fail.Output.(outcome)), moment(fail.Call))
	if former != nil {
		before := former.Input.(operation)
		text += fmt.Sprintf(" (the answer before went to %s at %s: %s)",
			before.request.Client, moment(former.Return), before.text(former.Output.(outcome)))
	}
	t.violation(at, "%s", text)
}

// firstImpossible returns the first answer that fits no order, and the last answer given
// before that one was requested, or nil. An operation in progress at that time may or may
// not have taken effect.
func firstImpossible(ops []porcupine.Operation) (fail, former *porcupine.Operation) {
	answered := slices.DeleteFunc(slices.Clone(ops), func(o porcupine.Operation) bool {
		return !o.Output.(outcome).known
	})
	slices.SortStableFunc(answered, func(a, b porcupine.Operation) int { return cmp.Compare(a.Return, b.Return) })
	first, _ := slices.BinarySearchFunc(answered, true, func(o porcupine.Operation, _ bool) int {
		if ok, decided := linearizable(upTo(ops, o.Return)); ok || !decided {
			return -1
		}
		return 1
	})
	first = min(first, len(answered)-1) // only if the search gave up
	fail = &answered[first]
	for i := range answered[:first] {
		if answered[i].Return <= fail.Call {
			former = &answered[i]
		}
	}
	return fail, former
}

// upTo returns the operations as known at a given time.
func upTo(ops []porcupine.Operation, at int64) []porcupine.Operation {
	var known []porcupine.Operation
	for _, o := range ops {
		switch {
		case o.Call > at:
			continue
		case o.Return > at && o.Input.(operation).verb == readJob:
			continue
		case o.Return > at:
			o.Return = math.MaxInt64
			o.Output = outcome{}
		}
		known = append(known, o)
	}
	return known
}

// clientOps has the operations of clients, by job.
type clientOps struct {
	*checker
	names        []string // in order of appearance
	byJob        map[string][]porcupine.Operation
	definitions  definitions
	selfDeleting map[string]bool // jobs that can disappear without a delete
}

// addRequest adds a request.
func (c *clientOps) addRequest(r *Request) {
	answer := r.Response.GetAnswer()
	out := outcome{
		known:   r.Answered >= 0 && r.Response != nil,
		code:    check.Code(answer.GetCode()),
		changed: answer.GetChanged(),
	}
	out.uid = answer.GetUid()
	out.version = answer.GetVersion()
	switch out.code {
	case "":
	case check.Unknown, check.Internal:
		out.known = false
	case check.Unavailable:
		if out.known && r.Tries == 1 {
			return // it did not happen
		}
		out.known = false
	default:
		out.known = out.known && r.Tries == 1 // a refusal only covers the last try
	}
	op := operation{request: r}
	switch b := r.Request.GetBody().(type) {
	case *orrerypb.Request_PutJob:
		job := b.PutJob.GetJob()
		op.verb = putJob
		op.check = b.PutJob.GetCheckVersion()
		op.definition = c.definitions.number(job)
		op.disabled = job.GetDisabled()
		if job.GetEphemeral() || job.GetExpiresAtNs() != 0 {
			c.selfDeleting[job.GetName()] = true
		}
		c.add(job.GetName(), op, out)
	case *orrerypb.Request_DeleteJob:
		op.verb = deleteJob
		op.check = b.DeleteJob.GetCheckVersion()
		c.add(b.DeleteJob.GetName(), op, out)
	case *orrerypb.Request_Toggle:
		op.verb = setJob
		op.check = b.Toggle.GetCheckVersion()
		op.disabled = !b.Toggle.GetEnabled()
		if b.Toggle.GetFlip() {
			op.verb = flipJob
		}
		c.add(b.Toggle.GetName(), op, out)
	case *orrerypb.Request_GetJob:
		op.verb = readJob
		if b.GetJob.GetConsistent() && out.known {
			c.addRead(b.GetJob.GetName(), op, out, r.Response.GetJobs())
		}
	case *orrerypb.Request_ListJobs:
		op.verb = readJob
		if b.ListJobs.GetConsistent() && out.known && out.code == "" {
			c.addList(op, out, b.ListJobs)
		}
	}
}

// addJointWrites adds what the batches, renames and detaches of a commit have done to each job. Their answers do not
// say that, so each counts at the moment of the commit.
func (c *clientOps) addJointWrites(commit *Commit) {
	write := func(name string, leaves register) {
		r := &Request{Client: "a batch, rename or detach", Sent: commit.At, Answered: commit.At}
		c.add(name, operation{request: r, verb: jointWrite, leaves: leaves}, outcome{known: true, register: leaves})
	}
	batched := map[string]int{} // the numbers of the definitions
	for i, command := range commit.Entry.GetCommands() {
		if !effective(commit, i) {
			continue
		}
		for _, put := range command.GetWriteJobs().GetPuts() {
			batched[put.GetJob().GetName()] = c.definitions.number(put.GetJob())
		}
		for _, gone := range command.GetWriteJobs().GetDeletes() {
			write(gone.GetName(), register{})
		}
		if rename := command.GetRenameJob(); rename != nil {
			write(rename.GetJob(), register{})
		}
	}
	for _, e := range commit.Events {
		name := e.GetJob()
		if e.GetKind() != store.EventJobPut || (batched[name] == 0 && !c.isRewrite(e)) {
			continue
		}
		def := c.ledger().byUID[job.UID(e.GetUid())].version(e.GetVersion()).def
		c.selfDeleting[name] = c.selfDeleting[name] || def.Ephemeral || !def.ExpiresAt.IsZero()
		write(name, register{true, e.GetUid(), e.GetVersion(), def.Disabled, batched[name]})
	}
}

// add adds an operation. If its end is unknown, it lasts forever.
func (c *clientOps) add(name string, op operation, out outcome) {
	o := porcupine.Operation{Input: op, Call: int64(op.request.Sent), Output: out, Return: int64(op.request.Answered)}
	if !out.known {
		o.Output = outcome{}
		o.Return = math.MaxInt64
	}
	if _, met := c.byJob[name]; !met {
		c.names = append(c.names, name)
	}
	c.byJob[name] = append(c.byJob[name], o)
}

// addRead adds the result of reading a job.
func (c *clientOps) addRead(name string, op operation, out outcome, jobs []*orrerypb.JobView) {
	for _, view := range jobs {
		out.register = register{
			exists: true, uid: view.GetRecord().GetUid(), version: view.GetRecord().GetVersion(),
			disabled: view.GetState().GetDisabled(), definition: c.definitions.number(view.GetRecord().GetJob()),
		}
	}
	c.add(name, op, out)
}

// addList adds the result of a list: for each job in it, and for each job that it would
// contain if the job existed. Filtered or sorted lists say nothing about the latter.
func (c *clientOps) addList(op operation, out outcome, list *orrerypb.ListJobsRequest) {
	jobs := op.request.Response.GetJobs()
	for i, view := range jobs {
		c.addRead(view.GetRecord().GetJob().GetName(), op, out, jobs[i:i+1])
	}
	plain := list.GetQuery() == "" && len(list.GetMetadata()) == 0 &&
		len(list.GetLabels()) == 0 && list.GetStatus() == "" &&
		list.GetDisabled() == 0 && (list.GetSort() == "" || list.GetSort() == "name") &&
		!list.GetDescending() && list.GetStart() == 0
	if !plain {
		return
	}
	whole := uint64(len(jobs)) == op.request.Response.GetTotal()
	shown := func(name string) bool {
		return slices.ContainsFunc(jobs, func(v *orrerypb.JobView) bool {
			return v.GetRecord().GetJob().GetName() == name
		})
	}
	out.code = check.NotFound
	for _, name := range c.names {
		if !shown(name) && (whole || (len(jobs) > 0 && name < jobs[len(jobs)-1].GetRecord().GetJob().GetName())) {
			c.add(name, op, out)
		}
	}
}

// register is what clients can know about the job of a given name. The zero value means
// that there is none.
type register struct {
	exists     bool
	uid        uint64 // 0: no client knows it
	version    uint64
	disabled   bool
	definition int // its number in definitions, without disabled; 0: the cluster has rewritten it
}

// operation is a read or write of the register by a client.
type operation struct {
	request    *Request
	verb       verb
	check      uint64   // the required version; 0: any
	definition int      // of a put
	disabled   bool     // for put and set
	leaves     register // of a joint write
}

type verb uint8

const (
	putJob verb = iota
	deleteJob
	setJob  // on or off
	flipJob // toggle
	readJob
	jointWrite // see addJointWrites
)

// outcome is the answer to the client.
type outcome struct {
	known    bool // false: it may or may not have taken effect
	code     check.Code
	changed  bool
	register // the job in the answer
}

// step reports whether an operation with this outcome is possible in a state, and returns
// the next state. An operation that may have had no effect can be put last, where
// nothing sees it.
func step(state register, op operation, out outcome) (bool, register) {
	switch {
	case op.verb == jointWrite:
		return true, op.leaves
	case !out.known:
		return true, op.effect(state, 0)
	case out.code == check.NotFound && op.verb != putJob:
		return !state.exists, state
	case out.code != "":
		return true, state // refused because of the version or another reason
	case op.verb == readJob:
		return state.agrees(out.register) && cmp.Or(state.definition, out.definition) == out.definition &&
			state.disabled == out.disabled, state.withUID(out.uid)
	case !out.changed:
		return op.verb == setJob && state.agrees(out.register) && state.disabled == op.disabled, state.withUID(out.uid)
	}
	next := op.effect(state, out.uid)
	switch {
	case next == state: // it had nothing to change
		return false, state
	case op.verb == deleteJob:
		return state.agrees(out.register), next
	case next.version != out.version, state.exists && state.uid != 0 && state.uid != out.uid:
		return false, state
	}
	return true, next
}

// effect returns the state after an operation, which is unchanged if it would be refused.
func (op operation) effect(s register, uid uint64) register {
	if op.check != 0 && (!s.exists || s.version != op.check) {
		return s
	}
	switch {
	case op.verb == putJob:
		next := register{exists: true, uid: uid, version: 1, disabled: op.disabled, definition: op.definition}
		if s.exists {
			next.version = s.version + 1
			next.uid = max(s.uid, uid)
		}
		return next
	case !s.exists || (op.verb == setJob && s.disabled == op.disabled):
		return s
	case op.verb == deleteJob:
		return register{}
	case op.verb == setJob, op.verb == flipJob:
		s = s.withUID(uid)
		s.version = s.version + 1
		s.disabled = !s.disabled
	}
	return s
}

// agrees reports whether a state matches an answer.
func (s register) agrees(reported register) bool {
	return s.exists && s.version == reported.version && (s.uid == 0 || s.uid == reported.uid)
}

// withUID returns the state with a uid that a client now knows.
func (s register) withUID(uid uint64) register {
	if s.exists && s.uid == 0 {
		s.uid = uid
	}
	return s
}

// linearizable reports whether the operations on one register can be ordered so that every
// answer is right. The search may be endless, so it gives up after a fixed number of
// steps, independent of any clock.
func linearizable(ops []porcupine.Operation) (ok, decided bool) {
	const patience = 200_000
	steps := 0
	ok = porcupine.CheckOperations(porcupine.Model{
		Init: func() any { return register{} },
		Step: func(state, input, output any) (bool, any) {
			steps++
			if steps > patience {
				return false, state
			}
			return stepAny(state, input, output)
		},
		Hash: func(state any) uint64 {
			s := state.(register)
			return s.version*31 + uint64(s.definition)*7 + s.uid
		},
	}, ops)
	return ok, ok || steps <= patience
}

func stepAny(state, input, output any) (bool, any) {
	return step(state.(register), input.(operation), output.(outcome))
}

// definitions numbers the definitions of jobs.
type definitions map[string]int

// number returns the number of a definition. It ignores whether the job is enabled, which
// a toggle changes.
func (d definitions) number(job *orrerypb.Job) int {
	plain := job
	if job.GetDisabled() {
		plain = proto.CloneOf(job)
		plain.Disabled = false
	}
	text, err := proto.MarshalOptions{Deterministic: true}.Marshal(plain)
	if err != nil {
		panic("promise: marshal a job: " + err.Error())
	}
	n, known := d[string(text)]
	if !known {
		n = len(d) + 1
		d[string(text)] = n
	}
	return n
}

// text describes an operation and its answer.
func (op operation) text(out outcome) string {
	if op.verb == readJob || op.verb == jointWrite {
		return out.text()
	}
	asked, _, _ := strings.Cut(requestText(op.request.Request), " ")
	if op.check != 0 {
		asked += fmt.Sprintf(" of version %d", op.check)
	}
	return asked + ": " + out.text()
}

func (o outcome) text() string {
	switch {
	case !o.known:
		return "nothing"
	case o.code != "":
		return string(o.code)
	}
	text := fmt.Sprintf("version %d", o.version)
	if o.disabled {
		text += ", disabled"
	}
	return text
}
