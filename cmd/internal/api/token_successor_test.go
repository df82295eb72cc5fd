package api_test

import (
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
)

func TestASuccessorHasTheSameRights(t *testing.T) {
	expiry := time.Date(2027, 1, 8, 0, 0, 0, 0, time.UTC)
	for name, c := range map[string]struct {
		token api.Token
		left  time.Duration
		want  string
	}{
		"for workers": {
			token: api.Token{
				Scope: "shop", Role: "worker", ForgetAfter: api.Duration(10 * time.Minute),
				Tags: map[string]string{"site": "new york", "os": "bsd"},
			},
			want: "orrery token create old --scope shop --expires 7d --forget-after 10m " +
				"--tag os=bsd --tag 'site=new york' --role worker",
		},
		"the shell does not expand the scope": {
			token: api.Token{Scope: "*", Role: "read"},
			want:  `orrery token create old --scope \* --expires 7d --role read`,
		},
		"the name is taken until it expires": {
			token: api.Token{Scope: "shop", Role: "ping"},
			left:  time.Second,
			want:  "orrery token create NAME --scope shop --expires 7d --role ping",
		},
		"one tag does not become two": {
			token: api.Token{Scope: "shop", Role: "worker", Tags: map[string]string{"a": "b,c=d"}},
			want: `POST /v1/tokens {"name":"old","role":"worker","scope":"shop","expires":"168h0m0s",` +
				`"tags":{"a":"b,c=d"}}`,
		},
	} {
		c.token.Name = "old"
		c.token.CreatedAt = expiry.AddDate(0, 0, -7).Add(1300 * time.Millisecond)
		c.token.ExpiresAt = expiry
		if got := c.token.SuccessorCommand(expiry.Add(-c.left)); got != c.want {
			t.Errorf("%s:\n got %s\nwant %s", name, got, c.want)
		}
	}
}
