package httpapi_test

import (
	"testing"
)

func commandWith(fields string) string {
	return `{"name":"a","schedule":"@manually","command":"true",` + fields + `}`
}

func TestAnInvalidValueOfAKnownKeyIsRefused(t *testing.T) {
	w := newWorld(t)
	for _, body := range []string{
		commandWith(`"env":"production"`),
		commandWith(`"approval":{"role":"boss"}`),
		commandWith(`"approval":{"second_preson":true}`),
		commandWith(`"approval":[{"role":"admin"}]`),
		commandWith(`"approval":"admin"`),
		commandWith(`"approval":"ture"`),
		commandWith(`"approval":"CHG-1234","approval":true`),
		commandWith(`"su":"backup\u0000"`),
		commandWith(`"env":{"PASSWORD":"[redacted]"}`),
		commandWith(`"env":"production","timeout":"soon"`),
		`{"name":"a","schedule":"@manually","http":{"url":"http://a.test"},"docker":{"image":"alpine"}}`,
		`{"name":"a","schedule":"@manually","command":"true","docker":{"image":"alpine"}}`,
	} {
		if r := w.a.ask("POST", "/v1/jobs", body); r.status != 400 {
			t.Errorf("%s: %d %s", body, r.status, r.body)
		}
	}
}
