// Package secrets stores secrets, and decides who may see, set and use them. Members seal them before they enter the
// state, so neither it nor its snapshots reveal them, and this package never opens one.
//
// The leader determines which secrets a job refers to when the job is written, and stores that with its version.
package secrets

import (
	"slices"

	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/receiver"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/auth"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/peek"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/teams"
)

// MaxSecrets is the maximum number of secrets: at their largest, they take 64 MB.
const MaxSecrets = 1000

// Load returns a secret, or nil if it is not set.
func Load(t *kv.Tx, name string) *orrerypb.SecretRecord {
	return records.Load[orrerypb.SecretRecord](t, records.Secrets.Key(name))
}

// All returns all secrets, by name.
func All(t *kv.Tx) (all []*orrerypb.SecretRecord) {
	t.Scan(records.Secrets.Prefix, "", func(key, _ string) bool {
		all = append(all, records.Load[orrerypb.SecretRecord](t, key))
		return true
	})
	return all
}

// ReceiverServices returns the service of each secret that is a receiver of notifications.
func ReceiverServices(t *kv.Tx) (services []string) {
	t.Scan(receiverKeys, "", func(key, value string) bool {
		if peek.Bytes(value, secretScope) != "" { // a scope must not slow down the executions of all
			return true
		}
		if id, ok := receiver.Of(records.Load[orrerypb.SecretRecord](t, key)); ok {
			services = append(services, id.Service)
		}
		return true
	})
	return services
}

var receiverKeys = records.Secrets.Prefix + receiver.SecretPrefix

// Sealed returns the sealed values of the named secrets for a job of a scope. A secret that is not set is missing, and
// one that the job may not use is empty. admin says that an admin wrote the job. The result is nil if none is set.
func Sealed(t *kv.Tx, scopes *auth.Scopes, scope string, names []string, admin bool) (sealed map[string][]byte) {
	for _, name := range names {
		secret := Load(t, name)
		if secret == nil {
			continue
		}
		if sealed == nil {
			sealed = make(map[string][]byte)
		}
		if (secret.Admin && !admin) || !mayUse(scopes, scope, secret) {
			secret.Sealed = nil
		}
		sealed[name] = secret.Sealed
	}
	return sealed
}

// CheckAuthor refuses a job that refers to a secret for the jobs of admins, unless an admin writes it. Secrets that are
// not set yet are accepted.
func CheckAuthor(c *apply.Context, names []string) *orrerypb.Answer {
	for _, name := range names {
		if Load(c.KV, name).GetAdmin() && !c.Author.GetAdmin() {
			return apply.Refuse(check.Invalid, "secret %q is for jobs of admins alone: "+
				"expected one that may be used with the scope write, or a write with the scope admin", name)
		}
	}
	return nil
}

// mayUse reports whether the jobs of a scope may use a secret.
func mayUse(scopes *auth.Scopes, scope string, secret *orrerypb.SecretRecord) bool {
	return access.MayUseSecret(scope, scopes.Scope(scope), secret.Name, secret.Scope)
}

// isVisible reports whether a reader may know of a secret: it belongs to one of the reader's scopes, or one of those
// scopes lists it.
func isVisible(scopes *auth.Scopes, reader access.Rights, secret *orrerypb.SecretRecord) bool {
	lists := func(scope string) bool { return scopes.Scope(scope) != nil && mayUse(scopes, scope, secret) }
	return reader.May(access.RoleRead, secret.Scope) || slices.ContainsFunc(reader.Where(access.RoleRead), lists)
}

// notifying returns the scopes whose notify refers to a secret and may use it, by name; none for nil.
func notifying(scopes *auth.Scopes, secret *orrerypb.SecretRecord) (names []string) {
	if secret == nil || secret.Admin {
		return nil
	}
	for name, scope := range scopes.ByName() {
		if slices.Contains(scope.NotifySecrets(), secret.Name) && mayUse(scopes, name, secret) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// users returns the uids of the jobs that refer to a secret.
func users(t *kv.Tx, name string) []uint64 { return records.AllIDs(t, records.SecretUsers.Of(name)) }

var secretScope = peek.FieldOf((*orrerypb.SecretRecord)(nil), "scope")

var table = &kv.Table{Space: records.Secrets.Prefix, Read: func(_, value string) (kv.Row, bool) {
	return kv.Row{Owner: peek.Bytes(value, secretScope), Size: 1}, true
}}

// Fill returns how full the table of secrets is for a scope.
func Fill(t *kv.Tx, scope string) teams.Fill {
	return teams.Fill{Own: t.Usage(table).Size(scope), All: int64(t.Count(records.Secrets.Prefix)), Limit: MaxSecrets}
}

// Holdings names the secrets of a scope, for a refusal.
func Holdings(t *kv.Tx, scope string) (names []string) {
	t.Scan(records.Secrets.Prefix, "", func(key, value string) bool {
		if peek.Bytes(value, secretScope) == scope {
			names = append(names, "secret "+records.Secrets.Name(key))
		}
		return true
	})
	return names
}
