package httpapi

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"iter"
	"maps"
	"math"
	"net/http"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/definition"
	"github.com/orrery-scheduler/orrery/cmd/internal/text"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// pruneParams say which jobs a list replaces. The body may set them too.
type pruneParams struct {
	Prune      bool   `query:"prune" doc:"delete all jobs that are not in the list, except those with a scope"`
	Scope      string `query:"scope" doc:"scope that the jobs of the list belong to"`
	PruneScope bool   `query:"prune_scope" doc:"delete all jobs of the scope that are not in the list"`
}

type planParams struct {
	pruneParams
	Next   int  `query:"next" max:"10" doc:"number of due times to return for each job, at most 10"`
	DryRun bool `query:"dry_run" doc:"-"`
}

// applyParams differs from planParams only in its documentation.
type applyParams struct {
	pruneParams
	Next   int  `query:"next" max:"10" doc:"-"`
	DryRun bool `query:"dry_run" doc:"only plan the changes, like /v1/jobs:plan"`
}

// planJobs returns the changes that applying a list of jobs would make.
func (a *API) planJobs(c *call, q planParams) error {
	end, err := c.acquireList()
	if err != nil {
		return err
	}
	defer end()
	d, err := a.readList(c, q)
	if err != nil {
		return err
	}
	return c.plan(d.planned, false)
}

// applyJobs writes calendars, pauses and resources one by one, and then changes the jobs atomically. Only a list that is too
// long for a log entry is applied job by job.
//
// The state stores the response under the idempotency key, so a retry does not undo what others have changed since.
func (a *API) applyJobs(c *call, q applyParams) error {
	if q.DryRun {
		return a.planJobs(c, planParams(q))
	}
	end, err := c.acquireList()
	if err != nil {
		return err
	}
	defer end()
	d, err := a.readList(c, planParams(q))
	if err != nil {
		if first := c.earlier("").GetMemo(); first != nil {
			return c.plan(retriedPlan(nil, first), true)
		}
		return err
	}
	c.extendDeadline(bulkTimeout)
	all, own, err := d.asOneRequest()
	if err != nil {
		return err
	}
	knowsLists := store.KnowsLists(d.version)
	if (all == nil || d.named != nil) && knowsLists {
		if first := c.earlier("").GetMemo(); first != nil {
			return c.plan(retriedPlan(d.changes, first), true)
		}
	}
	written, err := c.writeAllNamed(d.named)
	if err != nil {
		return err
	}
	if all == nil || !knowsLists {
		if err := a.applyEach(c, d); err != nil {
			return err
		}
		all = &orrerypb.WriteJobsRequest{}
	}
	if knowsLists {
		all.Memo = own
		first, err := c.writeAll(all)
		if reason, refused := strings.CutPrefix(fmt.Sprint(err), nothingChanged); refused && written > 0 {
			return orrery.Errorf(orrery.CodeOf(err), "the other definitions were written, but no job: %s", reason)
		} else if err != nil {
			return err
		}
		if !bytes.Equal(first, own) {
			return c.plan(retriedPlan(d.changes, first), true)
		}
	}
	c.extendDeadline(bulkTimeout)
	return c.plan(d.planned, true)
}

// writeAllNamed makes the changes in order, until one fails. Each requires that its definition is unchanged since the
// comparison.
func (c *call) writeAllNamed(changes []namedChange) (written int, err error) {
	for _, n := range changes {
		if n.Action == api.ActionNone {
			continue
		}
		if err := c.writeNamed(&orrerypb.WriteNamed{Named: n.named, CheckVersion: cmp.Or(n.Version, wire.NoJob)}); err != nil {
			return written, orrery.Errorf(orrery.CodeOf(err), "%s %s %q: %v; only the %d definitions before it were written", n.Action, n.Kind, n.Name, err, written)
		}
		written++
	}
	return written, nil
}

const (
	nothingChanged = "nothing was changed: "

	// maxMemo limits the response that is stored for retries: about a thousand changes.
	maxMemo = 64 << 10

	// maxJobsBytes is the space for jobs in one request, after its memo and the Gateway's additions.
	maxJobsBytes = actors.MaxRequest - maxMemo - 4<<10
)

