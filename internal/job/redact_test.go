package job

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/option"
)

func textsOf(j Job) (all []string) {
	for _, t := range j.texts() {
		all = append(all, t.name()+" "+t.text)
	}
	return all
}

// forReaders also checks that the result cannot be written back.
func forReaders(t failing, command string) string {
	t.Helper()
	shown := Job{ExecutorConfig: map[string]string{"command": command}}.ForReaders()
	got := shown.ExecutorConfig["command"]
	if err := shown.CheckShown(); (err != nil) != (got != command) {
		t.Fatal(command, " is shown as ", got, " and written back: ", err)
	}
	if alone := option.ForReaders("command", command); alone != got {
		t.Fatal(command, " is shown as ", got, " and as ", alone)
	}
	return got
}

func TestRedactCommand(t *testing.T) {
	for command, want := range map[string]string{
		`curl -sS -d '{"password": "X"}' https://h/login`:               `curl -sS -d [redacted] https://h/login`,
		`curl -su me:X --data-raw=X --json "$BODY" -o x.json https://h`: `curl -su [redacted] --data-raw=[redacted] --json "$BODY" -o x.json https://h`,
		`notify '{"password": "X, Y", "n": 1, "token":["X","Y"]}' now`:  `notify '{"password": [redacted], "n": 1, "token":[redacted]}' now`,
		`notify "{\"password\": \"X\", \"n\": 1}"`:                      `notify "{\"password\": [redacted], \"n\": 1}"`,
		`curl https://hooks.slack.com/services/T0AAAAAAA/B0AAAAAAA/` +
			strings.Repeat("X1", 12): `curl https://hooks.slack.com/services/T0AAAAAAA/B0AAAAAAA/[redacted]`,
		`curl -s "https://discord.com/api/webhooks/123456789012345678/` + strings.Repeat("X1", 30) +
			`" -o x`: `curl -s "https://discord.com/api/webhooks/[redacted]/[redacted]" -o x`,
		`curl "https://chat.googleapis.com/v1/spaces/A/messages?key=X&token=Y"`: `curl "https://chat.googleapis.com/v1/spaces/A/messages?key=[redacted]&token=[redacted]"`,
		`sshpass -pX ssh h ls`:                        `sshpass -p[redacted] ssh h ls`,
		`sshpass -p 'X Y' ssh -p 22 h ls`:             `sshpass -p [redacted] ssh -p 22 h ls`,
		`sshpass -p "$PW" ssh h`:                      `sshpass -p "$PW" ssh h`,
		`sh -c 'sshpass -pX ssh h'`:                   `sh -c 'sshpass -p[redacted] ssh h'`,
		`docker login -u me -p X r.example.org`:       `docker login -u me -p [redacted] r.example.org`,
		`docker run -p 80:80 x`:                       `docker run -p 80:80 x`,
		`mysqldump -u root -pX shop`:                  `mysqldump -u root -p[redacted] shop`,
		`mysql -p shop`:                               `mysql -p shop`,
		`echo X | sudo -S reboot`:                     `echo [redacted] | sudo -S reboot`,
		`echo -n 'X' | docker login --password-stdin`: `echo -n [redacted] | docker login --password-stdin`,
		`sudo -S reboot <<< X`:                        `sudo -S reboot <<< [redacted]`,
		`echo done | sudo tee /var/log/x; echo hi`:    `echo done | sudo tee /var/log/x; echo hi`,
		"cat > k <<E\n-----BEGIN RSA PRIVATE KEY-----\nX\n-----END RSA PRIVATE KEY-----\nE": "cat > k <<E\n-----BEGIN RSA PRIVATE KEY-----[redacted]-----END RSA PRIVATE KEY-----\nE",
		`date -d yesterday; cut -d, -f1 x | sort -u`:                                        `date -d yesterday; cut -d, -f1 x | sort -u`,
	} {
		job := Job{ExecutorConfig: map[string]string{"command": command}}
		shown := job.Redacted()
		if got := shown.ExecutorConfig["command"]; got != want {
			t.Errorf("%s: shown as\n%s, want\n%s", command, got, want)
			continue
		}
		if diff := cmp.Diff(shown, shown.Redacted()); diff != "" {
			t.Errorf("redacted twice it differs: %s", diff)
		}
		if err := shown.CheckShown(); (err != nil) != (command != want) {
			t.Errorf("%s: written back: %v", want, err)
		}
	}
}

