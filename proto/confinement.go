package proto

import (
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// FromConfinement converts a confinement; nil stays nil.
func FromConfinement(c *placement.Confinement) *orrerypb.Confinement {
	if c == nil {
		return nil
	}
	return &orrerypb.Confinement{Scope: c.Scope, Members: c.Members, User: c.User}
}

// ToConfinement is the inverse of FromConfinement.
func ToConfinement(w *orrerypb.Confinement) *placement.Confinement {
	if w == nil {
		return nil
	}
	return &placement.Confinement{Scope: w.Scope, Members: w.Members, User: w.User}
}

// ToRemote returns what a remote worker was admitted for; nil gives the zero Remote.
func ToRemote(w *orrerypb.WorkerRecord) placement.Remote {
	return placement.Remote{Admission: w.GetAdmission(), Scope: w.GetScope(), Tags: w.GetTags()}
}
