package script

import (
	"crypto/sha256"
	"encoding/hex"
	"time"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// Token returns the token that admits a remote worker. Each has its own, which is named like the worker.
func Token(worker string) string {
	sum := sha256.Sum256([]byte(worker))
	return "orrery_" + hex.EncodeToString(sum[:])
}

// createToken returns the request that creates the token of a remote worker.
func createToken(r scenario.Remote, start time.Time) *orrerypb.Request {
	hash := sha256.Sum256([]byte(Token(r.Member)))
	token := &orrerypb.TokenRecord{Name: r.Member, Hash: hash[:], Worker: true, Scope: r.Scope, Tags: tagsOf(r.Tags)}
	token.ForgetAfterNs = int64(r.ForgetAfter)
	return &orrerypb.Request{Body: putToken(token, start)}
}
