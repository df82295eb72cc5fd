package agent_test

import (
	"bufio"
	"net/http"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/network/networktest"
)

// Values that the API hides from readers appear in no log line, event, metric, audit entry or masked
// recording, even if the job is refused.
func TestSecretsOfJobsStayInTheirDefinitions(t *testing.T) {
	t.Parallel()
	const s = "Zq7Wk3Jx9Vb5"
	cfg := devConfig(t, "--recording", "8388608", "--log-level", "debug")
	r := start(t, cfg)
	r.reload <- cfg // which applies the level
	r.until("reload", func() bool { return strings.Contains(r.log.String(), "reloaded") })
	stream, err := client.Get(r.api + "/v1/events")
	if err != nil {
		t.Fatal(err)
	}
	defer stream.Body.Close()

	job := shell("a", "@manually", "TOKEN="+s+" false")
	job["metadata"] = map[string]string{"password": s, "link": "https://me:" + s + "@h/"}
	job["labels"] = map[string]string{"token": s}
	job["notify"] = map[string]any{
		"after": map[string]any{
			"url":     "http://" + networktest.Address(t) + "/hook?key=" + s,
			"headers": map[string]string{"X-Token": s},
		},
	}
	r.must("POST", "/v1/jobs", job)
	r.must("POST", "/v1/jobs:apply", []any{job})
	r.must("GET", "/v1/jobs?metadata[password]="+s, nil)
	for _, options := range []map[string]string{
		{"url": "htp://me:" + s + "@h/?key=" + s},
		{"url": "http://h", "headers": "Authorization Bearer " + s},
	} {
		code, text := r.ask("POST", "/v1/jobs", map[string]any{
			"name":            "b",
			"schedule":        "@manually",
			"executor":        "http",
			"executor_config": options,
		})
		if code != http.StatusBadRequest {
			t.Errorf("%d %s", code, text)
		}
	}
	r.until("log line about the webhook", func() bool { // a new cluster sends none until its state is upgraded
		r.must("POST", "/v1/jobs/a/run?wait=2m", nil)
		return strings.Contains(r.log.String(), "notification not delivered")
	})
	r.must("POST", "/v1/jobs", shell("last", "@manually", "true"))
	var events strings.Builder
	for lines := bufio.NewScanner(stream.Body); lines.Scan() && !strings.Contains(lines.Text(), `"last"`); {
		events.WriteString(lines.Text() + "\n")
	}

	const recording = "/v1/members/n1/recording/file" // compressed, but the first occurrence of a text stays literal
	if !strings.Contains(r.must("GET", recording+"?plain", nil), s) {
		t.Error("this test cannot find the secret in a recording")
	}
	for name, text := range map[string]string{
		"log": r.log.String(), "events": events.String(), "recording": r.must("GET", recording, nil),
		"audit log": r.must("GET", "/v1/audit", nil), "metrics": r.must("GET", "/metrics", nil),
	} {
		if at := strings.Index(text, s); at >= 0 {
			t.Errorf("%s: %q", name, text[max(0, at-200):at+len(s)])
		}
	}
}
