package orrery

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"
)

func TestSecretNames(t *testing.T) {
	j := Job{
		Executor: ExecutorShell,
		ExecutorConfig: map[string]string{
			"command": `echo {{secret "none"}}`, "env": `A={{secret "b"}},C=secret://c,D=secret://b`, "payload": "secret://in",
		},
		Metadata: map[string]string{"x": "secret://none"},
		Notify: Notify{
			Before: Webhook{URL: "secret://hook"},
			After: Webhook{
				URL: `https://h/{{ secret "path" }}`, Headers: map[string]string{"X": `{{if .Success}}{{secret "header" | printf "%s"}}{{end}}`},
				Payload: `{"a": {{json (secret "payload")}}, "b": "secret"}`,
			},
		},
	}
	if diff := cmp.Diff([]string{"b", "c", "header", "hook", "in", "path", "payload"}, j.SecretNames()); diff != "" {
		t.Error(diff)
	}
	if names := (Job{Executor: ExecutorShell, ExecutorConfig: map[string]string{"env": "SECRET=x"}}).SecretNames(); len(names) > 0 {
		t.Errorf("a job without: %q", names)
	}
}

func TestWebhooksHaveSecrets(t *testing.T) {
	secrets := map[string]string{"hook": "https://h/T/B\n", "path": "T0/B 1", "pw": `a"b&c/`}
	for _, test := range []struct{ hook, want Webhook }{
		{Webhook{URL: "secret://hook", Payload: "secret://pw"}, Webhook{URL: "https://h/T/B", Payload: `a"b&c/`}},
		{Webhook{URL: `{{secret "hook"}}?job={{.JobName}}`, Payload: `{"k": "{{secret "pw"}}"}`}, Webhook{URL: "https://h/T/B?job=nightly+backup", Payload: `{"k": "a\"b&c/"}`}},
		{Webhook{URL: `https://u:{{secret "pw"}}@h/{{secret "path"}}/{{.JobName}}?k={{secret "pw"}}`, Payload: "x"}, Webhook{URL: "https://u:a%22b%26c%2F@h/T0/B%201/nightly%20backup?k=a%22b%26c%2F", Payload: "x"}},
		{
			Webhook{URL: "https://h", Headers: map[string]string{"A": `Bearer {{ secret "pw" }}`, "B": "secret://pw"}, Payload: "x"},
			Webhook{URL: "https://h", Headers: map[string]string{"A": `Bearer a"b&c/`, "B": `a"b&c/`}, Payload: "x"},
		},
	} {
		if err := test.hook.validate("notify.after"); err != nil {
			t.Errorf("%+v: %v", test.hook, err)
		}
		got, err := test.hook.FillSecrets(failure(""), secrets)
		delete(got.Headers, "Content-Type")
		if test.want.Headers == nil {
			test.want.Headers = map[string]string{}
		}
		if diff := cmp.Diff(test.want, got); err != nil || diff != "" {
			t.Errorf("%+v: %v\n%s", test.hook, err, diff)
		}
		if _, err := test.hook.Fill(failure("")); CodeOf(err) != NotFound || !strings.Contains(err.Error(), "orrery secret set ") {
			t.Errorf("%+v without its secrets: %v", test.hook, err)
		}
	}
}

func TestWebhooksWithWrongReferences(t *testing.T) {
	for _, test := range []struct {
		hook Webhook
		want string
	}{
		{Webhook{URL: "http://h", Payload: "{{secret .JobName}}"}, `notify.after.payload: {{secret .JobName}}: expected {{secret "NAME"}}`},
		{Webhook{URL: "http://h", Payload: "{{secret}}"}, `notify.after.payload: {{secret}}: expected {{secret "NAME"}}`},
		{Webhook{URL: "http://h", Payload: `{{"a" | secret}}`}, `notify.after.payload: {{secret}}: expected {{secret "NAME"}}`},
		{Webhook{URL: "http://h", Payload: `{{secret "a b"}}`}, `notify.after.payload: secret "a b": expected a name of `},
		{Webhook{URL: "http://h", Headers: map[string]string{"X": "secret://a b"}}, `notify.after.headers["X"]: malformed secret:// reference: `},
		{Webhook{URL: "secret://a/b"}, `notify.after.url "secret://a/b": expected an http:// or https:// URL`},
		{Webhook{URL: `secret://a/{{.JobName}}`}, `notify.after.url "secret://a/{{.JobName}}": expected an http://`},
	} {
		if err := test.hook.validate("notify.after"); err == nil || !strings.HasPrefix(err.Error(), test.want) {
			t.Errorf("%+v: got %v, want %s", test.hook, err, test.want)
		}
	}
	if err := (Webhook{URL: "http://h", Payload: `{{secret "a"}}`}).Validate("webhook"); err == nil || !strings.Contains(err.Error(), "only a job's own webhooks") {
		t.Errorf("a member's own webhook: %v", err)
	}
	if err := CheckPayload("payload", `{{secret "a"}}`); err == nil || !strings.Contains(err.Error(), "only a job's own webhooks") {
		t.Errorf("a member's own payload: %v", err)
	}
}

