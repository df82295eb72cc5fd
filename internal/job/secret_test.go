package job

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/option"
)

func TestSecretNames(t *testing.T) {
	j := Job{
		Executor: option.ExecutorShell,
		ExecutorConfig: map[string]string{
			"command": `echo {{secret "none"}}`,
			"env":     `A={{secret "b"}},C=secret://c,D=secret://b`,
			"payload": "secret://in",
		},
		Metadata: map[string]string{"x": "secret://none"},
		Notify: Notify{
			Before: Webhook{URL: "secret://hook"},
			After: Webhook{
				URL:     `https://h/{{ secret "path" }}`,
				Headers: map[string]string{"X": `{{if .Success}}{{secret "header" | printf "%s"}}{{end}}`},
				Payload: `{"a": {{json (secret "payload")}}, "b": "secret"}`,
			},
		},
	}
	if diff := cmp.Diff([]string{"b", "c", "header", "hook", "in", "path", "payload"}, j.SecretNames()); diff != "" {
		t.Error(diff)
	}
	names := (Job{Executor: option.ExecutorShell, ExecutorConfig: map[string]string{"env": "SECRET=x"}}).SecretNames()
	if len(names) > 0 {
		t.Errorf("a job without: %q", names)
	}
}

func TestWebhooksHaveSecrets(t *testing.T) {
	secrets := map[string]string{"hook": "https://h/T/B\n", "path": "T0/B 1", "pw": `a"b&c/`}
	for _, test := range []struct{ hook, want Webhook }{
		{Webhook{URL: "secret://hook", Payload: "secret://pw"}, Webhook{URL: "https://h/T/B", Payload: `a"b&c/`}},
		{
			Webhook{URL: `{{secret "hook"}}?job={{.JobName}}`, Payload: `{"k": "{{secret "pw"}}"}`},
			Webhook{URL: "https://h/T/B?job=nightly+backup", Payload: `{"k": "a\"b&c/"}`},
		},
		{
			Webhook{URL: `https://u:{{secret "pw"}}@h/{{secret "path"}}/{{.JobName}}?k={{secret "pw"}}`, Payload: "x"},
			Webhook{URL: "https://u:a%22b%26c%2F@h/T0/B%201/nightly%20backup?k=a%22b%26c%2F", Payload: "x"},
		},
		{
			Webhook{
				URL:     "https://h",
				Headers: map[string]string{"A": `Bearer {{ secret "pw" }}`, "B": "secret://pw"},
				Payload: "x",
			},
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
		if _, err := test.hook.Fill(failure("")); check.CodeOf(err) != check.NotFound ||
			!strings.Contains(err.Error(), "orrery secret set ") {
			t.Errorf("%+v without its secrets: %v", test.hook, err)
		}
	}
}

func TestWebhooksWithWrongReferences(t *testing.T) {
	for _, test := range []struct {
		hook Webhook
		want string
	}{
		{
			Webhook{URL: "http://h", Payload: "{{secret .JobName}}"},
			`notify.after.payload: {{secret .JobName}}: expected {{secret "NAME"}}`,
		},
		{
			Webhook{URL: "http://h", Payload: "{{secret}}"},
			`notify.after.payload: {{secret}}: expected {{secret "NAME"}}`,
		},
		{
			Webhook{URL: "http://h", Payload: `{{"a" | secret}}`},
			`notify.after.payload: {{secret}}: expected {{secret "NAME"}}`,
		},
		{
			Webhook{URL: "http://h", Payload: `{{secret "a b"}}`},
			`notify.after.payload: secret "a b": expected a name of `,
		},
		{
			Webhook{URL: "http://h", Headers: map[string]string{"X": "secret://a b"}},
			`notify.after.headers["X"]: malformed secret:// reference: `,
		},
		{Webhook{URL: "secret://a/b"}, `notify.after.url "secret://a/b": expected an http:// or https:// URL`},
		{Webhook{URL: `secret://a/{{.JobName}}`}, `notify.after.url "secret://a/{{.JobName}}": expected an http://`},
	} {
		if err := test.hook.validate("notify.after"); err == nil || !strings.HasPrefix(err.Error(), test.want) {
			t.Errorf("%+v: got %v, want %s", test.hook, err, test.want)
		}
	}
	err := (Webhook{URL: "http://h", Payload: `{{secret "a"}}`}).Validate("webhook")
	if err == nil || !strings.Contains(err.Error(), "only a job's own webhooks") {
		t.Errorf("a member's own webhook: %v", err)
	}
	if err := CheckPayload("payload", `{{secret "a"}}`); err == nil ||
		!strings.Contains(err.Error(), "only a job's own webhooks") {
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

func TestReferencesThatAreRefused(t *testing.T) {
	const form = `expected {{secret "NAME"}}, or secret://NAME as the whole value`
	for _, test := range []struct{ executor, option, value, want string }{
		{
			option.ExecutorShell,
			"command",
			`mysql -p{{secret "db"}}`,
			"command: every user of the machine could read a secret in a command; put it in env",
		},
		{
			option.ExecutorShell,
			"command",
			`curl -H "X: {{secret \"db\"}}"`,
			"command: every user of the machine could read a secret in a command",
		},
		{option.ExecutorShell, "cwd", "secret://db", "cwd: cannot contain a secret: expected path on the member"},
		{
			option.ExecutorShell,
			"env",
			"A=1,PW={{secret 'db'}}",
			`env: PW: malformed secret reference "{{secret 'db'}}": ` + form,
		},
		{
			option.ExecutorShell,
			"env",
			"PW={{ secret db }}",
			`env: PW: malformed secret reference "{{ secret db }}": ` + form,
		},
		{
			option.ExecutorShell,
			"env",
			`PW={{secret "db"`,
			`env: PW: malformed secret reference "{{secret \"db\"": ` + form,
		},
		{option.ExecutorShell, "env", "PW=secret://my db", "env: PW: malformed secret:// reference: " + form},
		{option.ExecutorShell, "env", "secret://db", "env: variable 1 has no name"},
		{
			option.ExecutorHTTP,
			"headers",
			`Authorization: {{secret "a/b"}}`,
			`headers: Authorization: malformed secret reference "{{secret \"a/b\"}}": ` + form,
		},
		{option.ExecutorHTTP, "url", "secret://a b", "url: malformed secret:// reference: " + form},
	} {
		j := Job{Executor: test.executor, ExecutorConfig: map[string]string{"command": "true", "url": "http://h"}}
		delete(
			j.ExecutorConfig,
			map[string]string{option.ExecutorShell: "url", option.ExecutorHTTP: "command"}[test.executor],
		)
		j.ExecutorConfig[test.option] = test.value
		err := j.CheckOptions()
		if err == nil || !strings.HasPrefix(err.Error(), "executor_config: "+test.want) ||
			check.CodeOf(err) != check.Invalid {
			t.Errorf("%s=%s: got %v, want %s", test.option, test.value, err, test.want)
		}
	}
}

func TestReferencesThatAreAccepted(t *testing.T) {
	for _, j := range []Job{
		{
			Executor: option.ExecutorShell,
			ExecutorConfig: map[string]string{
				"command": "x",
				"env":     `{"PW": "{{secret \"db\"}}"}`,
				"payload": "secret://in",
			},
		},
		{
			Executor: option.ExecutorHTTP,
			ExecutorConfig: map[string]string{
				"url":     "secret://hook",
				"headers": "X: {{secret \"db\"}}",
				"body":    `{{secret "db"}}`,
			},
		},
		{Executor: option.ExecutorHTTP, ExecutorConfig: map[string]string{"url": `{{secret "base"}}/x`}},
		{
			Executor: option.ExecutorHTTP,
			ExecutorConfig: map[string]string{
				"url":  `https://a:{{secret "pw"}}@h/?x={{secret "y"}}`,
				"body": "{{secret}} {{ secret }} {{ .secret }}",
			},
		},
		{
			Executor: "grpc",
			ExecutorConfig: map[string]string{
				"url":  "h:1/a.B/C",
				"body": `{"a": "{{secret \"db\"}}", "b": {{secret "n"}}}`,
			},
		},
	} {
		if err := j.CheckOptions(); err != nil {
			t.Errorf("%v: %v", j.ExecutorConfig, err)
		}
	}
	j := Job{
		Executor:       option.ExecutorShell,
		ExecutorConfig: map[string]string{"command": "mysql --password=secret://db"},
	}
	got := strings.Join(j.OptionWarnings(), "\n")
	if !strings.Contains(got, "command: secret://db is plain text here, not a secret") {
		t.Errorf("warned %q", got)
	}
}
