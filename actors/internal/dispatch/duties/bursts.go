package duties

import (
	"maps"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/attempts"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/leadership"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/members"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/pause"
	"github.com/orrery-scheduler/orrery/internal/placement"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

const (
	// burstLead is how long before a burst its calls are forecast. That is enough for some hundred TLS handshakes on
	// each member, and shorter than servers usually wait for the first request on a new connection.
	burstLead = 750 * time.Millisecond

	// burstPage is how many jobs one query reads. Their definitions may not be cached, so that takes a few
	// milliseconds.
	burstPage = 256

	// maxForecast is how many jobs of a burst are examined. By the time later jobs start, there are connections to
	// reuse.
	maxForecast = 16 * burstPage
)

// BurstTimer says that a burst may be near enough to be forecast.
type BurstTimer = burstNear

// burstNear is the name under which traces and recordings know [BurstTimer].
type burstNear struct{ at time.Time }

// At returns when the burst is due.
func (t burstNear) At() time.Time { return t.at }

// Bursts prepares members for a burst, which is many jobs with the same due time. Connecting is the largest cost of a
// call, such as an HTTP request. So shortly before a burst, the leader forecasts where the calls will run, and tells
// each member where to connect.
//
// Nothing is decided or reserved. An edit or a pause counts until the due time, and a wrong forecast only costs
// connections. Decision 011 in docs/dev/decisions says why no more is done in advance.
type Bursts struct {
	lead        *leadership.State
	members     *members.Table
	eligibility *attempts.Eligibility

	next forecast
}

// forecast is where the calls of one burst will probably run.
type forecast struct {
	at        time.Time // when the burst is due; zero if no burst is known
	stopTimer func()    // nil if the BurstTimer is not set
	ref       uint64    // the reference of the pending query for a page of jobs

	examined   int                   // how many jobs have been read
	candidates []placement.Candidate // their load includes the calls that have been forecast so far

	calls map[string]map[string]*orrerypb.ExpectedCalls // by member, and then by connection and scope
}

// NewBursts returns the duty for a new leadership.
func NewBursts(lead *leadership.State, table *members.Table, eligibility *attempts.Eligibility) *Bursts {
	return &Bursts{lead: lead, members: table, eligibility: eligibility}
}

// Expect begins the forecast for the burst at a time, or sets a timer if the burst is not near yet. It abandons the
// forecast for any other burst.
func (b *Bursts) Expect(at time.Time) {
	b.Stop()
	b.next = forecast{at: at}
	switch left := at.Sub(b.lead.Now()); {
	case left > burstLead:
		b.next.stopTimer = b.lead.Env.After(min(left-burstLead, actor.MaxWait), BurstTimer{at})
	case left > 0:
		b.next.candidates = b.eligibility.CandidatesAround(at)
		b.next.calls = map[string]map[string]*orrerypb.ExpectedCalls{}
		b.readPage(0)
	}
}

// Stop stops the timer.
func (b *Bursts) Stop() {
	if b.next.stopTimer != nil {
		b.next.stopTimer()
	}
}

// IsStale reports whether a timer is for a burst that is no longer waited for.
func (b *Bursts) IsStale(t BurstTimer) bool { return b.next.stopTimer == nil || !t.at.Equal(b.next.at) }

// Awaits reports whether ref is the reference of the pending query.
func (b *Bursts) Awaits(ref uint64) bool { return ref == b.next.ref }

func (b *Bursts) readPage(after job.UID) {
	b.next.ref = b.lead.Query(func(ref uint64) any {
		return actor.ReadBurst{ReplyTo: actor.DispatcherName, Ref: ref, At: b.next.at, After: after, Limit: burstPage}
	})
}

// Read adds a page of the burst's jobs to the forecast. After the last useful page, it sends the forecast to the
// members.
func (b *Bursts) Read(page actor.BurstRead) {
	f := &b.next
	var pauses pause.Pauses
	if b.lead.Catalog != nil {
		pauses = b.lead.Catalog.JobPauses(f.at, f.at)
	}
	for _, due := range page.Jobs {
		if _, paused := pauses.OfJob(due.Job.Name, due.Job.Scope()).At(f.at); !paused {
			b.forecastCall(due)
		}
	}
	f.examined += len(page.Jobs)
	if len(page.Jobs) == burstPage && f.examined < maxForecast && members.HaveCapacity(f.candidates) {
		b.readPage(job.UID(page.Jobs[burstPage-1].Record.GetUid()))
		return
	}
	b.sendForecast()
	b.next = forecast{}
}

// forecastCall chooses the members that a job will get at its due time if nothing changes until then, and counts one
// call on each. It ignores jobs that open no connection, or that will not start at once.
func (b *Bursts) forecastCall(due store.DueJob) {
	f, j := &b.next, &due.Job
	options, key := j.ConnectionOptions()
	if options == nil || !actor.StartsAtOnce(b.lead.Catalog, due) {
		return
	}
	key += j.Scope()
	p := b.lead.Placement(j)
	for _, name := range p.Choose(f.candidates, actor.SpreadKey(due)) {
		c := &f.candidates[slices.IndexFunc(f.candidates, func(c placement.Candidate) bool { return c.Member == name })]
		c.Running += b.members.FindOrAdd(name).Charge(job.CallCost)
		if f.calls[name] == nil {
			f.calls[name] = map[string]*orrerypb.ExpectedCalls{}
		}
		if f.calls[name][key] == nil {
			f.calls[name][key] = &orrerypb.ExpectedCalls{
				Executor:    j.Executor,
				Options:     options,
				Confinement: wire.FromConfinement(b.lead.Catalog.Confinement(j).On(*c)),
			}
		}
		f.calls[name][key].Count++
	}
}

// sendForecast tells each member which calls to expect.
func (b *Bursts) sendForecast() {
	left := b.next.at.Sub(b.lead.Now())
	if left <= 0 || left > burstLead { // reading took too long, or the cluster's time has stepped
		return
	}
	for _, m := range b.members.All() {
		calls := b.next.calls[m.Name]
		if len(calls) == 0 {
			continue
		}
		expect := &orrerypb.ExpectCalls{
			Term: b.lead.Term, Session: m.Session.ID, Admission: m.Admission(), InNs: int64(left),
		}
		for _, key := range slices.Sorted(maps.Keys(calls)) {
			expect.Calls = append(expect.Calls, calls[key])
		}
		b.members.Send(m, expect)
	}
}