// Errors and logs name a receiver by its secret reference.
func TestReceiversThatAreSecret(t *testing.T) {
	for address, want := range map[string]string{
		"secret://hook":                      "secret://hook",
		`{{secret "hook"}}/x`:                "secret://hook",
		`https://u:{{secret "pw"}}@h:1/x`:    "https://h:1",
		`https://{{secret "host"}}/{{.Job}}`: "https://host",
	} {
		if got := (Webhook{URL: address}).Receiver(); got != want {
			t.Errorf("%s: got of as %s, want %s", address, got, want)
		}
	}
}

func TestSecretsAreFilledIn(t *testing.T) {
	secrets := map[string]string{"pw": `a"b,C=d&e+f/g`, "hook": "https://h.example/T0/B1?x=y\n", "line": "x"}
	for name, test := range map[string]struct{ executor, option, value, want string }{
		"a variable":               {ExecutorShell, "env", `A=1,PW={{secret "pw"}},B=2`, `[{"A":"1"},{"PW":"a\"b,C=d&e+f/g"},{"B":"2"}]`},
		"a whole variable":         {ExecutorShell, "env", "PW=secret://pw\nB=2", `[{"PW":"a\"b,C=d&e+f/g"},{"B":"2"}]`},
		"a variable of an object":  {ExecutorShell, "env", `{"PW": "x{{secret \"line\"}}y"}`, `[{"PW":"xxy"}]`},
		"standard input":           {ExecutorShell, "payload", "secret://line", "eA=="},
		"standard input, the same": {ExecutorShell, "payload", `{{secret "line"}}`, "eA=="},
		"a header":                 {ExecutorHTTP, "headers", `["Accept: x", "Authorization: Bearer {{secret \"line\"}}"]`, `[{"Accept":"x"},{"Authorization":"Bearer x"}]`},
		"an address":               {ExecutorHTTP, "url", "secret://hook", "https://h.example/T0/B1?x=y\n"},
		"the begin of an address":  {ExecutorHTTP, "url", `{{secret "hook"}}&a=b`, "https://h.example/T0/B1?x=y&a=b"},
		"a password":               {ExecutorHTTP, "url", `https://me:{{secret "pw"}}@h/`, "https://me:a%22b%2CC%3Dd%26e%2Bf%2Fg@h/"},
		"a password of a server":   {ExecutorNATS, "url", `nats://a/,nats://me:{{secret "pw"}}@b`, "nats://a/,nats://me:a%22b%2CC%3Dd%26e%2Bf%2Fg@b"},
		"a path":                   {ExecutorHTTP, "url", `https://h/{{secret "pw"}}/x`, "https://h/a%22b%2CC=d&e+f/g/x"},
		"a query":                  {ExecutorHTTP, "url", `https://h/?k={{secret "pw"}}&x=y`, "https://h/?k=a%22b%2CC%3Dd%26e%2Bf%2Fg&x=y"},
		"JSON":                     {ExecutorHTTP, "body", `{"k": "{{secret "pw"}}"}`, `{"k": "a\"b,C=d&e+f/g"}`},
		"JSON that was an object":  {ExecutorHTTP, "body", `{"k":"{{secret \"pw\"}}"}`, `{"k":"a\"b,C=d&e+f/g"}`},
		"text":                     {ExecutorHTTP, "body", `k: {{secret "pw"}}`, `k: a"b,C=d&e+f/g`},
		"somebody else's":          {"lua", "env", `PW={{secret "line"}}`, `PW=x`},

		// Text that is not a reference is unchanged.
		"a command":             {ExecutorShell, "command", `echo {{secret "pw"}}`, `echo {{secret "pw"}}`},
		"a folder":              {ExecutorShell, "cwd", "secret://pw", "secret://pw"},
		"another template's":    {ExecutorHTTP, "body", `{{ secret "kv/a" }} {{secret}} see secret://pw`, `{{ secret "kv/a" }} {{secret}} see secret://pw`},
		"variables without one": {ExecutorShell, "env", "SECRET=x , B=secret", "SECRET=x , B=secret"},
		"malformed variables":   {ExecutorShell, "env", `{"PW": "{{secret \"pw\"}}"`, `{"PW": "{{secret \"pw\"}}"`},
	} {
		config := map[string]string{test.option: test.value}
		got, err := FillSecrets(test.executor, config, secrets)
		if err != nil || got[test.option] != test.want {
			t.Errorf("%s: got %s, %v, want %s", name, got[test.option], err, test.want)
		}
		if config[test.option] != test.value {
			t.Errorf("%s: what was given is changed", name)
		}
	}
	form := map[string]string{"headers": "Content-Type: application/x-www-form-urlencoded", "body": `grant_type=x&client_secret={{secret "pw"}}`}
	if got, err := FillSecrets(ExecutorHTTP, form, secrets); err != nil || got["body"] != "grant_type=x&client_secret=a%22b%2CC%3Dd%26e%2Bf%2Fg" {
		t.Errorf("a form: %s, %v", got["body"], err)
	}
}

