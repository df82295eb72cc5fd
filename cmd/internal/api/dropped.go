package api

import (
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// DroppedWrite is the latest confirmed write of a job, which an upgrade to release f67f7f8 has dropped.
type DroppedWrite struct {
	Job        string `json:"job"`
	WrittenAt  Time   `json:"written_at"`
	Deleted    bool   `json:"deleted" doc:"the write deleted the job"`
	Exists     bool   `json:"exists" doc:"the cluster has a job of that name"`
	Definition *Job   `json:"definition,omitempty" doc:"as it was written; absent if it was deleted, or beyond 512 KiB of definitions"`
}

// FromDroppedWrite converts a dropped write to its JSON form.
func FromDroppedWrite(w *orrerypb.DroppedWrite) DroppedWrite {
	d := DroppedWrite{
		Job:       w.GetJob(),
		WrittenAt: Time{wire.Time(w.GetAtNs())},
		Deleted:   w.GetDeleted(),
		Exists:    w.GetFound() != nil,
	}
	if w.GetDefinition() != nil {
		job := FromDomain(wire.ToJob(w.GetDefinition()))
		d.Definition = &job
	}
	return d
}

// Effect says what the loss of the write did to the job.
func (d DroppedWrite) Effect() string {
	switch {
	case d.Deleted:
		return "exists although it was deleted"
	case !d.Exists:
		return "is missing"
	}
	return "lacks its latest change"
}
