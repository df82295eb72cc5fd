package defs

import (
	"github.com/orrery-scheduler/orrery"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/access"
)

func (c *Catalog) parseScopes() {
	var current []*orrerypb.NamedRecord
	for _, ref := range Refs(c, wire.KindScope) {
		current = append(current, Current(c, ref))
	}
	c.scopes = access.ParseScopes(current)
}

func DefinedScopes(c *Catalog) *access.Scopes { return &OrEmpty(c).scopes }

// Scope returns the definition that confines the jobs of a scope, or nil if the scope is only a label, "" or
// [orrery.AllScopes]. It is shared and must not be modified.
func (c *Catalog) Scope(name string) *orrery.Scope { return DefinedScopes(c).Scope(name) }

// Scoped reports whether any scope is defined.
func (c *Catalog) Scoped() bool { return DefinedScopes(c).Scoped() }
