package httpapi_test

import (
	"fmt"
	"strings"
	"testing"
)

func commandWith(fields string) string {
	return `{"name":"a","schedule":"@manually","command":"true",` + fields + `}`
}

func TestAStrayIsIgnoredWithAWarning(t *testing.T) {
	w := newWorld(t)
	for _, stray := range []string{
		`"env":"production"`, `"env":"A=1","executor_config":{"env":"A=2"}`, `"shell":{"a":[]}`, `"payload":"?"`,
		`"mem_limit":"plenty"`, `"keep_children":"some"`, `"su":"a","executor_config":{"su":"b"}`,
		`"http":true`, `"docker":{"team":"ops"}`, `"former_rules":"none"`, `"kubernetes":null`, `"rules":["a"]`, `"rules":99`,
		`"approval":"CHG-1234"`, `"approval":{"ticket":7}`, `"member_of":"billing"`, `"resource_queue":3`,
		`"canary":true`, `"stop_after_percent":500`, `"rules":"a","env":"production","http":1`,
	} {
		key, _, _ := strings.Cut(stray[1:], `"`)
		body := commandWith(stray + `,"cwd":"/fits"`)
		for _, format := range []string{"Content-Type: application/json", "Content-Type: text/yaml"} {
			r := w.a.ask("POST", "/v1/jobs", body, format)
			warnings := fmt.Sprint(r.header["Warning"])
			if r.status != 201 || !strings.Contains(r.body, "/fits") || !strings.Contains(warnings, key+`\" does not fit`) {
				t.Errorf("%s, %s: %d %s, warned of %s", stray, format, r.status, r.body, warnings)
			}
			w.a.ask("POST", "/v1/jobs?strict", body, format).want(400, "")
		}
	}
}

func TestEachRouteIgnoresStrays(t *testing.T) {
	w := newWorld(t)
	body := commandWith(`"env":"production"`)
	w.a.ask("PUT", "/v1/jobs/b", strings.Replace(body, `"name":"a",`, "", 1)).want(201, "")
	list := "[" + commandWith(`"env":"production","days":{"except":["feasts"]}`) +
		`,{"calendar":"feasts","dates":["2100-01-01"]}]`
	list = strings.Replace(list, "@manually", "@daily", 1)
	for _, path := range []string{"/v1/jobs:plan", "/v1/jobs:apply"} {
		w.a.ask("POST", path, list).want(200, "does not fit")
		w.a.ask("POST", path, list, "Content-Type: text/yaml").want(200, "does not fit")
		w.a.ask("POST", path+"?strict", list).want(400, "env")
		w.a.ask("POST", path, list, "User-Agent: orrery/1.3.0").want(400, "env")
	}
	restoreFile(w.a, "file", "["+body+"]").want(200, "does not fit")
}

func TestAMistakeInAGuardIsNoStray(t *testing.T) {
	w := newWorld(t)
	for _, body := range []string{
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
