package index

import (
	"github.com/orrery-scheduler/orrery/internal/gate"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
)

// expiresByWithin reports whether an execution waits for an approval, and no start deadline ends that wait earlier.
func expiresByWithin(x *orrerypb.ExecutionRecord) bool {
	a := x.Approval
	return gate.AwaitsApproval(x) && a.UntilNs == facts.AddCapped(a.AskedNs, a.Rule.WithinNs)
}
