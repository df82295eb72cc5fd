package httpapi_test

import (
	"strings"
	"testing"
)

// Each type of parameter rejects an invalid value with its name, the value and what is expected.
func TestInvalidParameters(t *testing.T) {
	w := newWorld(t)
	w.a.ask("POST", "/v1/jobs", jobJSON("a", "true")).want(201, "")
	for request, want := range map[string]string{
		"GET /v1/jobs?_start=x":                         `_start "x": expected a number from 0 to 2147483647`,
		"GET /v1/jobs?_start=2&_end=1":                  "_end 1: expected at least _start, 2",
		"GET /v1/audit?_order=up":                       `_order "up": expected ASC or DESC`,
		"GET /v1/jobs?disabled=maybe":                   `disabled "maybe": expected true or false`,
		"GET /v1/jobs?fields":                           "fields: expected comma-separated names",
		"GET /v1/jobs/a/next?count=1001":                `count "1001": expected a number from 0 to 1000`,
		"GET /v1/executions?from=soon":                  `from "soon": expected a time such as`,
		"GET /v1/executions?limit&_start=0":             "_start and limit: expected only one of them",
		"GET /v1/executions?limit=1&before=-1":          `before "-1": expected a number from 0`,
		"GET /v1/executions/1?output_size_limit=256001": "expected a number from 0 to 256000",
		"GET /v1/jobs/a/executions/1/output?stream=x":   `stream "x": expected stdout, stderr or any`,
		"GET /v1/upcoming?step=36d":                     "step 864h0m0s: expected a duration from 0 to 840h0m0s",
		"POST /v1/jobs/a/run?wait=soon":                 `wait "soon": expected a duration`,
	} {
		method, path, _ := strings.Cut(request, " ")
		w.a.ask(method, path, "").want(400, want)
	}
	w.a.ask("GET", "/v1/jobs?_start=&_end=&_order=desc&disabled=&undeclared=x", "").want(200, `"name":"a"`)
}

// Anyone may send a login, so its body is no larger than a header.
func TestLoginBodyIsLimited(t *testing.T) {
	newWorld(t, withTokens).a.ask("POST", "/v1/session", `{"token":"`+strings.Repeat("x", 32<<10)+`"}`).
		want(413, "32768 bytes")
}
