package explain

import (
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/placement"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Of returns the cluster as a caller sees it. members are the alive ones.
func Of(c *gateway.Client, k gateway.Catalog, members []placement.Candidate) Cluster {
	failed := c.Failed()
	return Cluster{
		State:        state{c},
		Now:          time.Now(),
		Members:      members,
		Disconnected: gateway.OnlyRemote(failed),
		Failed:       gateway.WithoutRemote(failed),
		RestoredAt:   wire.Time(k.Restored.GetAtNs()),
		IsListed:     c.Listed(),
		Config:       k.Config,
		Pauses:       k.Pauses,
		Paused:       k.SchedulePaused,
		Capacities:   k.Capacities,
		Scope:        k.Scope,
		Confine:      k.Confine,
	}
}

// state implements [State].
type state struct{ *gateway.Client }

func (s state) Job(name string) (*orrerypb.JobView, error) { return s.JobWithFormer(name) }

func (s state) Executions(r *orrerypb.ListExecutionsRequest, limit int) ([]*orrerypb.ExecutionRecord, error) {
	records, _, err := s.Client.Executions(r, gateway.Range{End: limit})
	return records, err
}

func (s state) Audit(r *orrerypb.ListAuditRequest) ([]*orrerypb.AuditRecord, error) {
	return s.FirstAuditRows(r)
}