// Any secret value arrives unchanged in its variable or header.
func TestNoSecretBreaksItsVariable(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		value := rapid.StringMatching(`[ -~\n]{0,20}`).Draw(t, "value")
		filled, err := FillSecrets(ExecutorShell, map[string]string{"env": `A=1,PW={{secret "x"}},B=2`}, map[string]string{"x": value})
		if err != nil {
			t.Fatal(err)
		}
		set, _ := ExecutorOptions(ExecutorShell)
		want := []Pair{{"A", "1"}, {"PW", value}, {"B", "2"}}
		if diff := cmp.Diff(want, set.Read(filled).Variables("env")); diff != "" {
			t.Fatal(diff)
		}
	})
}

func TestASecretThatIsMissing(t *testing.T) {
	_, err := FillSecrets(ExecutorShell, map[string]string{"env": "A=1,PW=secret://db"}, map[string]string{"other": "s3cret"})
	if want := "env: PW: secret \"db\" is not set: set it with `orrery secret set db`"; err == nil || err.Error() != want || CodeOf(err) != NotFound {
		t.Errorf("got %v, want %s", err, want)
	}
}

func TestReferencesThatAreRefused(t *testing.T) {
	const form = `expected {{secret "NAME"}}, or secret://NAME as the whole value`
	for _, test := range []struct{ executor, option, value, want string }{
		{ExecutorShell, "command", `mysql -p{{secret "db"}}`, "command: every user of the machine could read a secret in a command; put it in env"},
		{ExecutorShell, "command", `curl -H "X: {{secret \"db\"}}"`, "command: every user of the machine could read a secret in a command"},
		{ExecutorShell, "cwd", "secret://db", "cwd: cannot contain a secret: expected path on the member"},
		{ExecutorShell, "env", "A=1,PW={{secret 'db'}}", `env: PW: malformed secret reference "{{secret 'db'}}": ` + form},
		{ExecutorShell, "env", "PW={{ secret db }}", `env: PW: malformed secret reference "{{ secret db }}": ` + form},
		{ExecutorShell, "env", `PW={{secret "db"`, `env: PW: malformed secret reference "{{secret \"db\"": ` + form},
		{ExecutorShell, "env", "PW=secret://my db", "env: PW: malformed secret:// reference: " + form},
		{ExecutorShell, "env", "secret://db", "env: variable 1 has no name"},
		{ExecutorHTTP, "headers", `Authorization: {{secret "a/b"}}`, `headers: Authorization: malformed secret reference "{{secret \"a/b\"}}": ` + form},
		{ExecutorHTTP, "url", "secret://a b", "url: malformed secret:// reference: " + form},
	} {
		j := Job{Executor: test.executor, ExecutorConfig: map[string]string{"command": "true", "url": "http://h"}}
		delete(j.ExecutorConfig, map[string]string{ExecutorShell: "url", ExecutorHTTP: "command"}[test.executor])
		j.ExecutorConfig[test.option] = test.value
		if err := j.CheckOptions(); err == nil || !strings.HasPrefix(err.Error(), "executor_config: "+test.want) || CodeOf(err) != Invalid {
			t.Errorf("%s=%s: got %v, want %s", test.option, test.value, err, test.want)
		}
	}
}

func TestReferencesThatAreAccepted(t *testing.T) {
	for _, j := range []Job{
		{Executor: ExecutorShell, ExecutorConfig: map[string]string{"command": "x", "env": `{"PW": "{{secret \"db\"}}"}`, "payload": "secret://in"}},
		{Executor: ExecutorHTTP, ExecutorConfig: map[string]string{"url": "secret://hook", "headers": "X: {{secret \"db\"}}", "body": `{{secret "db"}}`}},
		{Executor: ExecutorHTTP, ExecutorConfig: map[string]string{"url": `{{secret "base"}}/x`}},
		{Executor: ExecutorHTTP, ExecutorConfig: map[string]string{"url": `https://a:{{secret "pw"}}@h/?x={{secret "y"}}`, "body": "{{secret}} {{ secret }} {{ .secret }}"}},
		{Executor: "grpc", ExecutorConfig: map[string]string{"url": "h:1/a.B/C", "body": `{"a": "{{secret \"db\"}}", "b": {{secret "n"}}}`}},
	} {
		if err := j.CheckOptions(); err != nil {
			t.Errorf("%v: %v", j.ExecutorConfig, err)
		}
	}
	j := Job{Executor: ExecutorShell, ExecutorConfig: map[string]string{"command": "mysql --password=secret://db"}}
	if got := strings.Join(j.OptionWarnings(), "\n"); !strings.Contains(got, "command: secret://db is plain text here, not a secret") {
		t.Errorf("warned %q", got)
	}
}
