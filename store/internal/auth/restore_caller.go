package auth

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/internal/access"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// The caller of a restore is an admin of the whole cluster, and should still be one afterwards. The caller's role
// depends on at most two records: a credential, and one entry in the cluster-wide scope "*". This file copies both from
// the state that is being replaced into the backup that is being restored.

// credentialID returns the id of the token or login that has authenticated the author of a request. For an author
// behind a proxy, it returns the id of the proxy's token. It returns 0 if there is no such id.
func credentialID(author *orrerypb.Author) uint64 {
	return cmp.Or(author.GetToken(), author.GetProxy())
}

// Credential returns the record of the token, login or proxy token that has authenticated the author of a request. It
// returns nil if the state before the restore has no such record.
func (k Kept) Credential(author *orrerypb.Author) *orrerypb.TokenRecord {
	for _, token := range k.tokens {
		if token.Id == credentialID(author) {
			return token
		}
	}
	return nil
}

// IsAdminIn reports whether a caller who was authenticated before the restore is an admin of the whole cluster in the
// restored state. The rights are evaluated at the given time, in Unix nanoseconds.
func (k Kept) IsAdminIn(restored Directory, author *orrerypb.Author, at int64) bool {
	// Find the credential by its hash, because its id may belong to another token in the restored state.
	if credentialID(author) != 0 {
		hash := k.Credential(author).GetHash()
		id, found := restored.KV.Get(HashKey(hash))
		if !found {
			return false
		}
		author = proto.CloneOf(author)
		if author.Way == WayProxy {
			author.Proxy = records.ParseNumber(id)
		} else {
			author.Token = records.ParseNumber(id)
		}
	}
	rights, err := restored.Rights(author, at)
	return err == nil && rights.May(access.RoleAdmin, access.AllScopes)
}

// AddCredential copies a token or login from the state before the restore into the backup t, and returns the name of
// the copy. If the backup has another token of the same name, the copy gets a suffix, as in ci-2.
//
// The credential keeps its id, because a member that has not yet received the restored state sends the caller's next
// request with that id. A token of the backup with the same id is renumbered. meta.LastToken must be at least the
// highest token id in either state.
func AddCredential(t *kv.Tx, meta *orrerypb.StateMeta, credential *orrerypb.TokenRecord) (name string) {
	taken := map[string]bool{}
	for _, token := range allTokens(t) {
		if bytes.Equal(token.Hash, credential.Hash) {
			dropTokens(t, token)
			continue
		}
		if token.Scope == credential.Scope {
			taken[token.Name] = true
		}
		if token.Id == credential.Id {
			meta.LastToken++
			token.Id = meta.LastToken
			PutToken(t, token)
		}
	}
	added := proto.CloneOf(credential)
	for n := 2; taken[added.Name]; n++ {
		added.Name = fmt.Sprintf("%s-%d", credential.Name, n)
	}
	PutToken(t, added)
	return added.Name
}

// WithAdminEntry returns a copy of the backup's cluster-wide scope "*", plus the role or pipeline entry that made the
// author an admin before the restore. The two records are that scope in the backup and in the replaced state, and
// either may be nil. The result is nil if there is no such entry, or if the author's credential was revoked.
func (k Kept) WithAdminEntry(backup, replaced *orrerypb.NamedRecord, author *orrerypb.Author) *orrerypb.NamedRecord {
	credential := k.Credential(author)
	isRevoked := credential == nil && credentialID(author) != 0
	if replaced == nil || isRevoked {
		return nil
	}
	scope := proto.CloneOf(cmp.Or(backup, replaced))
	if backup == nil {
		scope.Named.Team = &orrerypb.Scope{}
		scope.Addresses = nil
	}
	found := false
	switch author.Way {
	case WayLogin:
		found = k.copyAdminRole(scope, replaced, credential.GetName(), credential.GetGroups())
	case WayProxy:
		found = k.copyAdminRole(scope, replaced, author.Who, author.Groups)
	case WayPipeline:
		found = copyAdminPipeline(scope.Named.Team, replaced.Named.Team, author.Pipelines)
	}
	if !found {
		return nil
	}
	return scope
}

// copyAdminRole copies the entry that makes a person an admin from one scope record to another, and reports whether
// such an entry exists. A group's entry is copied as it is. Granting the role to the person's email address instead
// would let the person keep the role after leaving the group.
func (k Kept) copyAdminRole(to, from *orrerypb.NamedRecord, name string, groups []string) bool {
	scopes := ParseScopes([]*orrerypb.NamedRecord{from})
	grants := Directory{Version: k.version, Scopes: &scopes}.grantsOfPerson(name, groups)
	if len(grants) == 0 || access.Role(grants[0].Role) != access.RoleAdmin {
		return false
	}
	entry := grants[0].Group
	to.Named.Team.Roles = slices.Insert(to.Named.Team.Roles, 0, &orrerypb.Grant{Role: grants[0].Role, Group: entry})

	// Copy whether the entry counts as an email address, so that a group whose name looks like an address matches the
	// entry only if it did before the restore.
	to.Addresses = slices.DeleteFunc(to.Addresses, func(address string) bool { return address == entry })
	if slices.Contains(from.Addresses, entry) {
		to.Addresses = append(to.Addresses, entry)
		slices.Sort(to.Addresses)
	}
	return true
}

// copyAdminPipeline copies from one scope to another the first CI pipeline that has the role admin and is named by the
// caller's references. It reports whether such a pipeline exists. A pipeline of the same name is replaced: the copy
// cannot be renamed, because its name is part of the caller's token.
func copyAdminPipeline(to, from *orrerypb.Scope, references []string) bool {
	for _, stored := range from.GetPipelines() {
		p := wire.ToPipeline(stored)
		if p.Role == access.RoleAdmin && slices.Contains(references, p.Reference(access.AllScopes)) {
			hasName := func(other *orrerypb.Pipeline) bool { return other.Name == p.Name }
			to.Pipelines = append(slices.DeleteFunc(to.Pipelines, hasName), stored)
			return true
		}
	}
	return false
}
