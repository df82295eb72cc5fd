package output

import (
	"context"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// emptyWorld has no execution.
type emptyWorld struct{ *world }

func (emptyWorld) Ask(_ context.Context, r *orrerypb.Request) (*orrerypb.Response, error) {
	if r.GetGetExecution() != nil {
		return &orrerypb.Response{Answer: &orrerypb.Answer{Code: string(check.NotFound)}}, nil
	}
	return &orrerypb.Response{}, nil
}

func TestOutputWithoutARecordNeedsAllScopes(t *testing.T) {
	w := emptyWorld{&world{}}
	r := NewReader(w, w, nil)
	for scope, may := range map[string]bool{access.AllScopes: true, "billing": false} {
		who := gateway.Caller{Rights: access.Rights{scope: access.RoleRead}}
		c := gateway.New(w, gateway.Options{}).Client(t.Context(), gateway.Request{Caller: who})
		if _, err := r.Find(c, "-", "7", ""); (err == nil) != may {
			t.Errorf("a reader of %s looks for one: %v", scope, err)
		}
		if _, err := r.Archived(c, 1, 9); (check.CodeOf(err) != check.Forbidden) != may {
			t.Errorf("a reader of %s lists them: %v", scope, err)
		}
	}
}
