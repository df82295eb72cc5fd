package config

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi/auth"
)

// packaged loads the configuration of the packages, changed by edit, and returns its warning about loopback.
func packaged(t *testing.T, edit func(string) string) (cfg Config, warning string) {
	t.Helper()
	text, err := os.ReadFile("../../../../deploy/packages/orrery.yml")
	if err != nil {
		t.Fatal(err)
	}
	key := filepath.Join(t.TempDir(), "encrypt")
	write(t, key, secret)
	cfg, notices, err := load(t, strings.ReplaceAll(edit(string(text)), "/etc/orrery/encrypt", key), nil)
	if err != nil {
		t.Fatal(err)
	}
	i := slices.IndexFunc(notices, func(n string) bool { return strings.Contains(n, "is a loopback address") })
	if i >= 0 {
		warning = notices[i]
	}
	return cfg, warning
}

func TestThePackagedExamplesWorkWhenUncommented(t *testing.T) {
	for heading, want := range map[string]Config{
		"no such example":   {Server: true, BootstrapExpect: 1},
		"# One of three":    {Server: true, BootstrapExpect: 3},
		"# A member that o": {},
	} {
		cfg, warning := packaged(t, func(text string) string {
			blocks := strings.Split(text, "\n\n")
			for i, block := range blocks {
				if strings.HasPrefix(block, heading) {
					blocks[i] = regexp.MustCompile(`(?m)^#(\w)`).ReplaceAllString(block, "$1")
				}
			}
			return strings.Join(blocks, "\n\n")
		})
		alone := want.BootstrapExpect == 1
		if cfg.Server != want.Server || cfg.BootstrapExpect != want.BootstrapExpect ||
			isLoopback(cfg.BindAddr) != alone || (len(cfg.RetryJoin) == 0) != alone || warning != "" {
			t.Errorf("%s: server %v, expects %d, binds %s, joins %v: %s",
				heading, cfg.Server, cfg.BootstrapExpect, cfg.BindAddr, cfg.RetryJoin, warning)
		}
	}
}

func TestLoopbackClusterWarning(t *testing.T) {
	for added, want := range map[string]string{
		"retry-join: [10.0.0.1]": "bind-addr 127.0.0.1:8946 (orrery.yml:",
		"join: [s1]":             "bind-addr",
		"bootstrap-expect: 3":    "bind-addr",
		"join: [s1]\nbind-addr: 0.0.0.0\nadvertise-addr: localhost":                  "advertise-addr localhost",
		"join: [s1]\nadvertise-addr: 10.0.0.9":                                       "",
		"bootstrap-expect: 3\nretry-join: [127.0.0.2, '[::1]:8947', localhost:8948]": "",
	} {
		_, warning := packaged(t, func(text string) string { return text + added + "\n" })
		if !strings.HasPrefix(warning, want) || (warning == "") != (want == "") {
			t.Errorf("%q: warned %q, want %q", added, warning, want)
		}
	}
}

// Every source gives the same secret, without exposing it to other users.
func TestSecretSources(t *testing.T) {
	folder := t.TempDir()
	saved := filepath.Join(folder, "secret")
	write(t, saved, "\ufeff"+secret+"\r\n") // as saved on Windows
	for _, name := range []string{"encrypt", "webhook-headers", "slots"} {
		write(t,
			filepath.Join(folder, name),
			map[string]string{"encrypt": secret + "\n", "webhook-headers": "A: b\nC: d\n"}[name],
		)
	}
	t.Chdir(folder) // its files are only credentials if a variable says so
	credentials := "CREDENTIALS_DIRECTORY=" + folder
	for name, c := range map[string]struct {
		file    string
		environ []string
		args    []string
		notice  string
	}{
		"a file":              {file: "encrypt-file: " + saved + "\n"},
		"a file, by variable": {environ: []string{"ORRERY_ENCRYPT_FILE=" + saved}},
		"the configuration":   {file: "encrypt: " + secret + "\n"},
		"a variable":          {environ: []string{"ORRERY_ENCRYPT=" + secret}},
		"a credential":        {environ: []string{credentials}},
		"over the file":       {file: "encrypt: c2hvcnQ=\n", environ: []string{credentials}},
		"a flag": {
			args:   []string{"--encrypt=" + secret},
			notice: "--encrypt: visible to all users of this machine in the process list",
		},
	} {
		t.Run(name, func(t *testing.T) {
			cfg, notices, err := load(t, c.file, append(c.environ, "ORRERY_HTTP_ADDR=127.0.0.1:1"), c.args...)
			if err != nil || cfg.Encrypt != secret {
				t.Errorf("%q, %v", cfg.Encrypt, err)
			}
			all := strings.Join(notices, "\n")
			if (all != "") != (c.notice != "") || !strings.Contains(all, c.notice) || strings.Contains(all, secret) {
				t.Errorf("notices: %q", notices)
			}
			if slices.Contains(c.environ, credentials) && len(cfg.WebhookHeaders) != 2 {
				t.Errorf("headers: %q", cfg.WebhookHeaders)
			}
		})
	}
}

