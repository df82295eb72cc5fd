package auth

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/audit"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/peek"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// A token has one role in one scope. A login is a token of a person, without a scope: its roles are those that the
// scopes give to the person's groups, as of each request.

const (
	// expiredKept is how long a token stays after its end, so that its users learn why it fails.
	expiredKept = 7 * 24 * time.Hour

	// LoginsKept is how many logins are kept for one person, the latest ones, so that nobody can exhaust the cluster's
	// limit.
	LoginsKept = 32

	// maxTokenBytes holds the 200 groups that providers send at most.
	maxTokenBytes = 32 << 10

	// tokenBytesListed makes a page of tokens fit a message.
	tokenBytesListed = 1 << 20
)

var (
	tokenName    = peek.FieldOf((*orrerypb.TokenRecord)(nil), "name")
	tokenScope   = peek.FieldOf((*orrerypb.TokenRecord)(nil), "scope")
	tokenExpires = peek.FieldOf((*orrerypb.TokenRecord)(nil), "expires_ns")
	tokenAuthor  = peek.FieldOf((*orrerypb.TokenRecord)(nil), "author")
	authorPerson = peek.FieldOf((*orrerypb.Author)(nil), "person")
)

func isLogin(record string) bool   { return peek.Bytes(record, tokenScope) == "" }
func expiryOf(record string) int64 { return int64(peek.Number(record, tokenExpires)) }
func creatorOf(record string) (person string) {
	return peek.Bytes(peek.Bytes(record, tokenAuthor), authorPerson)
}

// HashKey returns the key under which the id of the token with a hash is stored.
func HashKey(hash []byte) string { return records.TokenHashes.Key(hex.EncodeToString(hash)) }

func loadToken(t *kv.Tx, id uint64) *orrerypb.TokenRecord {
	return records.Load[orrerypb.TokenRecord](t, records.Tokens.Key(id))
}

// findTokens returns the tokens and logins whose stored records match, by id.
func findTokens(t *kv.Tx, matches func(record string) bool) (found []*orrerypb.TokenRecord) {
	t.Scan(records.Tokens.Prefix, "", func(key, value string) bool {
		if matches(value) {
			found = append(found, loadToken(t, records.LastNumber(key)))
		}
		return true
	})
	return found
}

func allTokens(t *kv.Tx) []*orrerypb.TokenRecord {
	return findTokens(t, func(string) bool { return true })
}

// PutToken stores a token or login as it is, without any check.
func PutToken(t *kv.Tx, token *orrerypb.TokenRecord) {
	t.Put(records.Tokens.Key(token.Id), records.Encode(token))
	t.Put(HashKey(token.Hash), records.Number(token.Id))
}

func dropTokens(t *kv.Tx, tokens ...*orrerypb.TokenRecord) {
	for _, token := range tokens {
		t.Del(records.Tokens.Key(token.Id))
		t.Del(HashKey(token.Hash))
	}
}

var writeTokenCommand = apply.Declare(apply.Command[Writer, *orrerypb.WriteToken]{
	Permit:  Writer.permitToken,
	Apply:   Writer.writeToken,
	NoAudit: apply.WritesOwnRows,
})

// permitToken lets only members create logins and note uses. Whether the author may revoke a token is checked later,
// for each token.
func (w Writer) permitToken(command *orrerypb.WriteToken) error {
	token := command.GetCreate()
	revokes := token == nil && command.GetUsed() == 0
	switch way := w.Author.Way; {
	case way == "", revokes:
		return nil
	case token.GetScope() == "":
		return check.Errorf(check.Forbidden, "only members create logins and note the use of tokens")
	case way == WayAnonymous:
		return check.Errorf(check.Forbidden, "tokens protect nothing while callers need none: "+addAdminToken)
	case way == WayToken, way == WayPipeline:
		return check.Errorf(check.Forbidden,
			"a token of the cluster cannot create others: log in, or use a token of the configuration")
	case token.Worker && !w.Author.Admin:
		return check.Errorf(check.Forbidden, "a token for workers decides where the jobs of a scope run, "+
			"so it needs the role admin in the whole cluster (scope *)")
	}
	return w.CheckRole(access.RoleAdmin, token.Scope, nil)
}

func (w Writer) writeToken(command *orrerypb.WriteToken) *orrerypb.Answer {
	switch change := command.Change.(type) {
	case *orrerypb.WriteToken_Create:
		return w.createToken(change.Create)
	case *orrerypb.WriteToken_Used:
		today := w.At - w.At%records.DayNs
		if token := loadToken(w.KV, change.Used); token != nil && token.UsedNs < today {
			token.UsedNs = today
			PutToken(w.KV, token)
		}
		return apply.Unchanged()
	case *orrerypb.WriteToken_Revoke:
		token := loadToken(w.KV, change.Revoke)
		if token == nil || !w.administers(token) {
			return apply.Refuse(check.NotFound, "no token %d", change.Revoke)
		}
		return w.revoke(token)
	case *orrerypb.WriteToken_EndLogins:
		if change.EndLogins {
			return w.endLogins()
		}
	case *orrerypb.WriteToken_RevokeBy:
		return w.revokePerson(change.RevokeBy)
	}
	return apply.Refuse(check.Invalid, "token: expected one to create or to revoke")
}

// administers reports whether the author may revoke a token or login. Everyone may end their own.
func (w Writer) administers(token *orrerypb.TokenRecord) bool {
	return w.Rights.May(access.RoleAdmin, token.Scope) || token.Id == w.Author.GetToken()
}