func TestNoTextOfAJobShowsASecret(t *testing.T) {
	const s = "s3cret"
	hook := Webhook{
		URL:     "https://" + s + "@h/?k=" + s,
		Headers: map[string]string{"X-Token": s, "Title": "{{.JobName}}"},
		Payload: s,
	}
	j := Job{
		Name:           "backup",
		Executor:       option.ExecutorShell,
		ExecutorConfig: map[string]string{"command": "run", "env": "A=" + s, "payload": s},
		Processors:     map[string]map[string]string{"log": {"forward": "true"}, "mine": {"password": s}},
		Metadata:       map[string]string{"team": "a", "api_token": s, "author": "b"},
		Labels:         map[string]string{"secret": s, "dashboard": "https://x:" + s + "@h/"},
		Notify:         Notify{Before: hook, After: hook},
	}
	before := strings.Join(textsOf(j), "\n")
	shown := j.Redacted()
	for _, text := range textsOf(shown) {
		if strings.Contains(text, s) {
			t.Errorf("shows %s", text)
		}
	}
	diff := cmp.Diff(map[string]string{"team": "a", "api_token": option.Redacted, "author": "b"}, shown.Metadata)
	if diff != "" {
		t.Error(diff)
	}
	if strings.Join(textsOf(j), "\n") != before {
		t.Error("the job itself was changed")
	}
	if again := shown.Redacted(); !cmp.Equal(shown, again) {
		t.Errorf("redacted twice it differs: %s", cmp.Diff(shown, again))
	}
	err := shown.CheckShown()
	if err == nil || !strings.Contains(err.Error(), `metadata["api_token"]: contains [redacted] instead of a secret`) ||
		check.CodeOf(err) != check.Invalid {
		t.Errorf("written back: %v", err)
	}
	if err := j.CheckShown(); err != nil {
		t.Errorf("as it was written: %v", err)
	}
}

// The marker is rejected in each field that can be redacted, and in no other.
func TestCheckShown(t *testing.T) {
	for name, test := range map[string]struct {
		job  Job
		want string
	}{
		"a variable": {
			Job{ExecutorConfig: map[string]string{"env": "A=1,B=[redacted]"}}, `executor_config["env"]`,
		},
		"a header": {
			Job{ExecutorConfig: map[string]string{"headers": "Authorization: [redacted]"}},
			`executor_config["headers"]`,
		},
		"a query": {
			Job{ExecutorConfig: map[string]string{"url": "http://h/?a=[redacted]"}}, `executor_config["url"]`,
		},
		"a path": {
			Job{ExecutorConfig: map[string]string{"url": "http://h/x/[redacted]"}}, `executor_config["url"]`,
		},
		"a command's": {
			Job{ExecutorConfig: map[string]string{"command": "PW_TOKEN=[redacted] x"}}, `executor_config["command"]`,
		},
		"a note": {
			Job{Metadata: map[string]string{"token": "[redacted]"}}, `metadata["token"]`,
		},
		"a processor": {
			Job{Processors: map[string]map[string]string{"x": {"password": "[redacted]"}}},
			`processors["x"]["password"]`,
		},
		"a webhook's user": {
			Job{Notify: Notify{After: Webhook{URL: "https://[redacted]@h/"}}}, "notify.after.url",
		},
		"a webhook's payload": {
			Job{Notify: Notify{Before: Webhook{Payload: "[redacted]"}}}, "notify.before.payload",
		},
		"a payload's part": {
			Job{Notify: Notify{Before: Webhook{Payload: `[redacted]{{secret "x"}}[redacted]`}}},
			"notify.before.payload",
		},
		"the marker in the user's payload": {
			Job{
				Notify:         Notify{Before: Webhook{Payload: `{"name": "[redacted]"}`}},
				ExecutorConfig: map[string]string{"body": "[redacted]s"},
			},
			"",
		},
		"one of two": {
			Job{ExecutorConfig: map[string]string{"env": "A=[redacted],B=x [redacted]"}}, `executor_config["env"]`,
		},
		"the marker in the user's text": {
			Job{
				ExecutorConfig: map[string]string{"command": "sed 's/[0-9]/[redacted]/'"},
				Metadata:       map[string]string{"note": "[redacted]"},
				Description:    "[redacted]",
			},
			"",
		},
	} {
		err := test.job.CheckShown()
		if (err == nil) != (test.want == "") || (err != nil && !strings.HasPrefix(err.Error(), test.want+": ")) {
			t.Errorf("%s: got %v, want %q", name, err, test.want)
		}
	}
}

