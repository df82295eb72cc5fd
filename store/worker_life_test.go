package store

import (
	"fmt"
	"testing"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/auth"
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
	if w := s.state.Workers("w1")[0]; !auth.IsMember(w) || w.AwaySinceNs != 7 {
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

func TestTheUnsentOutputOfTheLatestWorkersIsRecorded(t *testing.T) {
	s := withWorker(t)
	archiving{s, t}.set("s3://history")
	for n := range uint32(13) {
		ref := &orrerypb.WorkerRef{Name: "w1", Admission: s.state.Workers("w1")[0].Admission, Unsent: 12 - n}
		s.send(nil, workerCommand(&orrerypb.WriteWorker{Change: &orrerypb.WriteWorker_Resign{Resign: ref}}))
		begins(t, s.run(fmt.Sprintf("admit w1 k%d token=1", n+2)), "done")
	}
	all := s.state.Meta().Archive.Unsent
	if len(all) != 10 || all[0].Attempts != 10 || all[9].Attempts != 1 || all[9].Scope != "shop" {
		t.Errorf("the state has %v", all)
	}
}
