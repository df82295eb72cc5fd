package httpapi

import (
	"context"
	"encoding/json"
	"io"
	"maps"
	"net/http"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery"
)

// Members report to each other the names of their agent's variables that jobs do not inherit. Values never
// leave a member, and clients only learn a name that one of their jobs uses.

// withheldPath is served only to members: it is not an operation of the API.
const withheldPath = "/withheld"

const (
	// withheldFor is how long the names of other members are cached. They only change when an agent restarts.
	withheldFor = 10 * time.Second

	// maxWithheldBytes limits the answer of a member: some thousand names.
	maxWithheldBytes = 64 << 10
)

// withheldNames caches the answers of other members.
type withheldNames struct {
	lock semaphore // held while members are asked
	of   map[string]withheldAnswer
}

type withheldAnswer struct {
	names []string // nil: none, or the member did not answer
	at    time.Time
}

func newWithheldNames() withheldNames {
	return withheldNames{lock: make(semaphore, 1), of: map[string]withheldAnswer{}}
}

func (a *API) serveWithheld(w http.ResponseWriter) {
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(a.opts.Withheld) // fails only if the other member disconnected
}

// withheldBy returns the names that each of the members withholds. It waits at most probeTimeout for them, and
// has none for those that do not answer, as older releases do not.
func (a *API) withheldBy(ctx context.Context, members []orrery.Candidate) map[string][]string {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), probeTimeout) // other callers share the answers
	defer cancel()
	all, cache := map[string][]string{}, a.withheld
	if cache.lock.acquire(ctx) == nil {
		defer cache.lock.release()
		maps.DeleteFunc(cache.of, func(_ string, answer withheldAnswer) bool { return time.Since(answer.at) > withheldFor })
		ask := slices.DeleteFunc(slices.Clone(members), func(m orrery.Candidate) bool {
			_, known := cache.of[m.Member]
			return known || m.Member == a.self
		})
		answers := make([][]string, len(ask))
		inParallel(ask, func(i int, m orrery.Candidate) error {
			answers[i] = a.askWithheld(ctx, m.Member)
			return nil
		})
		for i, m := range ask {
			cache.of[m.Member] = withheldAnswer{answers[i], time.Now()}
		}
		for _, m := range members {
			all[m.Member] = cache.of[m.Member].names
		}
	}
	all[a.self] = a.opts.Withheld
	return all
}

func (a *API) askWithheld(ctx context.Context, member string) (names []string) {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://member"+withheldPath, nil)
	if err != nil {
		return nil
	}
	response, err := a.backend.RoundTripper(member).RoundTrip(r)
	if err != nil {
		return nil
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK || json.NewDecoder(io.LimitReader(response.Body, maxWithheldBytes)).Decode(&names) != nil {
		return nil
	}
	return names
}
