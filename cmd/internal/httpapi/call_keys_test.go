package httpapi_test

import (
	"net/url"
	"strings"
	"testing"
)

func TestAKeyThatCannotVerifyIsRefused(t *testing.T) {
	w := callWorld(t)
	for _, key := range []string{`k\n`, " k", `a\nb`, `k\u200b`, "whsec_", "whsec_ab+", "v1,whsec_abcd", "whpk_abcd"} {
		w.a.ask("PUT", "/v1/secrets/hook", `{"short":true,"value":"`+key+`"}`, with("write")).want(400, "cannot verify the calls")
		w.a.ask("PUT", "/v1/secrets/unused", `{"short":true,"value":"`+key+`"}`, with("write")).want(200, "")
	}
	for _, key := range []string{"whsec_ab+/", "whsec_OfStripe1", "two words"} {
		w.a.ask("PUT", "/v1/secrets/hook", `{"short":true,"value":"`+key+`"}`, with("write")).want(200, "")
	}
	late := jobJSON("late", "true", `"triggers":[{"call":"secret://unused"}]`)
	w.a.ask("POST", "/v1/jobs", late, with("write")).want(400, "asymmetric")
	w.a.ask("POST", "/v1/jobs:apply", "["+late+"]", with("write")).want(400, "asymmetric")
	for _, role := range []string{"write", "read"} {
		w.a.ask("POST", "/v1/jobs:plan", "["+late+"]", with(role)).want(400, `triggers: secret "unused" cannot verify`)
		w.a.ask("POST", "/v1/jobs:plan", "["+strings.Replace(late, "unused", "hook", 1)+"]", with(role)).
			want(200, "create")
	}
	w.a.ask("POST", "/v1/jobs", jobJSON("early", "true", `"triggers":[{"call":"secret://unset"}]`), with("write")).
		want(201, "")
	w.a.ask("PUT", "/v1/secrets/unset", `{"value":"a long key "}`, with("write")).want(400, "early")
}

func TestAnUnsignedProbeStartsNothing(t *testing.T) {
	const slack, form = "User-Agent: Slackbot 1.0", "Content-Type: application/x-www-form-urlencoded"
	guarded, open := callWorld(t), newWorld(t)
	open.a.ask("POST", "/v1/jobs", jobJSON("other", "true")).want(201, "")
	for _, w := range []*world{guarded, open} {
		for _, name := range []string{"deploy", "other", "unknown"} {
			for body, headers := range map[string][]string{
				"ssl_check=1&token=t": {slack, form},
				`{"test":true}`:       {"X-Event-Key: diagnostics:ping"},
			} {
				if got := w.a.ask("POST", "/v1/jobs/"+name+"/run", body, headers...).want(200, "").body; got != "" {
					t.Errorf("%s, %s: got %q", name, body, got)
				}
			}
		}
		if got := w.a.ask("GET", "/v1/executions", "", with("read")).want(200, "").body; got != "[]" {
			t.Errorf("probes have started %s", got)
		}
	}
	guarded.a.ask("POST", "/v1/jobs/deploy/run", "ssl_check=0&head_commit.id=abc", slack, form).want(401, "")
	guarded.a.ask("POST", "/v1/jobs/deploy/run", push, "X-Event-Key: repo:refs_changed").want(401, "")
}

func TestALargePushRunsInEveryForm(t *testing.T) {
	w := callWorld(t)
	w.a.ask("POST", "/v1/jobs", jobJSON("plain", "true", `"triggers":[{"call":"secret://hook"}]`), with("write")).
		want(201, "")
	large := `{"head_commit":{"id":"abc","message":"` + strings.Repeat("long ", 20_000) + `"}}`
	for _, name := range []string{"deploy", "plain"} {
		for kind, body := range map[string]string{
			"json":                  large,
			"x-www-form-urlencoded": "payload=" + url.QueryEscape(large),
		} {
			for _, proof := range []string{signedByGitHub("k", body), "Authorization: Bearer k"} {
				w.a.ask(
					"POST",
					"/v1/jobs/"+name+"/run",
					body,
					proof,
					"Content-Type: application/"+kind,
					"X-GitHub-Delivery: "+kind+proof[:1],
				).want(202, "")
			}
		}
		w.a.awaitRuns(name, "succeeded succeeded succeeded succeeded", with("read"))
	}
}
