package api

import (
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/check"
)

// Pipeline gives a role in a scope to the runs of a CI system.
type Pipeline struct {
	Name     string            `json:"name" doc:"as for tokens; it appears in the audit log"`
	Issuer   string            `json:"issuer" doc:"of the ID tokens, such as https://token.actions.githubusercontent.com or https://gitlab.com"`
	Audience string            `json:"audience" doc:"that the ID tokens must be for: the address of this cluster"`
	Claims   map[string]string `json:"claims" doc:"that the ID tokens must have, including repository, repository_id, project_path or project_id. Other values may end with *"`
	Role     string            `json:"role" enum:"read,run,write,admin" doc:"of the runs in this scope"`
}

func toPipelines(all []Pipeline) (converted []orrery.Pipeline, invalid error) {
	for i, p := range all {
		role, err := orrery.ParseRole(p.Role)
		if p.Role != "" && (err != nil || role < orrery.RoleRead) {
			return nil, check.Fieldf("pipelines", "entry %d: role %s: expected read, run, write or admin",
				i+1, check.Quote(p.Role))
		}
		converted = append(converted, orrery.Pipeline{
			Name:     p.Name,
			Issuer:   p.Issuer,
			Audience: p.Audience,
			Claims:   p.Claims,
			Role:     role,
		})
	}
	return converted, nil
}

func fromPipelines(all []orrery.Pipeline) (converted []Pipeline) {
	for _, p := range all {
		converted = append(converted, Pipeline{p.Name, p.Issuer, p.Audience, p.Claims, p.Role.String()})
	}
	return converted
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
	ExpiresIn int       `json:"expires_in" doc:"the same in seconds, for clients with another time"`
}
