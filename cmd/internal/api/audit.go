package api

import (
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// AuditRow is an entry of the audit log.
type AuditRow struct {
	ID        uint64 `json:"id"`
	At        Time   `json:"at"`
	Who       string `json:"who" doc:"the person, or the name of the token; anonymous if none was required"`
	Person    string `json:"person,omitempty" doc:"the provider's iss and sub, joined by #; unlike a name, it never changes"`
	Way       string `json:"way,omitempty" enum:"login,token,pipeline,proxy,configuration,key,worker,anonymous" doc:"how the caller was authenticated"`
	Scope     string `json:"scope,omitempty" doc:"scope of what was changed"`
	From      string `json:"from,omitempty" doc:"client address"`
	Member    string `json:"member" doc:"member that received the request"`
	Action    string `json:"action" doc:"such as create_job, run_job or set_secret. Actions outside the replicated state, such as leave or restore_snapshot, are recorded before they run"`
	Job       string `json:"job,omitempty" doc:"affected job"`
	Version   uint64 `json:"version,omitempty" doc:"version of the job after the action"`
	Execution string `json:"execution,omitempty" doc:"execution that was started or cancelled"`
	About     string `json:"about,omitempty" doc:"affected calendar, pause, resource, booking, secret, member or server"`
	Index     uint64 `json:"index" doc:"log index of the change, as in the response to the write"`

	Run PipelineRun `json:"run,omitzero" doc:"with the way pipeline: the run of the CI system"`
}

// FromAudit converts an audit record.
func FromAudit(r *orrerypb.AuditRecord) AuditRow {
	return AuditRow{
		ID:        r.GetId(),
		At:        Time{wire.Time(r.GetAtNs())},
		Person:    r.GetAuthor().GetPerson(),
		Who:       r.GetAuthor().GetWho(),
		Way:       r.GetAuthor().GetWay(),
		Scope:     r.GetScope(),
		From:      r.GetAuthor().GetFrom(),
		Member:    r.GetAuthor().GetMember(),
		Action:    r.GetAction(),
		Job:       r.GetJob(),
		Version:   r.GetVersion(),
		Execution: FormatID(r.GetExecution()),
		About:     r.GetAbout(),
		Index:     r.GetIndex(),
		Run:       fromPipelineRun(r.GetAuthor().GetRun()),
	}
}
