package login

import (
	"crypto/rand"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/hex"
	"strings"
)

// The token of a command has two halves, so that neither a link nor a browser's history reveals it:
//
//	command ──Challenge(own half)──▶ browser ──▶ member: draws the other half, stores HashOfHalves
//	command ◀──────other half─────── browser ◀── member
//
// Whoever tricks a person into opening their link does not get the other half, and whoever sees that lacks the first.

const halvesPrefix = "orrery_login." // like other tokens, for scanners that look for leaks

// NewHalf returns a random half of a token.
func NewHalf() string { return rand.Text() }

// Challenge returns what a command shows of its own half: the SHA-256, in hexadecimal.
func Challenge(own string) string {
	sum := sha256.Sum256([]byte(own))
	return hex.EncodeToString(sum[:])
}

// IsChallenge reports whether text has the form of a [Challenge].
func IsChallenge(text string) bool {
	return len(text) == 2*sha256.Size && strings.Trim(text, "0123456789abcdef") == ""
}

// Join returns the token of two halves.
func Join(own, other string) string { return halvesPrefix + own + "." + other }

// HashOfHalves returns the hash under which such a token is stored. It is not SHA-256, as for other tokens, or else
// its input would be a valid token, too.
func HashOfHalves(challenge, other string) [sha256.Size]byte {
	return sha512.Sum512_256([]byte(challenge + "." + other))
}

// HashOfJoined returns the [HashOfHalves] of a token from [Join]. ok is false for other tokens.
func HashOfJoined(token string) (hash [sha256.Size]byte, ok bool) {
	halves, ok := strings.CutPrefix(token, halvesPrefix)
	if !ok {
		return hash, false
	}
	own, other, _ := strings.Cut(halves, ".")
	return HashOfHalves(Challenge(own), other), true
}
