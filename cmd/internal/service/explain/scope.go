package explain

import (
	"fmt"
	"slices"

	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Unworkable returns a sentence for each reason why a scope cannot work now: no member can run its jobs, or its notify
// lacks a secret. members are the alive ones. It leaves out what it cannot find out.
func Unworkable(c *gateway.Client, scope *access.Scope, members []placement.Candidate) (all []string) {
	for _, defect := range Defects(c, scope, members) {
		all = append(all, defect.Text)
	}
	return all
}

// Defect is one reason why a scope cannot work.
type Defect struct {
	Secret string // that it lacks; "": it lacks a member
	Text   string
}

// Defects is [Unworkable] with what each sentence is about.
func Defects(c *gateway.Client, scope *access.Scope, members []placement.Candidate) (all []Defect) {
	if scope == nil || scope.Name == access.AllScopes {
		return nil
	}
	job := job.Job{Executor: option.ExecutorShell}
	// A member that is down, or has lost its connection, needs another cure.
	members = slices.DeleteFunc(slices.Concat(members, c.Failed()), func(m placement.Candidate) bool {
		return gateway.IsRemote(m) && m.Remote.Scope != scope.Name && m.Remote.Scope != access.AllScopes
	})
	members = gateway.AsOrdinary(members) // its jobs may name the remaining workers
	for i := range members {
		members[i].Drains = false // that passes
	}
	if why := (placement.Placement{Confinement: scope.Confine(&job)}).Shortfall(
		members,
	); why != "" &&
		len(members) > 0 {
		all = append(all, Defect{Text: fmt.Sprintf("no member can run the jobs of scope %s: %s; "+
			"change the members' tags and run-as, or the scope's members and run_as", scope.Name, why)})
	}
	names := scope.NotifySecrets()
	if len(names) == 0 {
		return all
	}
	secrets, err := c.AsMember().Secrets(names...)
	for _, name := range names {
		usable := func(s *orrerypb.SecretView) bool {
			return s.GetName() == name && !s.GetAdmin() && access.MayUseSecret(scope.Name, scope, name, s.GetScope())
		}
		if err == nil && !slices.ContainsFunc(secrets, usable) {
			all = append(all, Defect{Secret: name, Text: fmt.Sprintf("the messages of scope %s cannot be sent: "+
				"its notify needs the secret %s, which is not set for it; run orrery secret set %[2]s --scope %[1]s",
				scope.Name, name)})
		}
	}
	return all
}
