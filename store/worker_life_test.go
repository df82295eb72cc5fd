package store

import (
	"testing"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/access"
)

func workerCommand(w *orrerypb.WriteWorker) *orrerypb.Command {
	return &orrerypb.Command{Body: &orrerypb.Command_WriteWorker{WriteWorker: w}}
}

func TestAWorkerResignsOnlyItsOwnAdmission(t *testing.T) {
	s := withWorker(t)
	ref := &orrerypb.WorkerRef{Name: "w1", Admission: s.state.Workers("w1")[0].Admission}
	resign := &orrerypb.WriteWorker{Change: &orrerypb.WriteWorker_Resign{Resign: ref}}
	begins(t, s.send(s.writer("ci", "shop"), workerCommand(resign)), "forbidden")
	begins(t, s.send(nil, workerCommand(resign)), "done")
	begins(t, s.run("admit w1 k1 token=1"), "forbidden")
	begins(t, s.run("admit w1 k2 token=1"), "done")
	begins(t, s.send(nil, workerCommand(resign)), "unchanged")
}

func TestOnlyItsTokenLetsAWorkerBeForgotten(t *testing.T) {
	s := withWorker(t)
	seen := &orrerypb.SeenWorker{Name: "w1", Admission: s.state.Workers("w1")[0].Admission, AwaySinceNs: 7, Forget: true}
	all := &orrerypb.SeenWorkers{Workers: []*orrerypb.SeenWorker{seen}}
	s.send(nil, workerCommand(&orrerypb.WriteWorker{Change: &orrerypb.WriteWorker_Seen{Seen: all}}))
	if w := s.state.Workers("w1")[0]; !access.IsMember(w) || w.AwaySinceNs != 7 {
		t.Errorf("the record is %v", w)
	}
}

func TestACopiedKeyIsRecordedOnceAnHour(t *testing.T) {
	s := withWorker(t)
	report := &orrerypb.WorkerCopy{Name: "w1", Admission: s.state.Workers("w1")[0].Admission}
	copied := &orrerypb.WriteWorker{Change: &orrerypb.WriteWorker_Copied{Copied: report}}
	begins(t, s.send(nil, workerCommand(copied)), "done")
	begins(t, s.send(nil, workerCommand(copied)), "unchanged")
	s.run("at 25h")
	begins(t, s.send(nil, workerCommand(copied)), "done")
}
