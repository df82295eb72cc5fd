package archivetest

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"strings"

	"github.com/minio/minio-go/v7/pkg/encrypt"

	"github.com/orrery-scheduler/orrery/cmd/internal/archive"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/network"
)

// denial is an error of S3. The zero value is none.
type denial struct {
	status int
	code   string
	reason string // may be ""
}

var accessDenied = denial{status: http.StatusForbidden, code: "AccessDenied"}

func (d denial) write(w http.ResponseWriter) {
	w.WriteHeader(d.status)
	fmt.Fprintf(w, "<Error><Code>%s</Code><Message>%s</Message></Error>", d.code, d.reason)
}

// Lock is a way in which a bucket forbids overwriting. The zero value allows it.
type Lock string

// The ways of real servers.
const (
	DemandCondition Lock = "condition" // 403 for any PUT without If-None-Match, and 412 with it if the key exists
	DenyExisting    Lock = "denied"    // 403 if the key exists
	Immutable       Lock = "immutable" // 409 if the key exists
)

// Locks has each [Lock].
var Locks = []Lock{DemandCondition, DenyExisting, Immutable}

// ForbidOverwriting keeps clients from replacing objects.
func (s *Server) ForbidOverwriting(how Lock) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.lock = how
}

// DemandEncryption denies writes that do not ask for a kind of server-side encryption, with a KMS key that may be "".
// Like Amazon, it gives a reason only if the key is at fault.
func (s *Server) DemandEncryption(sse, key string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.sse = sse
	s.sseKey = key
}

// Freeze moves an object to cold storage until [Server.Allow]: it is listed, but cannot be read.
func (s *Server) Freeze(name string) {
	s.deny(http.MethodGet, name, denial{status: http.StatusForbidden, code: "InvalidObjectState"})
}

// Forbid denies reading and writing an object until [Server.Allow]. It is still listed.
func (s *Server) Forbid(name string) {
	s.deny(http.MethodGet, name, accessDenied)
	s.deny(http.MethodPut, name, accessDenied)
}

// Allow undoes [Server.Freeze] and [Server.Forbid].
func (s *Server) Allow(name string) {
	s.deny(http.MethodGet, name, denial{})
	s.deny(http.MethodPut, name, denial{})
}

func (s *Server) deny(method, name string, d denial) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.denials[Request{Method: method, Name: name}] = d
}

// denialOf returns what the rules say to a request.
func (s *Server) denialOf(r *http.Request) denial {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.virtualOnly && !isVirtual(r) {
		return denial{status: http.StatusForbidden, code: "SecondLevelDomainForbidden"}
	}
	sse, key := r.Header.Get(encrypt.SseGenericHeader), r.Header.Get(encrypt.SseKmsKeyID)
	switch {
	case r.Method != http.MethodPut && sse != "":
		return denial{status: http.StatusBadRequest, code: "InvalidArgument"}
	case r.Method != http.MethodPut, s.sse == "":
	case sse != s.sse:
		return accessDenied
	case key != s.sseKey:
		return denial{http.StatusForbidden, "AccessDenied", "not authorized to perform: kms:GenerateDataKey"}
	}
	if d := s.denials[describe(r)]; d.status != 0 || r.Method != http.MethodPut || s.lock == "" {
		return d
	}
	_, absent := s.objects.HeadObject(bucket, keyOf(r))
	switch {
	case s.lock == DemandCondition && r.Header.Get("If-None-Match") != "*":
		return accessDenied
	case absent != nil:
		return denial{}
	case s.lock == DemandCondition:
		return denial{status: http.StatusPreconditionFailed, code: "PreconditionFailed"}
	case s.lock == Immutable:
		return denial{status: http.StatusConflict, code: "FileImmutable"}
	}
	return accessDenied
}

// DemandVirtualHosts refuses requests that have the bucket in their path, as those of Server.Bucket do. It returns
// the location by a host name, without Addressing, and the only network on which that name leads to the server.
func (s *Server) DemandVirtualHosts() (archive.Location, network.Network) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.virtualOnly = true
	named := s.Location
	named.Endpoint = "http://" + hostName
	return named, resolving{network.System(), s.http.Listener.Addr().String()}
}

const hostName = "s3.localhost"

func isVirtual(r *http.Request) bool { return strings.HasPrefix(r.Host, bucket+".") }

// resolving is a network on which hostName and the names below it lead to one address.
type resolving struct {
	network.Network
	server string
}

func (n resolving) Dial(ctx context.Context, address string) (net.Conn, error) {
	if strings.HasSuffix(address, hostName+":80") {
		address = n.server
	}
	return n.Network.Dial(ctx, address)
}