// asOneRequest returns the changes as one request, or nil if they do not fit in one. memo is the response to store for
// retries: the changes without their values. If there are too many it is empty, and a retry correctly reports that
// nothing changes.
func (d *planner) asOneRequest() (all *orrerypb.WriteJobsRequest, memo []byte, err error) {
	all, memo = &orrerypb.WriteJobsRequest{}, []byte("[")
	remember := func(change api.Change) {
		text, _ := json.Marshal(change) // strings never fail
		memo = append(append(memo, text...), ',')
	}
	for _, n := range d.named {
		remember(api.Change{Kind: n.Kind, Name: n.Name, Action: n.Action, Fields: n.Fields})
	}
	size := 0
	for _, l := range d.changes {
		if d.ctx.Err() != nil {
			return nil, nil, errClientGone
		}
		w, one := d.decode(l), &orrerypb.WriteJobsRequest{}
		switch {
		case w.writes():
			one.Puts = append(one.Puts, &orrerypb.PutJobRequest{Job: wire.FromJob(w.job), CheckVersion: cmp.Or(w.version, wire.NoJob), Tally: w.tally})
		case l.deletes:
			one.Deletes = append(one.Deletes, &orrerypb.JobRequest{Name: w.name, CheckVersion: w.version})
		default:
			continue
		}
		if size += proto.Size(one); size <= maxJobsBytes {
			all.Puts, all.Deletes = append(all.Puts, one.Puts...), append(all.Deletes, one.Deletes...)
		}
		if len(memo) < maxMemo {
			remember(api.Change{Name: w.name, Action: w.action, Fields: w.fields})
		} else if size > maxJobsBytes {
			break
		}
	}
	if size > maxJobsBytes {
		all = nil
	}
	if len(memo) >= maxMemo {
		return all, []byte("[]"), nil
	}
	return all, append(bytes.TrimSuffix(memo, []byte(",")), ']'), nil
}

// writeAll makes all changes atomically. It returns the memo of the first request with this idempotency key.
func (c *call) writeAll(all *orrerypb.WriteJobsRequest) (memo []byte, err error) {
	request := &orrerypb.Request{Body: &orrerypb.Request_WriteJobs{WriteJobs: all}}
	if err := c.addIdentity("", request); err != nil {
		return nil, err
	}
	if len(all.Puts)+len(all.Deletes) == 0 && request.RequestId == "" {
		return all.Memo, nil
	}
	each := func(log func(action, job string)) {
		for _, put := range all.Puts {
			log(actionWriteJob, put.GetJob().GetName())
		}
		for _, deleted := range all.Deletes {
			log(store.ActionDeleteJob, deleted.GetName())
		}
	}
	each(c.logBefore)
	response, err := c.api.askWrite(c.r.Context(), request)
	each(func(action, job string) { c.logChange(action, job, err) })
	c.setIndex(response.GetAnswer().GetIndex())
	if code := orrery.CodeOf(err); err != nil && code != orrery.Unknown {
		err = orrery.Errorf(code, "%s%v", nothingChanged, err)
	}
	return response.GetAnswer().GetMemo(), err
}

// retriedPlan returns the response to a retry: the changes that the first try made, and the other jobs of the list as
// unchanged.
func retriedPlan(list []*listedJob, memo []byte) iter.Seq[api.Change] {
	return func(yield func(api.Change) bool) {
		var changes []api.Change
		_ = json.Unmarshal(memo, &changes) // encoded by asOneRequest
		made := map[string]bool{}
		for _, change := range changes {
			if made[change.Name] = change.Kind == ""; !yield(change) {
				return
			}
		}
		for _, l := range list {
			if !made[l.name] && !l.deletes && !yield(api.Change{Name: l.name, Action: api.ActionNone}) {
				return
			}
		}
	}
}

// applyEach makes the changes one by one, in the order of the list, but dependencies first. Each may fail
// independently, and requires that its job is unchanged since the comparison.
func (a *API) applyEach(c *call, d *planner) error {
	var first []error
	made, failed := 0, 0
	for _, some := range batches(d.changes) {
		if d.ctx.Err() != nil {
			return errClientGone
		}
		level := d.decodeAll(some)
		for i, err := range inSequence(d.ctx, level, func(ctx context.Context, w jobChange) error { return a.applyOne(ctx, c, w) }) {
			switch {
			case level[i].action == api.ActionNone:
			case err == nil:
				made++
			default:
				if failed++; failed <= maxListedErrors {
					first = append(first, orrery.Errorf(orrery.CodeOf(err), "%s %q: %v", level[i].action, level[i].name, err))
				}
			}
		}
	}
	if failed > maxListedErrors {
		first = append(first, fmt.Errorf("and %d more", failed-maxListedErrors))
	}
	if failed > 0 {
		return orrery.Errorf(orrery.CodeOf(first[0]), "%d of %d changes were made; these failed:\n%s", made, made+failed, joinErrors(first))
	}
	return nil
}

