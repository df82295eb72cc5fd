// Package link connects remote workers to the servers. A [Worker] keeps a WebSocket to the [Hub] of each server, all
// through one address; a member that receives a request for another passes it on with a [Relay].
//
//	GET  /v1/link            with the worker's key: which servers are there?
//	POST /v1/link            with a token, if the key is unknown: admit this name and key
//	GET  /v1/link?server=s2  with the key: the link to s2
//
// A link carries the messages of actors, which may be lost or reordered, and HTTP requests in both directions. A hub
// trusts nothing that it receives: it bounds sizes and rates, and passes each message through the
// filter of [actors.Link].
package link

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"net/http"
	"strings"
	"time"
	"unicode"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/vault"
	"github.com/orrery-scheduler/orrery/internal/lineage"
	"github.com/orrery-scheduler/orrery/internal/placement"
)

// Path is the only route that a remote worker uses.
const Path = "/v1/link"

// protocol is the WebSocket subprotocol. An incompatible change needs another.
const protocol = "orrery.link.1"

// Key is the secret of one worker. The cluster stores only its hash.
type Key string

// NewKey returns a random key. It is far too long to guess, so wrong keys need no throttle.
func NewKey() Key { return Key(rand.Text() + rand.Text()) }

// Hash returns what the cluster stores.
func (k Key) Hash() []byte {
	sum := sha256.Sum256([]byte(k))
	return sum[:]
}

// Vault returns the vault for the secrets of the worker's attempts. It cannot be derived from the hash.
func (k Key) Vault() *vault.Vault { return vault.New([]byte(k)) }

// Application is the body of a request for admission.
type Application struct {
	Name    string `json:"name"`
	KeyHash []byte `json:"key_hash"`
}

// Admission says where a worker was admitted. The zero value: nowhere yet.
type Admission struct {
	Cluster string `json:"cluster"` // the cluster's id
	ID      uint64 `json:"id"`
}

// headerHello has a hello as JSON, in each request with a key.
const headerHello = "Orrery-Worker"

// hello is who a worker claims to be.
type hello struct {
	Name        string    `json:"name"`
	Admission   Admission `json:"admission"`
	Incarnation uint64    `json:"incarnation"`
	Process     string    `json:"process"` // random: clones that start in the same second have the same incarnation

	Origin lineage.Origin `json:"origin,omitzero"`

	address string // the IP address that it came from, which the hub adds; "": not known
}

// maxHello bounds a hello as JSON, which a hub keeps. That of an agent has under 1,000 bytes.
const maxHello = 4 << 10

// maxIncarnation leaves room for later ones. Agents count from the Unix time in seconds.
const maxIncarnation = 1 << 40

// Profile is what a worker says about itself: first on each link, and again after a change.
type Profile struct {
	Tags      map[string]string `json:"tags"` // its own; those of its token take precedence
	Executors []string          `json:"executors"`
	Slots     int               `json:"slots"`
	Version   string            `json:"version"`
	Draining  bool              `json:"draining"`

	// TrustEnds is when the first certificate expires that the worker needs to connect. Zero: not known, or no TLS.
	TrustEnds time.Time `json:"trust_ends,omitzero"`
}

// plausible returns the profile without a TrustEnds that the state cannot store as positive nanoseconds. That is a lie,
// or a certificate that never expires.
func (p Profile) plausible() Profile {
	if !p.TrustEnds.After(time.Unix(0, 0)) || p.TrustEnds.After(time.Unix(0, math.MaxInt64)) {
		p.TrustEnds = time.Time{}
	}
	p.TrustEnds = p.TrustEnds.UTC()
	return p
}

// maxProfile is the size of a profile as JSON: four times what gossip allows other members.
const maxProfile = 2 << 10

// Check returns why servers would refuse the profile, or nil.
func (p Profile) Check() error {
	p.Draining = false // the longer value
	if size := len(marshal(p)); size > maxProfile {
		return fmt.Errorf("the tags and executors of this worker have %d bytes: expected at most %d", size, maxProfile)
	}
	return nil
}

// view is what a server says about the cluster: first on each link, and again after a change.
type view struct {
	Incarnation uint64           `json:"incarnation"` // of the server
	Cluster     string           `json:"cluster"`
	Servers     map[string]bool  `json:"servers"` // whether each is alive
	Remote      placement.Remote `json:"remote"`  // the worker's record
}

// HeaderRefusal has the [Reason] in each refusal by a member, whose body is one line. A response without it comes from
// a proxy.
const HeaderRefusal = "Orrery-Refusal"

// headerLatest has, with reasonSuperseded, the latest incarnation that the server has seen.
const headerLatest = "Orrery-Latest"

// headerRelayed marks a response that another member has passed on.
const headerRelayed = "Orrery-Relayed"

// Reason says what a worker should do about a refusal.
type Reason string

const (
	ReasonLater  Reason = "later"  // try again
	ReasonDenied Reason = "denied" // the same request will never succeed

	reasonUnknown      Reason = "unknown"       // the key is not known, or not yet
	reasonOtherCluster Reason = "other-cluster" // this is not the cluster that admitted the worker
	reasonRemoved      Reason = "removed"
	reasonReleased     Reason = "released"   // the key is void, and the worker may apply with another
	reasonClone        Reason = "clone"      // another process has the key, and answers
	reasonSuperseded   Reason = "superseded" // another process had the key: start a later incarnation
	reasonElsewhere    Reason = "elsewhere"  // see ErrElsewhere; only for workers that name a home
	reasonNoUpgrade    Reason = "no-upgrade" // a proxy has dropped the headers of WebSocket
)

// ErrElsewhere says that the worker's data directory comes from another machine, although the agent could not tell. It
// must disown its lineage, and start again.
var ErrElsewhere = errors.New("the servers know it from another machine, or in a later state")

// refusal is why a request has failed.
type refusal struct {
	reason Reason
	text   string // the cause and the cure
	latest uint64 // see headerLatest
}

func refuse(reason Reason, format string, args ...any) *refusal {
	return &refusal{reason: reason, text: fmt.Sprintf(format, args...)}
}

func (r *refusal) Error() string { return r.text }

func (r *refusal) Is(target error) bool { return target == ErrClone && r.reason == reasonClone }

// send responds with the refusal. The status is never 5xx, for which a balancer may take this member out of service.
func (r *refusal) send(w http.ResponseWriter) {
	status := http.StatusConflict
	switch r.reason {
	case reasonUnknown, reasonOtherCluster, reasonRemoved, reasonReleased:
		status = http.StatusForbidden
	case ReasonDenied, reasonNoUpgrade:
		status = http.StatusBadRequest
	case reasonSuperseded:
		w.Header().Set(headerLatest, fmt.Sprint(r.latest))
	}
	w.Header().Set(HeaderRefusal, string(r.reason))
	http.Error(w, r.text, status)
}

// marshal returns JSON for a type of this file, which cannot fail.
func marshal(v any) []byte {
	data, _ := json.Marshal(v)
	return data
}

// oneLine makes text from the other end fit for a log.
func oneLine(text string) string {
	words := strings.FieldsFunc(strings.ToValidUTF8(text, " "), func(r rune) bool { return !unicode.IsPrint(r) })
	return fmt.Sprintf("%.400s", strings.Join(words, " "))
}

// wake signals the waiter without blocking.
func wake(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
