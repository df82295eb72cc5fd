// Package apply has what all commands have in common: the [Context] in which they run, the answers that they give, and
// the form in which each is declared, a [Command]. It knows no command itself.
package apply

import (
	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
)

// Context is what the commands of one entry may read and change, apart from their own subject. Everything that they
// change is rolled back with KV.
type Context struct {
	KV     *kv.Tx
	Meta   *orrerypb.StateMeta // it is written at the end of the entry
	Index  uint64              // of the entry
	Events []*orrerypb.Event   // so far; see [Context.Emit]

	// Of the current command.
	At      int64            // its stamp, in Unix nanoseconds: Apply reads no clock
	Request string           // its request id; "": it is not retried
	Author  *orrerypb.Author // nil: the cluster itself
	Rights  access.Rights    // of that author
	Scope   string           // of what it changes, for its audit row; see [Context.CheckRole]
	Moved   Move             // see [Context.NoteMove]

	Bugs Bugs
}

// Bugs are faults that tests and simulations plant. The zero value has none.
type Bugs struct {
	Knobs   map[string]bool       // rules that are broken, by name
	OnEvent func(*orrerypb.Event) // sees each event, and may panic
}

// Has reports whether the state has a feature.
func (c *Context) Has(f feature.Feature) bool { return feature.Has(c.Meta.Version, f) }

// Knob reports whether a rule is broken on purpose.
func (c *Context) Knob(name string) bool { return c.Bugs.Knobs[name] }

// Emit adds an event, and sets its index, position and stamp.
func (c *Context) Emit(e *orrerypb.Event) {
	if c.Bugs.OnEvent != nil {
		c.Bugs.OnEvent(e)
	}
	e.Index = c.Index
	e.Nth = uint32(len(c.Events))
	e.AtNs = c.At
	c.Events = append(c.Events, e)
}

// CheckRole checks that the author has a role in a scope, and records the scope for the audit log. If the author may
// not even read that scope, it returns errIfInvisible instead, which must not reveal the object. A nil errIfInvisible
// means that there is nothing to conceal.
func (c *Context) CheckRole(role access.Role, scope string, errIfInvisible error) error {
	if c.Rights.May(role, scope) || c.Rights.May(access.RoleRead, scope) || errIfInvisible == nil {
		c.Scope = scope
		return c.Rights.Check(role, scope)
	}
	return errIfInvisible
}

// CheckAdmin checks that the author has the role admin in the whole cluster.
func (c *Context) CheckAdmin() error { return c.CheckRole(access.RoleAdmin, "", nil) }

// Move says that a write has taken something out of a scope, which gets an audit row for that. The zero value is none.
type Move struct {
	From string // the scope
	Kind string // such as "secret"; "" for a job
}

// NoteMove records a [Move], unless both scopes are the same.
func (c *Context) NoteMove(kind, from, to string) {
	if from != to {
		c.Moved = Move{From: from, Kind: kind}
	}
}
