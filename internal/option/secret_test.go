package option

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"github.com/orrery-scheduler/orrery/internal/check"
)

func TestSecretsAreFilledIn(t *testing.T) {
	secrets := map[string]string{"pw": `a"b,C=d&e+f/g`, "hook": "https://h.example/T0/B1?x=y\n", "line": "x"}
	for name, test := range map[string]struct{ executor, option, value, want string }{
		"a variable": {
			ExecutorShell, "env", `A=1,PW={{secret "pw"}},B=2`, `[{"A":"1"},{"PW":"a\"b,C=d&e+f/g"},{"B":"2"}]`,
		},
		"a whole variable": {
			ExecutorShell, "env", "PW=secret://pw\nB=2", `[{"PW":"a\"b,C=d&e+f/g"},{"B":"2"}]`,
		},
		"a variable of an object":  {ExecutorShell, "env", `{"PW": "x{{secret \"line\"}}y"}`, `[{"PW":"xxy"}]`},
		"standard input":           {ExecutorShell, "payload", "secret://line", "eA=="},
		"standard input, the same": {ExecutorShell, "payload", `{{secret "line"}}`, "eA=="},
		"a header": {
			ExecutorHTTP,
			"headers",
			`["Accept: x", "Authorization: Bearer {{secret \"line\"}}"]`,
			`[{"Accept":"x"},{"Authorization":"Bearer x"}]`,
		},
		"an address":              {ExecutorHTTP, "url", "secret://hook", "https://h.example/T0/B1?x=y\n"},
		"the begin of an address": {ExecutorHTTP, "url", `{{secret "hook"}}&a=b`, "https://h.example/T0/B1?x=y&a=b"},
		"a password": {
			ExecutorHTTP, "url", `https://me:{{secret "pw"}}@h/`, "https://me:a%22b%2CC%3Dd%26e%2Bf%2Fg@h/",
		},
		"a password of a server": {
			ExecutorNATS,
			"url",
			`nats://a/,nats://me:{{secret "pw"}}@b`,
			"nats://a/,nats://me:a%22b%2CC%3Dd%26e%2Bf%2Fg@b",
		},
		"a path": {
			ExecutorHTTP, "url", `https://h/{{secret "pw"}}/x`, "https://h/a%22b%2CC=d&e+f/g/x",
		},
		"a query": {
			ExecutorHTTP, "url", `https://h/?k={{secret "pw"}}&x=y`, "https://h/?k=a%22b%2CC%3Dd%26e%2Bf%2Fg&x=y",
		},
		"JSON":                    {ExecutorHTTP, "body", `{"k": "{{secret "pw"}}"}`, `{"k": "a\"b,C=d&e+f/g"}`},
		"JSON that was an object": {ExecutorHTTP, "body", `{"k":"{{secret \"pw\"}}"}`, `{"k":"a\"b,C=d&e+f/g"}`},
		"XML":                     {ExecutorHTTP, "body", `<k>{{secret "pw"}}</k>`, `<k>a&#34;b,C=d&amp;e+f/g</k>`},
		"text":                    {ExecutorHTTP, "body", `k: {{secret "pw"}}`, `k: a"b,C=d&e+f/g`},
		"somebody else's":         {"lua", "env", `PW={{secret "line"}}`, `PW=x`},

		// Text that is not a reference is unchanged.
		"a command": {ExecutorShell, "command", `echo {{secret "pw"}}`, `echo {{secret "pw"}}`},
		"a folder":  {ExecutorShell, "cwd", "secret://pw", "secret://pw"},
		"another template's": {
			ExecutorHTTP,
			"body",
			`{{ secret "kv/a" }} {{secret}} see secret://pw`,
			`{{ secret "kv/a" }} {{secret}} see secret://pw`,
		},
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
	form := map[string]string{
		"headers": "Content-Type: application/x-www-form-urlencoded",
		"body":    `grant_type=x&client_secret={{secret "pw"}}`,
	}
	got, err := FillSecrets(ExecutorHTTP, form, secrets)
	if err != nil || got["body"] != "grant_type=x&client_secret=a%22b%2CC%3Dd%26e%2Bf%2Fg" {
		t.Errorf("a form: %s, %v", got["body"], err)
	}
}

// Any secret value arrives unchanged in its variable or header.
func TestNoSecretBreaksItsVariable(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		value := rapid.StringMatching(`[ -~\n]{0,20}`).Draw(t, "value")
		filled, err := FillSecrets(
			ExecutorShell, map[string]string{"env": `A=1,PW={{secret "x"}},B=2`}, map[string]string{"x": value},
		)
		if err != nil {
			t.Fatal(err)
		}
		set, _ := OfExecutor(ExecutorShell)
		want := []Pair{{"A", "1"}, {"PW", value}, {"B", "2"}}
		if diff := cmp.Diff(want, set.Read(filled).Variables("env")); diff != "" {
			t.Fatal(diff)
		}
	})
}

func TestASecretThatIsMissing(t *testing.T) {
	_, err := FillSecrets(
		ExecutorShell,
		map[string]string{"env": "A=1,PW=secret://db"},
		map[string]string{"other": "s3cret"},
	)
	want := "env: PW: secret \"db\" is not set: set it with `orrery secret set db`"
	if err == nil || err.Error() != want || check.CodeOf(err) != check.NotFound {
		t.Errorf("got %v, want %s", err, want)
	}
}
