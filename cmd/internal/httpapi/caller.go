package httpapi

import (
	"encoding/json"
	"fmt"
	"net/http"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi/auth"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// caller is a client that the Authenticator has identified.
type caller struct {
	gateway.Caller
	record *orrerypb.TokenRecord // of a token or login of the state
	grants []*orrerypb.Grant     // what the rights of a person come from
	proxy  bool                  // it may vouch for people
	worker bool                  // its token admits remote workers, and has no rights

	token      auth.Hash // zero if it presented none
	proxyToken auth.Hash // the token of its proxy, if that is one of the configuration
	expires    time.Time // of a token or login of the state
	until      time.Time // expiry of the session cookie; zero: authenticated otherwise
}

// describeExpiry says when the caller's token or login has expired, and how to replace a token.
func (who caller) describeExpiry() string {
	expired := fmt.Sprintf("the %s %q expired at %s", who.Way, who.Name, who.expires.UTC().Format(time.RFC3339))
	if who.Way != store.WayToken {
		return expired
	}
	cure := "an admin can replace it with"
	if who.worker {
		cure = "put a new one in connect-token-file, from"
	}
	return fmt.Sprintf("%s: %s %s", expired, cure, api.FromToken(who.record).SuccessorCommand(time.Now()))
}

// withRole returns a caller that has a role in the whole cluster.
func withRole(name, way string, role access.Role) caller {
	return caller{Caller: gateway.Caller{Name: name, Way: way, Rights: gateway.Everywhere(role)}}
}

var anonymous = withRole(api.Anonymous, store.WayAnonymous, access.RoleAdmin)

// callerOf returns the caller that has a token of the configuration.
func callerOf(t auth.Token) caller {
	who := withRole(t.Name, store.WayConfiguration, t.Role)
	who.proxy = t.Proxy
	who.token = t.Hash
	return who
}

// Headers in which a forwarding member describes the caller.
const (
	headerCaller = "Orrery-Caller"
	headerWho    = "Orrery-Who" // the name
)

// callerHeader is the value of headerCaller.
type callerHeader struct {
	Way    string
	ID     uint64
	Groups []string
	Rights access.Rights
	Within string
	Person string
	Proxy  uint64

	Pipelines []string
	Run       api.PipelineRun `json:",omitzero"`
}

type callerKey struct{}

// describeCaller describes the caller in a request to another member.
func describeCaller(h http.Header, who gateway.Caller) {
	// Strings and numbers never fail.
	text, _ := json.Marshal(callerHeader{
		who.Way, who.ID, who.Groups, who.Rights, who.Within, who.Person, who.Proxy, who.Pipelines, who.Run,
	})
	h.Set(headerCaller, string(text))
	h.Set(headerWho, who.Name)
}

// forwardedCaller is the inverse of describeCaller.
func forwardedCaller(h http.Header) caller {
	var sent callerHeader
	_ = json.Unmarshal([]byte(h.Get(headerCaller)), &sent) // without a description, the caller has no rights
	return caller{Caller: gateway.Caller{
		Name: h.Get(headerWho), Way: sent.Way, ID: sent.ID, Person: sent.Person, Groups: sent.Groups, Proxy: sent.Proxy,
		Rights: sent.Rights, Within: sent.Within, Pipelines: sent.Pipelines, Run: sent.Run, Forwarded: true,
	}}
}
