package status

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/internal/health"
	"github.com/orrery-scheduler/orrery/internal/job"
)

// Health returns whether this member is ready to serve. Its Reason is "" if it is.
func (r *Reporter) Health() api.Health {
	standing := r.member.Standing()
	h := api.Health{
		Status:           "healthy",
		Leader:           r.member.Leader() == r.self,
		Warning:          cmp.Or(standing.LinkWarning, standing.Certificate),
		LinkAtRisk:       standing.LinkAtRisk,
		PodsError:        podsErrorOf(r.member),
		EngineError:      engineErrorOf(r.member),
		Comparison:       standing.Comparison,
		Unsent:           standing.Unsent,
		Memory:           standing.Memory,
		ArchiveAway:      standing.ArchiveError != "",
		OtherCredentials: standing.OtherCredentials,
	}
	switch err := r.member.Ready(); {
	case standing.Health.IsSick():
		trouble, cause := describeSickness(standing.Health)
		if trouble == api.TroubleDisk && standing.LogUnwritable {
			trouble = api.TroubleLog
		}
		h = withTrouble(h, trouble, r.self, cause)
		h.TempOnly = trouble == api.TroubleDisk && standing.Health.Trouble == health.TempFails
	case err != nil:
		h.Reason = err.Error()
	}
	if h.Reason != "" {
		h.Status = "unhealthy"
	}
	if standing.ClockAhead.Abs() > (job.ClusterConfig{}).WithDefaults().MaxClockSkew {
		h.ClockAhead = api.Duration(standing.ClockAhead.Round(time.Second))
	}
	return h
}

// describeSickness returns the trouble of a sick member as the API names it, and the cause for [withTrouble].
func describeSickness(s health.State) (trouble, cause string) {
	switch s.Trouble {
	case health.DiskHangs:
		return api.TroubleDisk, "a write does not return"
	case health.DiskFails:
		return api.TroubleDisk, s.Cause
	case health.TempFails:
		return api.TroubleDisk, "its temporary directory " + s.Cause
	case health.StartsHang:
		return api.TroubleStarts, "cannot start jobs: its supervisor does not answer"
	case health.EarlierHangs:
		return api.TroubleStarts, "cannot manage some of its jobs: their supervisor, " + s.Cause + ", does not answer"
	}
	return api.TroubleStarts, "cannot start jobs: " + cmp.Or(s.Cause, "its log has the cause")
}

// Liveness is Health for a process that responds, whatever its state. Other members read it for their status.
func (r *Reporter) Liveness() api.Health {
	h := r.Health()
	if why := r.member.Standing().Certificate; why != "" && !needsOperator(h) {
		h = withTrouble(h, api.TroubleCertificate, r.self, why)
	}
	h.Status = "healthy"
	return h
}

// livenessOf asks another member for its Liveness. The result may have a Trouble even with an error.
func (r *Reporter) livenessOf(ctx context.Context, member string) (api.Health, error) {
	h, err := r.peers.Liveness(ctx, member)
	if errors.Is(err, ErrExpired) {
		return withTrouble(h, api.TroubleCertificate, member,
			"the current one has expired, so other members reject it"), err
	}
	return h, err
}

// needsOperator reports whether a member has a local problem that only an operator can fix.
func needsOperator(h api.Health) bool { return h.Trouble != "" }

func cannotStart(h api.Health) bool { return h.Trouble == api.TroubleStarts }

// cannotWrite reports whether a member cannot write to its data-dir.
func cannotWrite(h api.Health) bool {
	return (h.Trouble == api.TroubleDisk && !h.TempOnly) || h.Trouble == api.TroubleLog
}

// withTrouble returns h with a trouble of a member, and with the reason that describes it.
func withTrouble(h api.Health, trouble, member, cause string) api.Health {
	h.Trouble = trouble
	switch trouble {
	case api.TroubleDisk:
		h.Reason = member + " cannot write to its disk: " + cause
	case api.TroubleLog:
		h.Reason = member + " cannot write to its disk: " + cause + "; it does not count for the majority"
	case api.TroubleStarts:
		h.Reason = member + " " + cause
	case api.TroubleCertificate:
		h.Reason = member + " needs a new certificate: " + cause
	}
	return h
}
