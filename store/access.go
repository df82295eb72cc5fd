package store

import (
	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/auth"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/reads"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// The values of Author.way, which says how a caller was authenticated. The list is complete.
const (
	WayAnonymous     = auth.WayAnonymous     // not authenticated: the member requires no tokens
	WayConfiguration = auth.WayConfiguration // by a token of the member's configuration
	WayToken         = auth.WayToken         // by a token of the cluster
	WayLogin         = auth.WayLogin         // by a person's login
	WayProxy         = auth.WayProxy         // by a proxy that vouches for a person
	WayPipeline      = auth.WayPipeline      // by the ID token of a CI system
	WayKey           = auth.WayKey           // by the key of a job, which only allows running or pinging the job
	WayWorker        = auth.WayWorker        // by the key of a remote worker, which only allows booking its files
)

// Hides reports whether an author has no role in a scope, and so must learn nothing about the scope's contents. It is
// false for a nil author, which stands for the cluster itself.
func (s *State) Hides(author *orrerypb.Author, scope string) (hides bool) {
	return reads.Hides(&s.data, author, scope)
}

// Shows reports whether a reader with the given rights may see a named definition. It is false if named is nil.
// Everyone may see calendars and resources that have no scope, and pauses that have no scope and name no jobs.
func Shows(rights access.Rights, named *orrerypb.Named) bool { return txn.SeesNamed(rights, named) }

// ShowsEvent reports whether a reader with the given rights may see an event. The reader needs the role read in the
// event's scope, except for events about the cluster that cannot name a job, which everyone may see.
func ShowsEvent(rights access.Rights, e *orrerypb.Event) bool {
	return reads.ShowsEvent(rights, e)
}

// AmbiguousEntries returns the entries in a scope's roles that match both a person's address and a group of the same
// name, as entries did before version 7. An entry stays ambiguous until it is removed or gets a prefix. scope may be
// nil.
func AmbiguousEntries(scope *orrerypb.NamedRecord) []string { return auth.AmbiguousEntries(scope) }

// Workers returns the remote worker with the given name or, for "", all remote workers ordered by name. Workers that
// were removed are included.
func (s *State) Workers(name string) (found []*orrerypb.WorkerRecord) {
	s.data.KV.View(func(t *kv.Tx) { found = auth.FindWorkers(t, name) })
	return found
}

// SecretsIn returns the sealed (encrypted) values of the named secrets for a job of the given scope, as RunAttempt
// carries them. admin says whether an admin wrote the job. A secret that is not set has no entry, and a secret that the
// job may not use has an empty value. The result is nil if none of the secrets is set. The values are shared and must
// not be modified.
func (s *State) SecretsIn(scope string, names []string, admin bool) (sealed map[string][]byte) {
	return s.data.SecretsIn(scope, names, admin)
}

// Secrets is [State.SecretsIn] for a job without a scope.
func (s *State) Secrets(names []string, admin bool) map[string][]byte {
	return s.SecretsIn("", names, admin)
}
