package apply

import (
	"fmt"
	"reflect"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Subject is what a command is applied to. It embeds a [Context].
type Subject interface{ CheckAdmin() error }

// Command declares the command with the body B, which is applied to a T. Its senders and its audit row have no
// defaults: [Declare] panics if one is left out. Each function must accept a nil body, except Apply and Audit.
type Command[T Subject, B proto.Message] struct {
	// Permit checks that the author may send a body. Set it, or AdminOnly.
	Permit func(T, B) error

	// AdminOnly demands the role admin in the whole cluster, which the cluster's own actors have.
	AdminOnly bool

	// Basis returns which named definitions the leader has computed a body from. Optional.
	Basis func(B) Basis

	// Apply changes the state and answers. Only an answer with Changed gets an audit row.
	Apply func(T, B) *orrerypb.Answer

	// Audit returns the action and the object of a client's change, or nil if this one gets no row. Set it, or NoAudit.
	Audit func(T, B, *orrerypb.Answer) *orrerypb.AuditRecord

	// NoAudit says why there is no Audit.
	NoAudit Exemption
}

// Basis is the named definitions that a command was computed from. If they have changed since, it is outdated.
type Basis uint8

// The bases.
const (
	NoDefinitions     Basis = iota
	MemberDefinitions       // those that decide where attempts run
	AllDefinitions
)

// Exemption is a reason why a command declares no audit row.
type Exemption uint8

// The exemptions.
const (
	Internal      Exemption = iota + 1 // only the cluster sends it
	WritesOwnRows                      // it changes several things, and writes a row for each
	Routine                            // clients send it too often
)

// Row is a declared command, whatever its body.
type Row[T Subject] struct {
	body reflect.Type
	Command[T, proto.Message]
}

// Declare returns the row of a command. It panics if the declaration is incomplete.
func Declare[T Subject, B proto.Message](c Command[T, B]) Row[T] {
	body := reflect.TypeFor[B]()
	if problem := c.problem(); problem != "" {
		panic(fmt.Sprintf("store: the command %v %s", body, problem))
	}
	permit := func(t T, body proto.Message) error { return c.Permit(t, body.(B)) }
	if c.AdminOnly {
		permit = func(t T, _ proto.Message) error { return t.CheckAdmin() }
	}
	audit := func(t T, body proto.Message, answer *orrerypb.Answer) *orrerypb.AuditRecord {
		if c.Audit == nil {
			return nil
		}
		return c.Audit(t, body.(B), answer)
	}
	return Row[T]{body, Command[T, proto.Message]{
		Permit:    permit,
		AdminOnly: c.AdminOnly,
		Basis:     forAnyBody(c.Basis),
		Apply:     func(t T, body proto.Message) *orrerypb.Answer { return c.Apply(t, body.(B)) },
		Audit:     audit,
		NoAudit:   c.NoAudit,
	}}
}

func (c Command[T, B]) problem() string {
	switch {
	case (c.Permit != nil) == c.AdminOnly:
		return "needs either Permit or AdminOnly"
	case c.Apply == nil:
		return "has no Apply"
	case (c.Audit != nil) == (c.NoAudit != 0):
		return "needs either Audit or NoAudit"
	}
	return ""
}

// forAnyBody adapts an optional function of a body. Without one, the result is zero.
func forAnyBody[B proto.Message, R any](of func(B) R) func(proto.Message) R {
	return func(body proto.Message) (result R) {
		if of == nil {
			return result
		}
		return of(body.(B))
	}
}

// Through returns the rows of a subject for a caller that can provide that subject.
func Through[T, S Subject](subject func(T) S, rows ...Row[S]) (all []Row[T]) {
	for _, r := range rows {
		all = append(all, Row[T]{r.body, Command[T, proto.Message]{
			Permit:    func(t T, body proto.Message) error { return r.Permit(subject(t), body) },
			AdminOnly: r.AdminOnly,
			Basis:     r.Basis,
			Apply:     func(t T, body proto.Message) *orrerypb.Answer { return r.Apply(subject(t), body) },
			Audit: func(t T, body proto.Message, answer *orrerypb.Answer) *orrerypb.AuditRecord {
				return r.Audit(subject(t), body, answer)
			},
			NoAudit: r.NoAudit,
		}})
	}
	return all
}
