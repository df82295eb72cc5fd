package promise

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/internal/access"
)

// secretChange is a secret from a commit on.
type secretChange struct {
	at    time.Duration
	isSet bool
	scope string // "": none
}

// secretChanges returns the writes and removals of each secret, in order.
func (h *History) secretChanges() map[string][]secretChange {
	all, scopes := map[string][]secretChange{}, map[string]string{}
	for i := range h.Commits {
		c := &h.Commits[i]
		for n, command := range c.Entry.GetCommands() {
			put, remove := command.GetPutSecret(), command.GetRemoveSecret()
			name := cmp.Or(put.GetName(), remove.GetName())
			if name == "" || !effective(c, n) {
				continue
			}
			scopes[name] = cmp.Or(put.GetScope(), scopes[name])
			if remove != nil || put.GetScope() == access.AllScopes {
				delete(scopes, name)
			}
			all[name] = append(all[name], secretChange{c.At, put != nil, scopes[name]})
		}
	}
	return all
}

// checkSecrets checks that a remote worker is sent only its own attempts, each with exactly the secrets that its
// command refers to and may use.
func (t *checker) checkSecrets(d Disclosure, changes map[string][]secretChange) {
	fail := func(what string) {
		t.violation(d.At, "at %s, %s sent %s of %s to %s, %s",
			moment(d.At), d.Server, d.Kind, t.ledger().byUID[d.Job].name, d.Worker, what)
	}
	sent, a := strings.Fields(d.Secrets), t.ledger().byFence[d.Fence]
	switch {
	case d.Kind != AnAttempt && len(sent) > 0:
		fail("with the secret " + sent[0])
		return
	case d.Kind != AnAttempt, a == nil, a.version == nil: // it is older than the history
		return
	case a.member != d.Worker:
		fail("although it was assigned to " + a.member)
		return
	}
	needed := secretsOfCommand(a.version)
	for _, name := range sent {
		if !slices.Contains(needed, name) {
			fail("with the secret " + name + ", which its command does not use")
		}
	}
	if t.Opening != nil {
		return // it does not say which secrets are set
	}
	for _, name := range needed {
		// The leader has read it at some time since the assignment.
		usable := t.usableDuring(span{a.assigned.at, d.At}, a.version, name, changes[name])
		switch wasSent := slices.Contains(sent, name); {
		case slices.Contains(usable, wasSent):
		case wasSent:
			fail("with the secret " + name + ", which was not set for that job")
		case !d.Inquiry:
			fail("without the secret " + name)
		}
	}
}

var secretReference = regexp.MustCompile(`secret://([\w.-]+)`)

// secretsOfCommand returns the secrets in a job's variables, where scenarios put them.
func secretsOfCommand(v *version) (names []string) {
	for _, match := range secretReference.FindAllStringSubmatch(v.def.ExecutorConfig["env"], -1) {
		names = append(names, match[1])
	}
	return names
}

// usableDuring returns whether a job could use a secret, for each state of the secret and of the scopes in a period.
func (t *checker) usableDuring(period span, v *version, name string, changes []secretChange) (usable []bool) {
	changes = slices.Concat([]secretChange{{}}, changes)
	for _, c := range inForce(t.ledger().catalogs, period, func(c *catalog) time.Duration { return c.at }) {
		scope, defined := c.scopes[v.def.Scope()]
		for _, s := range inForce(changes, period, func(s secretChange) time.Duration { return s.at }) {
			allowed := s.scope == v.def.Scope()
			if s.scope == "" {
				allowed = !defined || slices.Contains(scope.Secrets, name)
			}
			usable = append(usable, s.isSet && allowed)
		}
	}
	return usable
}

// inForce returns those of successive states that held at some time of a period.
func inForce[T any](states []T, period span, since func(T) time.Duration) []T {
	for len(states) > 1 && since(states[1]) < period.from {
		states = states[1:]
	}
	for len(states) > 0 && since(states[len(states)-1]) > period.to {
		states = states[:len(states)-1]
	}
	return states
}
