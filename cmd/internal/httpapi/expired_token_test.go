package httpapi_test

import (
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
)

func TestTheCureForAnExpiredTokenKeepsItsLimits(t *testing.T) {
	t.Parallel()
	w := newTeams(t)
	expired := func(fields string) string {
		var created reply
		eventually(t, "a token is created before it expires", func() bool {
			created = w.a.ask("POST", "/v1/tokens", `{"scope":"shop","expires":"2s",`+fields+"}", boss)
			return created.status == 201
		})
		token := as[api.Token](created).Token
		eventually(t, "it expires", func() bool { return w.try(w.a, token, "GET", "/v1/session", "").Code == 401 })
		return bearer(token)
	}
	w.a.ask("GET", "/v1/jobs", "", expired(`"name":"ci","role":"run"`)).
		want(401, "orrery token create ci --scope shop --expires ").want(401, "s --role run")
	w.a.ask("POST", "/v1/link", "{}", expired(`"name":"berlin","role":"worker","tags":{"site":"berlin"}`)).
		want(401, "orrery token create berlin --scope shop --expires ").want(401, "s --tag site=berlin --role worker")
}
