package access

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// The caller of a restore is an admin of the whole cluster. That rests on at most two things in the state: a
// credential, and one entry in the scope *. This file copies them into a backup.

// credentialID returns the id of an author's token or login, or of the token of its proxy, or 0.
func credentialID(author *orrerypb.Author) uint64 {
	return cmp.Or(author.GetToken(), author.GetProxy())
}

// Credential returns the token or login of an author, or the token of its proxy. It is nil if the state has none.
func (k Kept) Credential(author *orrerypb.Author) *orrerypb.TokenRecord {
	for _, token := range k.tokens {
		if token.Id == credentialID(author) {
			return token
		}
	}
	return nil
}

// IsAdminIn reports whether an author of the replaced state is an admin of the whole cluster in the restored state, at
// a time in Unix nanoseconds.
func (k Kept) IsAdminIn(restored Directory, author *orrerypb.Author, at int64) bool {
	if credentialID(author) != 0 { // in the restored state, that id may be another token's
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
	return err == nil && rights.May(orrery.RoleAdmin, orrery.AllScopes)
}

// AddCredential adds a token or login of the replaced state to those of a backup, and returns its name there. If the
// backup has another token of that name, the added one gets a suffix, as in ci-2.
//
// The credential keeps its id, and a token of the backup gives way: a member that has not yet received the restored
// state sends the caller's next request with that id. meta.LastToken must cover both states.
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

// WithAdminEntry returns the scope * of a backup, with the entry that makes an author an admin in the scope * of the
// replaced state. Either record may be nil. The result is nil if there is no such entry.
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

// copyAdminRole copies the entry that makes a person an admin, and reports whether there is one. A group stays a group:
// the person's address in its place would keep the role after the person has left the group.
func (k Kept) copyAdminRole(to, from *orrerypb.NamedRecord, name string, groups []string) bool {
	scopes := ParseScopes([]*orrerypb.NamedRecord{from})
	grants := Directory{Version: k.version, Scopes: &scopes}.grantsOfPerson(name, groups)
	if len(grants) == 0 || orrery.Role(grants[0].Role) != orrery.RoleAdmin {
		return false
	}
	entry := grants[0].Group
	to.Named.Team.Roles = slices.Insert(to.Named.Team.Roles, 0, &orrerypb.Grant{Role: grants[0].Role, Group: entry})

	// The entry matches a group that is named like an address only if it did before.
	to.Addresses = slices.DeleteFunc(to.Addresses, func(address string) bool { return address == entry })
	if slices.Contains(from.Addresses, entry) {
		to.Addresses = append(to.Addresses, entry)
		slices.Sort(to.Addresses)
	}
	return true
}

// copyAdminPipeline copies a pipeline that has the role admin and one of the references, and reports whether there is
// one. It replaces a pipeline of the same name, because the name is part of the caller's token.
func copyAdminPipeline(to, from *orrerypb.Scope, references []string) bool {
	for _, stored := range from.GetPipelines() {
		p := wire.ToPipeline(stored)
		if p.Role == orrery.RoleAdmin && slices.Contains(references, p.Reference(orrery.AllScopes)) {
			hasName := func(other *orrerypb.Pipeline) bool { return other.Name == p.Name }
			to.Pipelines = append(slices.DeleteFunc(to.Pipelines, hasName), stored)
			return true
		}
	}
	return false
}
