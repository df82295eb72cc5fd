package httpapi

import (
	"context"
	"sync"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi/auth"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/store"
)

// rememberFor is how long an agent trusts what a server said about a token, and how often the rights of a long call are
// checked again.
const rememberFor = 5 * time.Second

// knownTokens is what a member remembers about the tokens of the state. Each map has at most one entry for each.
type knownTokens struct {
	mu      sync.Mutex
	callers map[auth.Hash]caller // on agents
	since   time.Time            // when callers was emptied
	used    map[uint64]bool      // those whose use is being noted
}

func (k *knownTokens) get(hash auth.Hash) (who caller, ok bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if time.Since(k.since) >= rememberFor {
		k.callers = map[auth.Hash]caller{}
		k.since = time.Now()
	}
	who, ok = k.callers[hash]
	return who, ok
}

// put remembers an answer to a question that was asked at a time.
func (k *knownTokens) put(who caller, asked time.Time) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if !asked.Before(k.since) {
		k.callers[who.token] = who
	}
}

// forget makes a change through this member count at once.
func (k *knownTokens) forget() {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.callers = map[auth.Hash]caller{}
	k.since = time.Now()
}

// markUsed sets whether the use of a token is being noted, and returns the previous value.
func (k *knownTokens) markUsed(id uint64, noting bool) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	was := k.used[id]
	delete(k.used, id)
	if noting {
		k.used[id] = true
	}
	return was
}

// lookUp returns the caller that has a token or login of the state, even an expired one, or the zero value. With
// latest, it asks the leader about one that the local state lacks, which may be a moment old.
func (a *Authenticator) lookUp(ctx context.Context, hash auth.Hash, latest bool) (caller, error) {
	who, ok := a.known.get(hash)
	if ok || a.noCluster {
		return who, nil
	}
	ctx, cancel := context.WithTimeout(ctx, gateway.ElectionWait)
	defer cancel()
	asked := time.Now()
	token, grants, err := a.gateway.AsMember(ctx).Identify(hash[:], latest)
	if err != nil && a.scoped.Load() { // without scopes, it is far more likely to be wrong
		return who, errCannotVerify
	} else if token == nil {
		return who, nil
	}
	who = caller{
		Caller: gateway.Caller{
			Name:   api.TokenName(token),
			Way:    store.WayToken,
			ID:     token.GetId(),
			Rights: wire.ToRights(grants),
		},
		record:  token,
		grants:  grants,
		proxy:   token.GetProxy(),
		worker:  token.GetWorker(),
		token:   hash,
		expires: wire.Time(token.GetExpiresNs()),
	}
	if token.GetScope() == "" {
		who.Way = store.WayLogin
		who.Person = token.GetAuthor().GetPerson()
	}
	if !a.backend.Self().Server {
		a.known.put(who, asked)
	}
	if time.Since(wire.Time(token.GetUsedNs())) >= 24*time.Hour && time.Now().Before(who.expires) {
		if already := a.known.markUsed(who.ID, true); !already {
			go a.noteUse(who.ID)
		}
	}
	return who, nil
}

// noteUse records that a token was used today. If that fails, a later request tries again.
func (a *Authenticator) noteUse(id uint64) {
	_ = a.gateway.AsMember(context.Background()).NoteTokenUse(id)
	time.AfterFunc(time.Minute, func() { a.known.markUsed(id, false) }) // the leader's day may begin later
}
