package api

import (
	"cmp"
	"time"

	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/placement"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// RemoteWorker is what the cluster has recorded about a remote worker. Only CertificateExpires is the worker's own word.
type RemoteWorker struct {
	Admission uint64            `json:"admission" doc:"identifies this admission of the name; never reused"`
	Scope     string            `json:"scope" doc:"it runs only jobs of this scope; * is any scope or none"`
	Token     string            `json:"token" doc:"name of the token that admitted it"`
	Tags      map[string]string `json:"tags" doc:"the token's tags; it runs a job only if the job or its scope names one of them"`
	Admitted  time.Time         `json:"admitted_at"`

	Address            string      `json:"address,omitempty" doc:"the IP address from which it last connected"`
	AwaySince          time.Time   `json:"away_since,omitzero" doc:"absent while it is connected, and for the first seconds of an absence"`
	Expected           bool        `json:"away_as_expected,omitempty" doc:"the worker is disconnected, and its absence is expected"`
	AwayUpTo           Duration    `json:"away_up_to,omitempty" doc:"absences up to this long are expected"`
	ForgetAfter        Duration    `json:"forget_after,omitempty" doc:"it is removed once it has been away for this long, and has no open attempt"`
	CertificateExpires time.Time   `json:"certificate_expires_at,omitzero" doc:"earliest expiry of the certificates that the worker needs to connect"`
	Copy               *WorkerCopy `json:"copy,omitempty" doc:"the latest use of its key from two machines"`
}

// WorkerCopy says that two machines have used the key of a remote worker.
type WorkerCopy struct {
	At           time.Time `json:"at"`
	Address      string    `json:"address,omitempty" doc:"IP address of the machine that was connected"`
	OtherAddress string    `json:"other_address,omitempty"`
}

// Absence is the request body that says how long a remote worker may be away.
type Absence struct {
	UpTo Duration `json:"up_to" doc:"an absence up to this long is not reported as a problem; from 10s to a year"`
}

// AwayWorker is a remote worker that is away, as expected.
type AwayWorker struct {
	Name  string    `json:"name"`
	Since time.Time `json:"since,omitzero" doc:"when the absence began; not set during its first seconds"`
}

// forgetMargin is how much later than its forget_after a worker may be forgotten: its attempts must be lost first, and
// a new leader waits a minute.
const forgetMargin = 2 * time.Minute

// FromWorker converts the record of a remote worker to its JSON form.
func FromWorker(r *orrerypb.WorkerRecord, connected bool, now time.Time) *RemoteWorker {
	w := &RemoteWorker{
		Admission:          r.GetAdmission(),
		Scope:              r.GetScope(),
		Token:              r.GetTokenName(),
		Tags:               r.GetTags(),
		Admitted:           wire.Time(r.GetAdmittedNs()),
		Address:            r.GetAddress(),
		AwayUpTo:           Duration(r.GetAwayUpToNs()),
		CertificateExpires: wire.Time(r.GetTrustEndsNs()),
	}
	allowed := time.Duration(w.AwayUpTo)
	if r.GetForgetAfterNs() != 0 {
		w.ForgetAfter = max(Duration(r.GetForgetAfterNs()), w.AwayUpTo)
		allowed = time.Duration(w.ForgetAfter) + forgetMargin
	}
	if c := r.GetCopy(); c != nil {
		w.Copy = &WorkerCopy{At: wire.Time(c.AtNs), Address: c.Address, OtherAddress: c.OtherAddress}
	}
	if !connected {
		w.AwaySince = wire.Time(r.GetAwaySinceNs())
		away := max(0, now.Sub(cmp.Or(w.AwaySince, now)))
		w.Expected = r.GetDrained() || away < allowed
	}
	return w
}

// ToDomain returns what decides which jobs the worker gets. For nil, it is that of an ordinary member.
func (w *RemoteWorker) ToDomain() placement.Remote {
	if w == nil {
		return placement.Remote{}
	}
	// A rehearsal's file may give only tags.
	return placement.Remote{Admission: max(w.Admission, 1), Scope: cmp.Or(w.Scope, access.AllScopes), Tags: w.Tags}
}
