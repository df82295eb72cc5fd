package api

import (
	"time"

	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Pipeline gives a role in a scope to the runs of a CI system.
type Pipeline struct {
	Name     string            `json:"name" doc:"as for tokens; it appears in the audit log"`
	Issuer   string            `json:"issuer" doc:"of the ID tokens, such as https://token.actions.githubusercontent.com or https://gitlab.com"`
	Audience string            `json:"audience" doc:"that the ID tokens must be for: the address of this cluster"`
	Claims   map[string]string `json:"claims" doc:"that the ID tokens must have, including repository, repository_id, project_path or project_id. Other values may end with *"`
	Role     string            `json:"role" enum:"read,run,write,admin" doc:"that the pipeline has in this scope"`
}

func toPipelines(all []Pipeline) (converted []access.Pipeline, invalid error) {
	for i, p := range all {
		role, err := access.ParseRole(p.Role)
		if p.Role != "" && (err != nil || role < access.RoleRead) {
			return nil, check.Fieldf("pipelines", "entry %d: role %s: expected read, run, write or admin",
				i+1, check.Quote(p.Role))
		}
		converted = append(converted, access.Pipeline{
			Name:     p.Name,
			Issuer:   p.Issuer,
			Audience: p.Audience,
			Claims:   p.Claims,
			Role:     role,
		})
	}
	return converted, nil
}

func fromPipelines(all []access.Pipeline) (converted []Pipeline) {
	for _, p := range all {
		converted = append(converted, Pipeline{p.Name, p.Issuer, p.Audience, p.Claims, p.Role.String()})
	}
	return converted
}

// PipelineRun is what the ID token of a CI system says about its run. A field is "" if the token lacks that claim.
type PipelineRun struct {
	Actor  string `json:"actor,omitempty" doc:"the account that started it: actor at GitHub, user_login at GitLab"`
	ID     string `json:"id,omitempty" doc:"run_id at GitHub, pipeline_id at GitLab"`
	Commit string `json:"commit,omitempty" doc:"the claim sha"`
}

// ToWire converts a run to its stored form, which is nil for the zero value.
func (r PipelineRun) ToWire() *orrerypb.PipelineRun {
	if r == (PipelineRun{}) {
		return nil
	}
	return &orrerypb.PipelineRun{Actor: r.Actor, Id: r.ID, Commit: r.Commit}
}

func fromPipelineRun(r *orrerypb.PipelineRun) PipelineRun {
	return PipelineRun{Actor: r.GetActor(), ID: r.GetId(), Commit: r.GetCommit()}
}

// Exchange is the request body with which a run of a CI system asks for a token.
type Exchange struct {
	IDToken string `json:"id_token" doc:"the JWT that the CI system has issued to the run"`
}

// Exchanged is the token of a run of a CI system.
type Exchanged struct {
	Token     string    `json:"token"`
	Name      string    `json:"name" doc:"what the audit log calls the run: its pipeline, repository and branch"`
	ExpiresAt time.Time `json:"expires_at"`
	ExpiresIn int       `json:"expires_in" doc:"seconds until the token expires, for clients whose clock differs"`
}
