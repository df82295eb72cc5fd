// Package auth checks credentials and addresses: API tokens, the signatures of calls, and the hosts that the API may be
// reached at. It keeps no state, so the agent's configuration and the command line use it too.
package auth

import (
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/base32"
	"encoding/hex"
	"fmt"
	"strings"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi/login"
	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/check"
)

// TokenPrefix lets scanners recognize a token that has leaked.
const TokenPrefix = "orrery_"

// NewToken returns a random token.
func NewToken() string { return TokenPrefix + rand.Text() + rand.Text() }

// AdminToken returns the token of a cluster whose members configure none. It is derived from their secret, so all accept it
// even without a leader, and it gives nobody more than that secret does.
func AdminToken(clusterKey []byte) string {
	derived, _ := hkdf.Key(sha256.New, clusterKey, nil, "orrery admin token, 1", sha256.Size) // the size is valid
	return TokenPrefix + base32.StdEncoding.WithPadding(base32.NoPadding).EncodeToString(derived)
}

// Hash is the hash of a token.
type Hash [sha256.Size]byte

// HashToken returns the hash under which a token is stored.
func HashToken(token string) Hash {
	if hash, ok := login.HashOfJoined(token); ok {
		return hash
	}
	return sha256.Sum256([]byte(token))
}

// HashOf returns the hash of a token, in hexadecimal.
func HashOf(token string) string { return fmt.Sprintf("%x", HashToken(token)) }

// Token is an API token of the member's configuration. Only its hash is stored.
type Token struct {
	Name  string
	Role  access.Role // the highest of its roles, in the whole cluster
	Proxy bool        // it may vouch for people
	Hash  Hash
}

// ParseRole parses the role of a token, which may be that of a proxy.
func ParseRole(text string) (role access.Role, proxy bool, err error) {
	if text == api.RoleProxy {
		return access.RoleAdmin, true, nil
	}
	if role, err = access.ParseRole(text); err != nil {
		err = check.Invalidf("role %q: expected read, run, write or admin; or ping or proxy", text)
	}
	return role, false, err
}

// ParseToken reads name:role+role:sha256, with the hash of the token in hexadecimal.
func ParseToken(text string) (Token, error) {
	parts := strings.Split(text, ":")
	if len(parts) != 3 || parts[0] == "" {
		return Token{}, check.Invalidf(
			"expected name:role:hash, the line that orrery token create prints below the token",
		)
	}
	t := Token{Name: parts[0]}
	for word := range strings.SplitSeq(parts[1], "+") {
		role, proxy, err := ParseRole(word)
		if err != nil {
			return Token{}, check.Invalidf("api token %q: %v", t.Name, err)
		}
		t.Role = max(t.Role, role)
		t.Proxy = t.Proxy || proxy
	}
	hash, err := hex.DecodeString(parts[2])
	if err != nil || len(hash) != len(t.Hash) {
		return Token{}, check.Invalidf(
			"api token %q: its hash must be the SHA-256 of the token, 64 hexadecimal digits",
			t.Name,
		)
	}
	t.Hash = Hash(hash)
	if t.Hash == HashToken("") {
		return Token{}, check.Invalidf(
			"api token %q: its hash is that of an empty string: expected a line printed by orrery token create",
			t.Name,
		)
	}
	return t, nil
}

// CheckTokens rejects two lines with the same hash but another name or role: only one of them would apply.
func CheckTokens(tokens []Token) error {
	seen := map[Hash]Token{}
	for _, t := range tokens {
		if first, twice := seen[t.Hash]; twice && first != t {
			return check.Invalidf(
				"api tokens %q (%s) and %q (%s) have the same hash: remove one, or create a separate token for it",
				first.Name, first.Role, t.Name, t.Role,
			)
		}
		seen[t.Hash] = t
	}
	return nil
}

// TokenLine returns the configuration line for a token, as read by ParseToken.
func TokenLine(name, roles, token string) string { return name + ":" + roles + ":" + HashOf(token) }

// Match returns the token that has a hash. It compares with all in constant time.
func Match(tokens []Token, presented Hash) (found Token, ok bool) {
	for _, t := range tokens {
		if subtle.ConstantTimeCompare(presented[:], t.Hash[:]) == 1 {
			found, ok = t, true
		}
	}
	return found, ok
}
