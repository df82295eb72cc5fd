package auth

import (
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// Kept is the tokens, logins and remote workers of a state that a backup replaces. They stay, so that a restore does
// not bring back what was revoked. The zero value is those of an empty state.
type Kept struct {
	tokens    []*orrerypb.TokenRecord
	workers   []*orrerypb.WorkerRecord
	lastToken uint64
	version   uint32 // the version of the replicated state
}

// Keep returns those of a state.
func Keep(t *kv.Tx, meta *orrerypb.StateMeta) Kept {
	return Kept{tokens: allTokens(t), workers: FindWorkers(t, ""), lastToken: meta.LastToken, version: meta.Version}
}

// IsEmpty reports whether the state never had any of them.
func (k Kept) IsEmpty() bool { return k.lastToken == 0 }

// Replace writes them over those of a backup.
func (k Kept) Replace(t *kv.Tx, meta *orrerypb.StateMeta) {
	dropTokens(t, allTokens(t)...)
	for _, w := range FindWorkers(t, "") {
		t.Del(records.Workers.Key(w.Name))
	}
	meta.LastToken = max(meta.LastToken, k.lastToken)
	for _, token := range k.tokens {
		PutToken(t, token)
	}
	for _, w := range k.workers {
		PutWorker(t, w)
	}
}

// DropToken removes a token of a backup, and reports whether there was one with that name in the scope.
func DropToken(t *kv.Tx, scope, name string) bool {
	token := TokenNamed(t, scope, name)
	if token != nil {
		dropTokens(t, token)
	}
	return token != nil
}

// TokenNamed returns the token with a name in a scope, or nil.
func TokenNamed(t *kv.Tx, scope, name string) *orrerypb.TokenRecord {
	for _, token := range allTokens(t) {
		if token.Scope == scope && token.Name == name {
			return token
		}
	}
	return nil
}

// VoidWorker removes a remote worker of a backup at a time, in Unix nanoseconds. It reports whether that was a member.
// A released one may apply again by itself.
func VoidWorker(t *kv.Tx, name string, at int64, released bool) bool {
	w := LoadWorker(t, name)
	if !IsMember(w) {
		return false
	}
	w.RemovedNs = max(at, 1)
	w.Released = released
	PutWorker(t, w)
	return true
}

// Revive is for a backup whose access is restored at a time, in Unix nanoseconds. It drops the logins and the expired
// tokens. It returns the tokens that are valid again, as scope/name, and the workers whose keys are.
func Revive(t *kv.Tx, at int64) (tokens, workers []string) {
	for _, token := range allTokens(t) {
		if token.Scope != "" && token.ExpiresNs > at {
			tokens = append(tokens, token.Scope+"/"+token.Name)
		} else {
			dropTokens(t, token)
		}
	}
	for _, w := range FindWorkers(t, "") {
		if IsMember(w) {
			workers = append(workers, w.Name)
		}
	}
	return tokens, workers
}