func (w Writer) createToken(request *orrerypb.TokenRecord) *orrerypb.Answer {
	if err := w.checkToken(request); err != nil {
		return apply.Refusal(err)
	}
	dropTokens(w.KV, findTokens(w.KV, func(record string) bool {
		expires := expiryOf(record)
		return expires <= w.At && (isLogin(record) || expires+int64(expiredKept) <= w.At)
	})...)
	replaced, refused := w.replacedBy(request)
	if refused != nil {
		return refused
	}
	if refused := w.CheckQuota(request.Scope, access.QuotaTokens, 1); refused != nil {
		return refused
	}
	if refused := w.makeRoom(request.Scope, replaced); refused != nil {
		return refused
	}
	w.followLogin(request)
	w.Meta.LastToken++
	token := proto.CloneOf(request)
	token.Id = w.Meta.LastToken
	token.CreatedNs = w.At
	token.UsedNs = 0
	token.Author = w.Author
	PutToken(w.KV, token)
	w.auditToken(token, ActionCreateToken, audit.ActionLogIn)
	return &orrerypb.Answer{Changed: true, Tokens: []uint64{token.Id}}
}

// replacedBy returns what a new token replaces: an expired one of its name. A login replaces the oldest logins of its
// person beyond [LoginsKept].
func (w Writer) replacedBy(request *orrerypb.TokenRecord) (replaced []*orrerypb.TokenRecord, refused *orrerypb.Answer) {
	if request.Scope == "" {
		own := findTokens(w.KV, func(record string) bool { return w.isOwnLogin(record, request.Name) })
		return own[:max(0, len(own)+1-LoginsKept)], nil
	}
	same := findTokens(w.KV, func(record string) bool {
		return peek.Bytes(record, tokenName) == request.Name && peek.Bytes(record, tokenScope) == request.Scope
	})
	if len(same) > 0 && same[0].ExpiresNs > w.At {
		return nil, apply.Refuse(check.Conflict,
			"scope %s already has a token %q: choose another name, or revoke that one first",
			request.Scope, request.Name)
	}
	return same, nil
}

func (w Writer) checkToken(t *orrerypb.TokenRecord) error {
	_, taken := w.KV.Get(HashKey(t.GetHash()))
	forWorkers := t.GetWorker()
	switch role := access.Role(t.GetRole()); {
	case len(t.GetHash()) != sha256.Size || taken:
		return check.Invalidf("token: expected the SHA-256 of a new token")
	case t.ExpiresNs <= w.At || t.ExpiresNs > w.At+int64(access.MaxTokenLife):
		return check.Invalidf("expires: expected a time in the future, at most a year ahead")
	case forWorkers && (t.Scope == "" || t.Role != 0):
		return check.Invalidf("token %q: for workers, expected a scope and no other role", t.Name)
	case t.Scope == "" && (t.Name == "" || t.Role != 0 || t.Proxy || proto.Size(t) > maxTokenBytes):
		return check.Invalidf("login: expected a person, without a role, and at most %d bytes of groups",
			maxTokenBytes)
	case t.Scope == "":
		return nil
	case t.Role == 0 && !forWorkers, t.Role > uint32(access.RoleAdmin), len(t.Groups) > 0:
		return check.Invalidf("token %q: expected the role ping, read, run, write or admin, and no groups", t.Name)
	case t.Proxy && (t.Scope != access.AllScopes || role != access.RoleAdmin):
		return check.Invalidf("token %q: the role proxy is worth admin in the whole cluster, and takes no scope",
			t.Name)
	case t.Scope != access.AllScopes && w.Scopes.Scope(t.Scope) == nil:
		return check.Invalidf("token %q: scope %q is not defined: define it first, with orrery job apply",
			t.Name, t.Scope)
	case forWorkers:
		return cmp.Or(access.CheckTokenName(t.Name), placement.CheckWorkerTags(t.Tags))
	}
	return access.CheckTokenName(t.Name)
}

func (w Writer) revoke(tokens ...*orrerypb.TokenRecord) *orrerypb.Answer {
	answer := apply.Changed()
	dropTokens(w.KV, tokens...)
	for _, token := range tokens {
		answer.Tokens = append(answer.Tokens, token.Id)
		w.auditToken(token, ActionRevokeToken, audit.ActionEndLogin)
	}
	w.Emit(&orrerypb.Event{Kind: EventTokensRevoked, Count: uint64(len(tokens))})
	return answer
}

func (w Writer) auditToken(token *orrerypb.TokenRecord, action, actionForLogin string) {
	if token.Scope == "" {
		action = actionForLogin
	}
	w.Log.Add(&orrerypb.AuditRecord{Action: action, About: token.Name, Scope: token.Scope})
}

// ListTokens fills in the Tokens and Cut of a response: the tokens of the scopes that a reader administers, without
// their hashes. Logins belong to the whole cluster.
func ListTokens(t *kv.Tx, reader access.Rights, req *orrerypb.ListTokensRequest, r *orrerypb.Response) {
	size := 0
	t.Scan(records.Tokens.Prefix, records.Tokens.Key(req.After+1), func(key, value string) bool {
		if size > tokenBytesListed {
			r.Cut = true
			return false
		}
		if reader.May(access.RoleAdmin, peek.Bytes(value, tokenScope)) {
			token := loadToken(t, records.LastNumber(key))
			token.Hash = nil
			r.Tokens = append(r.Tokens, token)
			size += len(value)
		}
		return true
	})
}