func TestCommandsForReaders(t *testing.T) {
	for command, want := range map[string]string{
		`/usr/local/bin/backup.sh --all -v /srv/db1 >>/var/log/backup.log 2>&1`: "",
		`find /tmp -type f -mtime +7 -delete && sleep 30`:                       "",
		"cd \"$HOME\"; LEVEL=3 sudo php artisan \\\n  --force\npython3 sync.py": "",
		`curl -fsS -X POST https://example.org/`:                                "",

		`mytool swordfish`:                            `mytool [redacted]`,
		`mytool ann swordfish -v hunter2`:             `mytool [redacted] -v [redacted]`,
		`mytool --pin=1234 -xswordfish`:               `mytool --pin=[redacted] -x[redacted]`,
		`P=swordfish mytool | gzip`:                   `P=[redacted] mytool | gzip`,
		`mytool sword;fish 'a; b' $(cat x) tail`:      `mytool [redacted]`,
		`mytool ann; other bob`:                       `mytool [redacted]; other [redacted]`,
		`mytool /9j4AAQSkZJRg`:                        `mytool [redacted]`,
		`curl "https://me:pw@ntfy.example.org/topic"`: `curl "https://[redacted]@ntfy.example.org/[redacted]"`,
		"mytool # it was; swordfish\nother":           "mytool [redacted]\nother",
		"mytool <<END\nswordfish\nEND":                "mytool <<[redacted]\n[redacted]",
		"mytool 'unclosed\nswordfish":                 "mytool [redacted]",
		"mytool \\\n  swordfish":                      "mytool \\\n  [redacted]",
		`mytool --retries 12 --token 12`:              `mytool --retries 12 --token [redacted]`,
	} {
		if want == "" {
			want = command
		}
		if got := forReaders(t, command); got != want {
			t.Errorf("%s: shown as\n%s, want\n%s", command, got, want)
		}
	}
}

// This holds for any program and any quoting.
func TestReadersSeeNoArgument(t *testing.T) {
	forms := []string{
		"%", "'%'", `"a %"`, "-z%", "--opt=%", "--opt %", "a=%", "u:%@h", "https://h/%", "https://h?%", "$(get %)",
		"`get %`", "<<< %", "x;%", "x|%", "\\\n%", "| other %", "; P=% other", "\nother %",
	}
	rapid.Check(t, func(t *rapid.T) {
		secret := rapid.StringMatching(`zq[A-Za-z0-9]{4,20}`).Draw(t, "secret")
		command := rapid.SampledFrom([]string{"mytool", "sudo mytool", "echo", "curl -s", "sshpass"}).Draw(t, "program")
		for _, form := range rapid.SliceOfN(rapid.SampledFrom(forms), 1, 5).Draw(t, "arguments") {
			command += " " + strings.ReplaceAll(form, "%", secret)
		}
		if got := forReaders(t, command); strings.Contains(got, secret) {
			t.Fatalf("%s is shown as %s", command, got)
		}
	})
}