// applyOne makes one change.
func (a *API) applyOne(ctx context.Context, c *call, d jobChange) error {
	switch d.action {
	case api.ActionDelete:
		_, err := c.submitIn(ctx, "/"+d.name, deleteRequest(d.name, d.version))
		return err
	case api.ActionNone:
		return nil
	}
	put := &orrerypb.PutJobRequest{Job: wire.FromJob(d.job), CheckVersion: d.version, Tally: d.tally}
	_, err := c.submitIn(ctx, "/"+d.name, &orrerypb.Request{Body: &orrerypb.Request_PutJob{PutJob: put}})
	return err
}

// step is the part of a change that determines its order.
type step struct {
	name     string
	needs    []string // followed by the jobs of wait_for
	waits    int32    // number of the latter
	position int32    // position in the list, from 1; 0 for jobs that are not in it
	deletes  bool
}

func (s *step) order() step { return *s }

func (d jobChange) order() step {
	s := stepOf(d.job, 0)
	s.name, s.deletes = d.name, d.action == api.ActionDelete
	return s
}

func stepOf(job orrery.Job, position int) step {
	s := step{name: job.Name, waits: int32(len(job.WaitFor)), position: int32(position)}
	for _, need := range slices.Concat(job.Needs, job.WaitFor) {
		s.needs = append(s.needs, need.Job)
	}
	s.needs = slices.Clip(s.needs)
	return s
}

// ordered is a change that can be sorted by its dependencies.
type ordered interface{ order() step }

// arrange orders the changes: dependencies before their dependents, and deletions last, in the opposite order. It
// rejects lists with impossible dependencies.
func arrange(ctx context.Context, current map[string]*existingJob, wanted map[string]*listedJob) ([]*listedJob, error) {
	g := graph{existing: current, wanted: wanted, needs: map[string][]string{}}
	for name, e := range current {
		if w := wanted[name]; e.needs != nil && (w == nil || w.deletes) {
			g.needs[name] = e.needs
		}
	}
	for name, w := range wanted {
		if w.needs != nil {
			g.needs[name] = w.needs
		}
	}
	depths := orrery.Depths(g.needs)
	for job, needs := range g.needs { // in a cycle, some job is no deeper than one that it needs
		g.cyclic = g.cyclic || slices.ContainsFunc(needs, func(need string) bool { return depths[need] >= depths[job] })
	}
	for _, name := range slices.Sorted(maps.Keys(g.needs)) {
		if ctx.Err() != nil {
			return nil, errClientGone
		}
		if g.check(name); len(g.invalid) >= maxListedErrors {
			break
		}
	}
	if len(g.invalid) > 0 {
		slices.SortFunc(g.invalid, func(x, y api.Mistake) int {
			return cmp.Or(strings.Compare(x.Job, y.Job), strings.Compare(x.Message, y.Message))
		})
		return nil, invalidJobs(g.invalid)
	}
	return byDepth(wanted, depths), nil
}

// graph holds the dependencies between jobs after a list is applied.
type graph struct {
	existing map[string]*existingJob
	wanted   map[string]*listedJob
	needs    map[string][]string // as in a step; only jobs that have some
	cyclic   bool
	invalid  []api.Mistake
}

func (g *graph) needsOf(job string) []string { return g.needs[job] }

// parentsOf is needsOf without the jobs of wait_for.
func (g *graph) parentsOf(job string) []string {
	needs := g.needs[job]
	if w := g.wanted[job]; w != nil && !w.deletes {
		return needs[:len(needs)-int(w.waits)]
	} else if e := g.existing[job]; e != nil {
		return needs[:len(needs)-int(e.waits)]
	}
	return nil
}

func (g *graph) deletes(job string) bool { return g.wanted[job] != nil && g.wanted[job].deletes }

// check checks the needs of one job.
func (g *graph) check(name string) {
	if g.deletes(name) {
		return
	}
	needs, inList := g.parentsOf(name), g.wanted[name] != nil
	for i, need := range g.needs[name] {
		switch missing := inList && (g.deletes(need) || g.existing[need] == nil && g.wanted[need] == nil); {
		case !inList && g.deletes(need):
			g.addError(need, "cannot be deleted: %q, which is not in the list, needs it", name)
		case missing && i >= len(needs):
			g.addError(name, "wait_for %q: no such job", need)
		case missing:
			g.addError(name, "specified parent job not found: %q", need)
		}
	}
	if inList && g.cyclic {
		if cycle := orrery.FindCycle(name, g.needsOf); cycle != nil {
			g.addError(name, "needs itself: %s", text.Shorten(strings.Join(cycle, " needs "), maxWarning))
		}
	}
	if len(needs) > 1 && !orrery.HaveCommonRoot(needs, g.parentsOf) {
		g.addError(name, "the jobs that it needs have no common upstream job: %s", strings.Join(needs, ", "))
	}
}

