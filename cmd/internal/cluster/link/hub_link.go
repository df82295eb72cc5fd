package link

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/vault"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// accepted is a server's end of one link.
type accepted struct {
	*conn
	hub    *Hub
	worker *workerState
	filter actors.Link
	vault  *vault.Vault // the worker's

	address string // as in hello

	introduced bool // it has brought a profile; only the reader uses this
}

// ServeHTTP handles a request of the worker.
func (a *accepted) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	a.budget.spend(r.Context(), costFrame) // one frame can hold thousands
	a.hub.cfg.HTTP(w, r, a.filter)
}

// serve runs the link, and reports its end.
func (a *accepted) serve() {
	h := a.hub
	why := a.run(a, deadAfter) // it is the worker that pings
	h.mu.Lock()
	record := a.worker.record
	if a.worker.link == a {
		h.drop(a.worker, why)
	}
	h.mu.Unlock()
	if errors.As(why, new(violation)) {
		h.counts.violations.Add(1)
		h.cfg.Violated(record, oneLine(why.Error()))
	} else if h.ctx.Err() == nil {
		h.cfg.Log.Info("the link of a remote worker is down", "member", a.filter.Worker, "why", oneLine(why.Error()))
	}
}

func (a *accepted) receiveState(state []byte) error {
	var p Profile
	if len(state) > maxProfile || json.Unmarshal(state, &p) != nil || p.Slots < 0 {
		return violation{fmt.Errorf("its profile is malformed, or has more than %d bytes", maxProfile)}
	}
	a.budget.spend(a.ctx, costProfile)
	a.setProfile(p.plausible())
	if !a.introduced {
		a.introduced = true
		a.hub.cfg.Log.Info(
			"the link of a remote worker is up", "member", a.filter.Worker, "incarnation", a.filter.Incarnation,
			"address", a.address,
		)
	}
	return nil
}

// setProfile reports a profile to the Roster.
func (a *accepted) setProfile(p Profile) {
	a.hub.mu.Lock()
	defer a.hub.mu.Unlock()
	if s := a.worker; s.link == a {
		s.up = true
		s.reported = a.filter
		s.profile = p
		a.hub.cfg.Post(actors.RosterName, s.change())
	}
}

// receiveMessage ignores the addresses of the envelope: the key says who sends, and the filter who receives.
func (a *accepted) receiveMessage(_ string, msg proto.Message) error {
	if !a.introduced {
		return violation{errors.New("it has sent a message before its profile")}
	}
	to, msg, err := a.filter.Inbound(msg, a.hub.cfg.Knob)
	if err != nil {
		return violation{err}
	}
	if _, books := msg.(*orrerypb.ClientRequest); books && !a.budget.bookings.Allow() {
		a.counts.dropped.Add(1)
		return nil
	}
	if laneOf(msg) == laneUrgent {
		a.budget.spend(a.ctx, costUrgent)
	}
	if done, ok := msg.(*orrerypb.AttemptDone); ok {
		results := done.GetResult().GetHanded().GetSealed()
		for path, sealed := range results {
			a.budget.spend(a.ctx, costSealed)
			results[path] = a.vault.ResealResult(a.hub.cfg.Vault, sealed)
			if results[path] == nil {
				delete(results, path)
			}
		}
	}
	if a.ctx.Err() == nil { // the worker may have been removed while it waited
		a.hub.cfg.Post(to, msg)
	}
	return nil
}

// sendMessage sends what the filter lets through, with the secrets of an attempt sealed for this worker.
func (a *accepted) sendMessage(to actors.Address, msg proto.Message) {
	cfg := &a.hub.cfg
	msg, ok := a.filter.Outbound(msg)
	if !ok {
		a.counts.dropped.Add(1)
		return
	}
	if run, ok := msg.(*orrerypb.RunAttempt); ok {
		for name, sealed := range run.GetSecrets() {
			run.Secrets[name] = cfg.Vault.Reseal(a.vault, name, sealed)
		}
		for name, sealed := range run.GetParams().GetSealed() {
			run.Params.Sealed[name] = cfg.Vault.Reseal(a.vault, option.SealedName(name), sealed)
		}
	}
	err := a.send(&orrerypb.Envelope{
		FromMember:      cfg.Self,
		FromIncarnation: cfg.Incarnation,
		ToMember:        to.Member,
		ToActor:         to.Actor,
	}, msg)
	if err != nil {
		cfg.Log.Error("cannot send a message", "member", to.Member, "error", err)
	}
}
