package proto

import (
	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// FromConfinement converts a confinement; nil stays nil.
func FromConfinement(c *orrery.Confinement) *orrerypb.Confinement {
	if c == nil {
		return nil
	}
	return &orrerypb.Confinement{Scope: c.Scope, Members: c.Members, User: c.User}
}

// ToConfinement is the inverse of FromConfinement.
func ToConfinement(w *orrerypb.Confinement) *orrery.Confinement {
	if w == nil {
		return nil
	}
	return &orrery.Confinement{Scope: w.Scope, Members: w.Members, User: w.User}
}

// ToRemote returns what a remote worker was admitted for; nil gives the zero Remote.
func ToRemote(w *orrerypb.WorkerRecord) orrery.Remote {
	return orrery.Remote{Admission: w.GetAdmission(), Scope: w.GetScope(), Tags: w.GetTags()}
}
