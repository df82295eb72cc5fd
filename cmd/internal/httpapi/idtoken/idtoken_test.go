package idtoken

import (
	"sync"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi/idtoken/idtokentest"
	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/network"
)

func TestWrongSignaturesDoNotFloodAnIssuer(t *testing.T) {
	issuer := idtokentest.Start(t)
	other := idtokentest.Start(t)
	v := NewVerifier(network.System())
	wrong, _ := Parse(other.Sign("a", idtokentest.Claims{"iss": issuer.URL}))
	began := time.Now()
	var callers sync.WaitGroup
	for range 50 {
		callers.Go(func() {
			if v.Verify(t.Context(), wrong) == nil {
				t.Error("a token with another key is accepted")
			}
		})
	}
	callers.Wait()
	if n, allowed := issuer.Requests.Load(), 2*int64(1+time.Since(began)/documentKept); n > allowed {
		t.Errorf("%d requests, want %d", n, allowed)
	}
	for url, d := range v.client.Transport.(*documents).byURL {
		d.asked = d.asked.Add(-documentKept)
		v.client.Transport.(*documents).byURL[url] = d
	}
	before := issuer.Requests.Load()
	if right, _ := Parse(issuer.Sign("a")); v.Verify(t.Context(), right) != nil || issuer.Requests.Load() == before {
		t.Error("old keys are not fetched again")
	}
}

func TestARunIsNamedInOneLine(t *testing.T) {
	token, err := Parse(idtokentest.Start(t).Sign("a", idtokentest.GitHub("acme/shop", "a\r\nb\u202ec")) + "\n")
	if got := token.Run(); err != nil || got != "acme/shop@refs/heads/a b c" {
		t.Errorf("%q, %v", got, err)
	}
}