func (g *graph) addError(name, format string, args ...any) {
	var source definition.Source
	if w := g.wanted[name]; w != nil {
		source = w.source
	}
	err, about := fmt.Errorf(format, args...), "needs "
	if strings.HasPrefix(format, "wait_for") || len(g.parentsOf(name)) == 0 {
		about = "wait_for "
	}
	g.invalid = append(g.invalid, source.MistakeIn(name, about, err))
}

// inOrder sorts dependencies before their dependents and otherwise keeps the order of the list. Deletions come last,
// in reverse order.
func inOrder[T ordered](wanted map[string]T, needs map[string][]string) []T {
	return byDepth(wanted, orrery.Depths(needs))
}

func byDepth[T ordered](wanted map[string]T, depths map[string]int) []T {
	rank := func(s step) int {
		if s.deletes {
			return math.MaxInt32 - depths[s.name]
		}
		return depths[s.name]
	}
	all := slices.AppendSeq(make([]T, 0, len(wanted)), maps.Values(wanted))
	slices.SortFunc(all, func(a, b T) int {
		x, y := a.order(), b.order()
		return cmp.Or(rank(x)-rank(y), int(x.position-y.position), strings.Compare(x.name, y.name))
	})
	return all
}

// maxBatch is the maximum number of changes in a batch. They are decoded together, and each may have 64 KiB.
const maxBatch = 250

// batches splits ordered changes into batches whose jobs do not depend on each other. Deletions get separate batches,
// which start once all other changes have been tried.
func batches[T ordered](changes []T) (all [][]T) {
	from := 0
	in, needed := map[string]bool{}, map[string]bool{}
	for i, change := range changes {
		s := change.order()
		depends := slices.ContainsFunc(s.needs, func(need string) bool { return in[need] })
		if s.deletes {
			depends = needed[s.name] || !changes[from].order().deletes
		}
		if depends || i-from == maxBatch {
			all, from = append(all, changes[from:i]), i
			clear(in)
			clear(needed)
		}
		in[s.name] = true
		for _, need := range s.needs {
			needed[need] = true
		}
	}
	if from < len(changes) {
		all = append(all, changes[from:])
	}
	return all
}

// maxBufferedPlan is the size in bytes above which a plan is streamed, without a Content-Length.
const maxBufferedPlan = 1 << 20

// plan responds with an [api.Plan]. It encodes one change at a time, since a plan can be many times as long
// as its list.
func (c *call) plan(changes iter.Seq[api.Change], applied bool) error {
	empty, err := json.Marshal(api.Plan{Changes: []api.Change{}, Applied: applied})
	if err != nil {
		return fmt.Errorf("encode the response: %w", err)
	}
	head, tail, _ := bytes.Cut(c.indented(empty), []byte("[]"))
	indent, encode := "", json.Marshal
	if c.params.Pretty {
		indent = "\n        "
		encode = func(v any) ([]byte, error) { return json.MarshalIndent(v, indent[1:], "    ") }
	}
	c.w.Header().Set("Content-Type", "application/json; charset=utf-8")
	out, before, streaming := fmt.Appendf(nil, "%s[", head), indent, false
	for change := range changes {
		text, err := encode(change)
		if err != nil {
			return fmt.Errorf("encode the response: %w", err)
		}
		if out, before = append(append(out, before...), text...), ","+indent; len(out) > maxBufferedPlan {
			if _, err := c.w.Write(out); err != nil {
				return errClientGone
			}
			out, streaming = out[:0], true
		}
	}
	if c.r.Context().Err() != nil { // the changes ended early
		return errClientGone
	}
	if before != indent && indent != "" {
		out = append(out, "\n    "...)
	}
	if out = append(append(out, ']'), tail...); !streaming {
		return c.send(http.StatusOK, out)
	}
	_, _ = c.w.Write(out) // fails only if the client disconnected
	return nil
}

// planned yields the changes as a plan shows them. It stops early if the request ends.
func (d *planner) planned(yield func(api.Change) bool) {
	for _, n := range d.named {
		if !yield(n.Change) {
			return
		}
	}
	for _, l := range d.changes {
		if d.ctx.Err() != nil {
			return
		}
		w := d.describe(l)
		if !yield(api.Change{
			Name: w.name, Action: w.action, Fields: w.fields, Warnings: w.warnings, Cautions: w.cautions,
			Changes: w.changes, Version: w.version, ScheduleText: w.schedule, Next: w.next,
		}) {
			return
		}
	}
}
