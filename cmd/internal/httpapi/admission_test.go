package httpapi_test

import (
	"encoding/json"
	"fmt"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/cluster/link"
)

func application(name string) string {
	text, _ := json.Marshal(link.Application{Name: name, KeyHash: link.Key(name).Hash()})
	return string(text)
}

func TestOnlyAWorkersTokenAdmits(t *testing.T) {
	t.Parallel()
	w, token := newBranch(t)
	valid := "Authorization: Bearer " + token.Token
	for _, c := range []struct {
		body, header string
		status       int
		want         string
	}{
		{application("w1"), "Accept: */*", 401, "no token"},
		{application("w1"), "Orrery-Caller: " + forgedAdmin, 401, "no token"},
		{application("w1"), "Authorization: Bearer wrong", 401, "does not know"},
		{application("w1"), boss, 403, "role worker"},
		{application("../w1"), valid, 400, "node-name"},
		{`{"name":"w1"}`, valid, 400, "key_hash"},
		{`[`, valid, 400, ""},
	} {
		r := w.b.ask("POST", link.Path, c.body, c.header).want(c.status, c.want)
		if r.header.Get(link.HeaderRefusal) != string(link.ReasonDenied) {
			t.Errorf("%s is not final", r.body)
		}
	}
	for range 2 {
		w.b.ask("POST", link.Path, application("w1"), valid).want(200, "")
	}
}

func TestWorkersWithAnOldTokenLockNobodyOut(t *testing.T) {
	t.Parallel()
	w, token := newBranch(t)
	for i := range 100 {
		body := application(fmt.Sprint("w", i))
		w.a.ask("POST", link.Path, body, "Authorization: Bearer old").want(401, "")
		w.a.ask("POST", link.Path, body, "Authorization: Bearer "+token.Token).want(200, "")
	}
	if n := w.a.api.Guessers(); n > 0 {
		t.Errorf("the calls of %d addresses are throttled", n)
	}
}
