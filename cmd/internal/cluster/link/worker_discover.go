package link

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"slices"
	"time"
)

const (
	// The pause between tries doubles from minPause to maxPause, which is short compared to a lease.
	minPause = 100 * time.Millisecond
	maxPause = 2 * time.Second

	// retryTokenAfter is when a refused token is presented again. A restore may have made it valid.
	retryTokenAfter = time.Minute

	// reportEvery is how often a lasting problem is logged.
	reportEvery = 10 * time.Minute
)

// pause waits before another try, unless it is woken. The time is random, so that workers do not come all at once.
func pause(ctx context.Context, tries int, longest time.Duration, woken <-chan struct{}) {
	d := min(minPause<<min(tries, 10), longest)
	select {
	case <-time.After(d/2 + rand.N(d/2)):
	case <-woken:
	case <-ctx.Done():
	}
}

// discoverLoop asks for the servers whenever no link is up, until the worker stops. So the first connection is made
// like every later one.
func (w *Worker) discoverLoop() {
	a := applicant{Worker: w}
	for tries := 0; w.ctx.Err() == nil; tries++ {
		if len(w.Servers()) > 0 {
			select {
			case <-w.cutOff:
			case <-w.ctx.Done():
			}
			tries = 0
		} else if refused := a.discover(); refused == nil {
			tries = max(tries, 4) // gives the links a second to come up
		} else if refused.isMistake() && w.hello().Admission.ID == 0 {
			w.stop(w.explain(refused)) // it has no jobs to keep, and its operator is watching
		} else {
			w.failed(refused, true)
		}
		pause(w.ctx, tries, maxPause, nil)
	}
}

// applicant finds the cluster, and applies for admission if necessary.
type applicant struct {
	*Worker
	stagger  stagger
	token    string // the latest that was denied
	denial   *refusal
	deniedAt time.Time
}

// discover asks any server for its view. A worker applies only to a cluster that has never admitted it, so a removed
// one stays out even if its token is valid and its record forgotten.
func (a *applicant) discover() *refusal {
	answer, refused := a.request(http.MethodGet, a.credentials(), nil)
	isNew := a.hello().Admission.ID == 0
	if refused != nil && (refused.reason == reasonOtherCluster || (refused.reason == reasonUnknown && isNew)) {
		if denied := a.apply(); denied != nil && isNew {
			return denied
		} else if denied != nil {
			return refuse(refused.reason, "%v: restore its backup, or give this worker a new token (%v)",
				refused, denied)
		}
		answer, refused = a.request(http.MethodGet, a.credentials(), nil)
		if refused != nil && refused.reason == reasonOtherCluster {
			return nil // this server lags
		}
	}
	if refused != nil {
		return refused
	}
	var v view
	if json.Unmarshal(answer, &v) != nil || v.Remote.Admission == 0 {
		return refuse(
			reasonNotServed,
			"the answer is not Orrery's: expected the URL of the cluster's API, without a login page before %s",
			Path,
		)
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.adopt(v)
	return nil
}

// apply asks for admission. Repeating that is harmless.
func (a *applicant) apply() *refusal {
	token, err := a.cfg.Token()
	if err != nil {
		return refuse(ReasonDenied, "%v", err)
	}
	if token == a.token && time.Since(a.deniedAt) < retryTokenAfter {
		return a.denial
	}
	header := http.Header{"Authorization": {"Bearer " + token}, "Content-Type": {"application/json"}}
	_, refused := a.request(http.MethodPost, header, marshal(Application{Name: a.cfg.Name, KeyHash: a.cfg.Key.Hash()}))
	if refused != nil && refused.reason == ReasonDenied {
		a.token = token
		a.denial = refused
		a.deniedAt = time.Now()
	}
	return refused
}

// adopt records the admission in a view, and dials the servers that it names. The lock must be held.
func (w *Worker) adopt(v view) {
	admission := Admission{Cluster: v.Cluster, ID: v.Remote.Admission}
	if admission != w.admission && w.cfg.Admitted != nil {
		if err := w.cfg.Admitted(admission); err != nil {
			w.stop(err)
			return
		}
	}
	before := w.named
	w.admission = admission
	w.remote = v.Remote
	w.named = v.Servers
	w.heldAt = time.Now() // a server may accept a link whose answer never arrives
	w.postSelf()
	for _, name := range slices.Sorted(maps.Keys(v.Servers)) {
		if s := w.servers[name]; s == nil {
			s = &server{
				worker:     w,
				name:       name,
				revived:    make(chan struct{}, 1),
				ping:       pingEvery,
				slowProbes: minSlowProbes,
			}
			w.servers[name] = s
			w.wg.Go(s.dialLoop)
		} else if v.Servers[name] && !before[name] {
			wake(s.revived)
		}
	}
}

// failed stops the worker if a refusal is final. Otherwise it logs one that matters, unless it has lately.
func (w *Worker) failed(refused *refusal, matters bool) {
	w.counts.refused.Add(1)
	switch refused.reason {
	case reasonRemoved:
		w.stop(ErrRemoved)
	case reasonReleased:
		w.stop(ErrReleased)
	case reasonSuperseded:
		w.stop(Superseded{refused.latest})
	case reasonElsewhere:
		w.stop(ErrElsewhere)
	case reasonClone:
		w.stop(w.explain(refused))
	}
	if matters && w.ctx.Err() == nil && w.isNews(refused.reason) {
		w.cfg.Log.Warn("cannot connect; trying again", "error", w.explain(refused))
	} else {
		w.cfg.Log.Debug("still not connected", "reason", refused.reason)
	}
}

func (w *Worker) isNews(reason Reason) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	maps.DeleteFunc(w.reported, func(_ Reason, at time.Time) bool { return time.Since(at) > reportEvery })
	_, old := w.reported[reason]
	if !old {
		w.reported[reason] = time.Now()
	}
	return !old
}

func (w *Worker) explain(refused *refusal) error {
	return fmt.Errorf("connect %s: %w", w.cfg.URL, refused)
}
