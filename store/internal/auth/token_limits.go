package auth

import (
	"cmp"

	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/peek"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/teams"
)

// tokenTable has the tokens of each scope, ordered by their end. Logins are those of the scope "".
var tokenTable = &kv.Table{Space: records.Tokens.Prefix, Read: func(key, value string) (kv.Row, bool) {
	return kv.Row{Owner: peek.Bytes(value, tokenScope), Size: 1, Age: records.Instant(expiryOf(value)) + key}, true
}}

// TokenFill returns how full the table of tokens is for a scope. Logins do not count.
func TokenFill(t *kv.Tx, scope string) teams.Fill {
	all := int64(t.Count(records.Tokens.Prefix)) - CountLogins(t)
	return teams.Fill{Own: t.Usage(tokenTable).Size(scope), All: all, Limit: access.MaxTokens}
}

// CountLogins returns the number of stored logins.
func CountLogins(t *kv.Tx) int64 { return t.Usage(tokenTable).Size("") }

// CountValid returns how many tokens of a scope are valid at a time, in Unix nanoseconds.
func CountValid(t *kv.Tx, scope string, at int64) int64 {
	return t.Usage(tokenTable).Since(scope, records.Instant(at+1))
}

// makeRoom drops what a new token of a scope replaces, or refuses the token. A login ends another instead, once logins
// have a limit of their own.
func (w Writer) makeRoom(scope string, replaced []*orrerypb.TokenRecord) *orrerypb.Answer {
	switch {
	case scope == "":
		if CountLogins(w.KV)-int64(len(replaced)) >= access.MaxLogins {
			w.endSpareLogin()
		}
	case w.checkRoom(scope) != nil:
		expired := findTokens(w.KV, func(record string) bool { return !isLogin(record) && expiryOf(record) <= w.At })
		dropTokens(w.KV, expired...) // they were only kept to explain why they fail
		if refused := w.checkRoom(scope); refused != nil {
			return refused
		}
	}
	dropTokens(w.KV, replaced...)
	return nil
}

func (w Writer) checkRoom(scope string) *orrerypb.Answer {
	f := TokenFill(w.KV, scope)
	if f.IsFull() {
		return apply.Refuse(check.Conflict, "the cluster has %d tokens, which is the most it keeps; revoke one first",
			f.Limit)
	}
	return w.Teams.CheckShare(scope, f, 1, "tokens", "revoke one first")
}

// endSpareLogin ends the oldest login of the person who has most, under whichever names.
func (w Writer) endSpareLogin() {
	byPerson := map[string][]uint64{}
	w.KV.Scan(records.Tokens.Prefix, "", func(key, record string) bool {
		if isLogin(record) {
			person := cmp.Or(creatorOf(record), peek.Bytes(record, tokenName))
			byPerson[person] = append(byPerson[person], records.LastNumber(key))
		}
		return true
	})
	w.revoke(loadToken(w.KV, teams.OldestOfMost(byPerson)))
}