func TestInvalidSecret(t *testing.T) {
	empty := filepath.Join(t.TempDir(), "empty")
	short := empty + " not"
	write(t, empty, "\n")
	write(t, short, "c2hvcnQ=")
	if err := os.Mkdir(filepath.Join(filepath.Dir(empty), "encrypt"), 0o700); err != nil {
		t.Fatal(err)
	}
	_, _, err := load(t, "", []string{"CREDENTIALS_DIRECTORY=" + filepath.Dir(empty)})
	if err == nil || !strings.HasPrefix(err.Error(), "encrypt: cannot be read: ") {
		t.Errorf("a credential that is a folder: %v", err)
	}
	for file, want := range map[string]string{
		"encrypt-file: /nowhere\n":      "encrypt-file: cannot be read: open /nowhere",
		"encrypt-file: " + short + "\n": "encrypt: 5 bytes: expected 16, 24 or 32, such as a key printed by orrery keygen (" + short + ")",
		"encrypt-file: " + empty + "\n": "is empty: expected a key printed by orrery keygen",
		"encrypt-file: /nowhere\nencrypt: " + secret +
			"\n": "encrypt-file: encrypt is also set (orrery.yml:2:10): expected only one of them (orrery.yml:1:15)",
	} {
		_, _, err := load(t, file, nil)
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "\n") {
			t.Errorf("%s%v\nwant %s", file, err, want)
		}
	}
}

// A secret that other users can read causes a notice.
func TestWorldReadableSecretWarning(t *testing.T) {
	folder := t.TempDir()
	saved, file := filepath.Join(folder, "secret"), filepath.Join(folder, "orrery.yml")
	token := auth.TokenLine("a", "read", "x") // only its hash
	write(t, saved, secret)
	for text, mode := range map[string]os.FileMode{
		"encrypt: " + secret + "\n":             0o640,
		"encrypt-file: " + saved + "\n":         0o644,
		"insecure: true\nencrypt: ''\n":         0o644,
		"dev: true\napi-token: " + token + "\n": 0o644,
	} {
		for _, readable := range []bool{false, true} {
			write(t, file, text)
			if readable {
				mode = 0o644
			}
			if err := os.Chmod(file, mode); err != nil {
				t.Fatal(err)
			}
			if err := os.Chmod(saved, mode&0o644); err != nil {
				t.Fatal(err)
			}
			_, notices, err := Load(Source{Folders: []string{folder}})
			reported := strings.Contains(strings.Join(notices, "\n"), "chmod o-r")
			if want := mode&4 != 0 && strings.HasPrefix(text, "encrypt"); err != nil || reported != want {
				t.Errorf("%s with mode %o: %q, %v", text, mode, notices, err)
			}
		}
	}
}

// Only the secret variables of the agent and its clients are listed.
func TestVariablesWithSecrets(t *testing.T) {
	environ := []string{"DKRON_ENCRYPT=a", "ORRERY_TOKEN=a", "ENCRYPT=a", "TOKEN=a", "PATH=a", "odd"}
	for _, k := range keys {
		environ = append(environ, "ORRERY_"+variableName(k.name)+"=a")
	}
	got := SecretVariables(environ)
	if want := strings.Fields(`DKRON_ENCRYPT ORRERY_TOKEN ORRERY_CONNECT_TOKEN ORRERY_CONNECT_PROXY
		ORRERY_ENCRYPT ORRERY_API_TOKEN ORRERY_OIDC_CLIENT_SECRET ORRERY_WEBHOOK_HEADERS ORRERY_PRE_WEBHOOK_HEADERS
		ORRERY_NOTIFY ORRERY_CRONITOR_ENDPOINT ORRERY_MAIL_PASSWORD`); !slices.Equal(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
}

// No problem reveals a secret, whichever check reports it.
func TestProblemsOmitSecrets(t *testing.T) {
	for _, k := range keys {
		p := &checks{}
		p.add(k.name, "s3cret", "expected another")
		if reported := strings.Contains(p.problems.Error(), "s3cret"); reported == k.secret {
			t.Errorf("%s: the problem reveals the value: %t", k.name, reported)
		}
	}
}
