package status

import (
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
)

// Health returns whether this member is ready to serve. Its Reason is "" if it is.
func (r *Reporter) Health() api.Health {
	standing := r.member.Standing()
	h := api.Health{Status: "healthy", Leader: r.member.Leader() == r.self, Comparison: standing.Comparison, Unsent: standing.Unsent}
	if err := r.member.Ready(); standing.Unwritable != "" {
		h.Status, h.Reason = "unhealthy", r.self+unwritablePhrase+standing.Unwritable
	} else if err != nil {
		h.Status, h.Reason = "unhealthy", err.Error()
	}
	if standing.ClockAhead.Abs() > (orrery.ClusterConfig{}).WithDefaults().MaxClockSkew {
		h.ClockAhead = api.Duration(standing.ClockAhead.Round(time.Second))
	}
	return h
}

// Liveness is Health for a process that responds, whatever its state. Other members read it for their status.
func (r *Reporter) Liveness() api.Health {
	h := r.Health()
	if why := r.member.Standing().Certificate; why != "" && !needsOperator(h) {
		h.Reason = r.self + certificatePhrase + why
	}
	h.Status = "healthy"
	return h
}

// Members of all releases look for these phrases in each other's health, so they must not change.
const (
	unwritablePhrase  = " cannot write to its disk: "
	certificatePhrase = " needs a new certificate: "
)

// needsOperator reports whether a member has a local problem that only an operator can fix.
func needsOperator(h api.Health) bool {
	return cannotWrite(h) || strings.Contains(h.Reason, certificatePhrase)
}

func cannotWrite(h api.Health) bool { return strings.Contains(h.Reason, unwritablePhrase) }

// isOutOfMajority reports whether a server cannot even write to its log.
func isOutOfMajority(h api.Health) bool {
	return strings.HasSuffix(h.Reason, gateway.OutOfMajorityPhrase)
}
