package actors

import (
	"maps"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// Connecting is the largest cost of a call. So shortly before a burst, the Dispatcher places its calls on trial, and
// tells each member where to connect. Nothing is decided or reserved: an edit or a pause counts until the due time,
// and a wrong forecast only costs connections. Decision 011 says why no more is done in advance.

const (
	// burstLead is how long before a burst its calls are forecast: enough for some hundred TLS handshakes on each
	// member, and less than servers wait for a request.
	burstLead = 750 * time.Millisecond

	// burstPage is how many jobs one query reads. Their definitions may not be cached, so that is a few milliseconds.
	burstPage = 256

	// maxForecast is how many jobs of a burst are examined. Later ones start when there are connections to reuse.
	maxForecast = 16 * burstPage

	// burstPart is how many jobs of a burst share an entry at first. Members start them while the next are committed.
	// With fewer, the entries would cost more than that gains.
	burstPart = 128

	// burstPartsFor is how long after its due time a burst is proposed in such parts. Each waits for the one before, so
	// a slow log or a large burst needs full entries.
	burstPartsFor = 100 * time.Millisecond
)

// burstNear is a timer of the Dispatcher: forecast the burst at an instant.
type burstNear struct{ at time.Time }

// forecast is where the calls of the next burst will probably run.
type forecast struct {
	at   time.Time // zero: no burst is known
	stop func()    // the timer; nil: it is not set
	ref  uint64    // of the current page

	examined   int
	candidates []orrery.Candidate                            // with the load of the calls so far
	calls      map[string]map[string]*orrerypb.ExpectedCalls // by member, and by scope and connection
}

// expectBurst forecasts a burst, or waits until it is near.
func (d *Dispatcher) expectBurst(at time.Time) {
	if d.forecast.stop != nil {
		d.forecast.stop()
	}
	d.forecast = forecast{at: at}
	switch left := at.Sub(d.clock.now()); {
	case left > burstLead:
		d.forecast.stop = d.env.After(min(left-burstLead, maxWait), burstNear{at})
	case left > 0:
		d.forecast.candidates, d.forecast.calls = d.candidatesSince(at), map[string]map[string]*orrerypb.ExpectedCalls{}
		d.readBurst(0)
	}
}

func (d *Dispatcher) readBurst(after orrery.UID) {
	d.forecast.ref = d.query(func(ref uint64) any {
		return ReadBurst{ReplyTo: DispatcherName, Ref: ref, At: d.forecast.at, After: after, Limit: burstPage}
	})
}

func (d *Dispatcher) burstRead(m BurstRead) {
	f := &d.forecast
	var pauses orrery.Pauses
	if d.catalog != nil {
		pauses = d.catalog.JobPauses(f.at, f.at)
	}
	for _, due := range m.Jobs {
		if _, paused := pauses.OfJob(due.Job.Name, due.Job.Scope()).At(f.at); !paused {
			d.forecastCall(due)
		}
	}
	f.examined += len(m.Jobs)
	if len(m.Jobs) == burstPage && f.examined < maxForecast && hasCapacity(f.candidates) {
		d.readBurst(orrery.UID(m.Jobs[burstPage-1].Record.GetUid()))
		return
	}
	d.sendForecast()
	d.forecast = forecast{}
}

// forecastCall chooses members for a job as its fire will, if nothing changes until then.
func (d *Dispatcher) forecastCall(due store.DueJob) {
	f, job := &d.forecast, &due.Job
	options, key := job.ConnectionOptions()
	if options == nil || !startsAtOnce(d.catalog, due) {
		return
	}
	key += job.Scope()
	p := d.catalog.Placement(job, d.config)
	p.Needs |= due.Needs
	for _, name := range p.Choose(f.candidates, placementKey(due)) {
		c := &f.candidates[slices.IndexFunc(f.candidates, func(c orrery.Candidate) bool { return c.Member == name })]
		c.Running += d.member(name).charge(callCost)
		if f.calls[name] == nil {
			f.calls[name] = map[string]*orrerypb.ExpectedCalls{}
		}
		if f.calls[name][key] == nil {
			f.calls[name][key] = &orrerypb.ExpectedCalls{
				Executor:    job.Executor,
				Options:     options,
				Confinement: wire.FromConfinement(d.catalog.Confinement(job).On(*c)),
			}
		}
		f.calls[name][key].Count++
	}
}

func (d *Dispatcher) sendForecast() {
	left := d.forecast.at.Sub(d.clock.now())
	for _, m := range d.membersByName() {
		calls := d.forecast.calls[m.name]
		if len(calls) == 0 || !m.preparesCalls || left <= 0 || left > burstLead { // the time may have been stepped
			continue
		}
		expect := &orrerypb.ExpectCalls{Term: d.term, Session: m.session, Admission: m.admission(), InNs: int64(left)}
		for _, key := range slices.Sorted(maps.Keys(calls)) {
			expect.Calls = append(expect.Calls, calls[key])
		}
		d.send(m, expect)
	}
}

// isFreshBurst reports whether items begin with a whole part that has just come due at one instant. A steady load does
// not: it is cheaper in few entries.
func (d *Dispatcher) isFreshBurst(items []DueItem) bool {
	if len(items) < burstPart {
		return false
	}
	first := items[0].Item.GetDecision().GetDueNs()
	last := items[burstPart-1].Item.GetDecision().GetDueNs()
	return first == last && d.clock.now().Sub(wire.Time(first)) < burstPartsFor
}
