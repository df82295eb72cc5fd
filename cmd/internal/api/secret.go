package api

import (
	"github.com/orrery-scheduler/orrery/internal/receiver"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Secret describes a secret of the cluster without its value.
type Secret struct {
	Name     string   `json:"name"`
	Scope    string   `json:"scope,omitempty" doc:"only for the jobs of this scope"`
	Admin    bool     `json:"admin" doc:"only for jobs written by an admin of the cluster"`
	SetAt    Time     `json:"set_at"`
	SetBy    string   `json:"set_by" doc:"name of the API token"`
	Jobs     []string `json:"jobs" doc:"jobs that refer to the secret, at most 100"`
	Notifies []string `json:"notifies,omitempty" doc:"scopes whose notify refers to the secret"`
	JobCount uint64   `json:"job_count" doc:"number of jobs that refer to the secret"`
	Receiver string   `json:"receiver,omitempty" doc:"the receiver of notifications whose address it holds"`
}

// FromSecret converts a secret to its JSON form.
func FromSecret(s *orrerypb.SecretView) Secret {
	id, _ := receiver.Of(s)
	return Secret{
		Name:     s.GetName(),
		Scope:    s.GetScope(),
		Admin:    s.GetAdmin(),
		SetAt:    Time{wire.Time(s.GetSetNs())},
		SetBy:    s.GetAuthor().GetWho(),
		Jobs:     append([]string{}, s.GetJobs()...),
		JobCount: s.GetUses(),
		Notifies: s.GetNotifies(),
		Receiver: id.Name,
	}
}

// SecretValue is the request body that sets a secret.
type SecretValue struct {
	Value string `json:"value" doc:"up to 64 KiB; stored encrypted and never shown"`
	Admin bool   `json:"admin,omitempty" doc:"only for jobs written by an admin of the cluster"`
	Scope string `json:"scope,omitempty" doc:"only for the jobs of this scope; * is none. Default: as for a job"`
	Short bool   `json:"short,omitempty" doc:"accept a value of fewer than 6 bytes, which is not masked in output"`
}
