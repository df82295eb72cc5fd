package config

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/spf13/pflag"
)

// loadDkron reads the text of a dkron.yml.
func loadDkron(t *testing.T, text string, environ ...string) (Config, string, error) {
	t.Helper()
	folder := t.TempDir()
	write(t, filepath.Join(folder, "dkron.yml"), text)
	cfg, notices, err := Load(Source{Environ: environ, Folders: []string{folder}})
	if err != nil {
		err = errors.New(strings.ReplaceAll(err.Error(), folder+"/", ""))
	}
	return cfg, strings.ReplaceAll(strings.Join(notices, "\n"), folder+"/", ""), err
}

// What Dkron silently accepts is accepted here too, with a notice.
func TestDkronFileLoads(t *testing.T) {
	const safe = "encrypt: " + secret + "\nhttp-addr: 127.0.0.1:8080\n"
	for name, c := range map[string]struct {
		file    string
		environ []string
		want    func(Config) any
		value   any
		notice  string
	}{
		"the former name of a key": {
			file:  "webhook-url: https://example.com/hook\n",
			want:  func(c Config) any { return c.WebhookEndpoint },
			value: "https://example.com/hook",
		},
		"the former name beside the new one": {
			file:  "webhook-url: https://old\nwebhook-endpoint: https://new\n",
			want:  func(c Config) any { return c.WebhookEndpoint },
			value: "https://new",
		},
		"the former name in a later source": {
			file: "webhook-endpoint: https://file\n", environ: []string{"DKRON_WEBHOOK_URL=https://environment"},
			want: func(c Config) any { return c.WebhookEndpoint }, value: "https://environment",
		},
		"the datacenter as a tag": {
			file:   "tags:\n  dc: east\n  role: db\n",
			want:   func(c Config) any { return []any{c.Datacenter, c.Tags} },
			value:  []any{"east", map[string]string{"role": "db"}},
			notice: "tags: the tag dc sets the key datacenter to east",
		},
		"the region as a tag, and as a key": {
			file:   "tags: {region: us}\nregion: eu\n",
			want:   func(c Config) any { return []any{c.Region, c.Tags} },
			value:  []any{"eu", map[string]string{}},
			notice: "tags: the tag region=us is ignored, because the key region is eu",
		},
		"a tag that members set by themselves": {
			file:   "tags: {version: 1, server: 'true', disk: ssd}\n",
			want:   func(c Config) any { return c.Tags },
			value:  map[string]string{"disk": "ssd"},
			notice: "tags: version is ignored: each member sets it itself",
		},
		"tags in capitals": {
			file:  "tags: {Disk: SSD}\n",
			want:  func(c Config) any { return c.Tags },
			value: map[string]string{"disk": "SSD"},
		},
		"keys in capitals": {
			file: "Log-Level: debug\n", want: func(c Config) any { return c.LogLevel }, value: "debug",
		},
		"unknown keys": {
			file:   "backend: etcd\nmail_host: mail\n",
			want:   func(c Config) any { return c.DataDir },
			value:  "orrery.data",
			notice: "backend is ignored: unknown key (dkron.yml:3:1)\nmail_host is ignored: unknown key; did you mean mail-host? (dkron.yml:4:1)",
		},
		"a level in capitals": {
			file: "log-level: WARNING\n", want: func(c Config) any { return c.LogLevel }, value: "warn",
		},
		"a level that is finer than ours": {
			environ: []string{"DKRON_LOG_LEVEL=trace"}, want: func(c Config) any { return c.LogLevel }, value: "debug",
		},
		"servers to expect, by an agent": {
			file: "bootstrap-expect: 3\n", want: func(c Config) any { return c.BootstrapExpect }, value: 0,
			notice: "bootstrap-expect is ignored: this member is not a server",
		},
		"an invalid value of an ignored key": {
			file:   "agent-run-max-retries: none\nenable-prometheus: true\n",
			want:   func(c Config) any { return c.RPCPort },
			value:  6868,
			notice: "these keys have no effect: agent-run-max-retries (members are retried until they answer or are lost)",
		},
	} {
		t.Run(name, func(t *testing.T) {
			cfg, notices, err := loadDkron(t, safe+c.file, c.environ...)
			if err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(c.value, c.want(cfg)); diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
			if !strings.Contains(notices, c.notice) {
				t.Errorf("does not say %q:\n%s", c.notice, notices)
			}
		})
	}
}

func TestUpperCaseLogLevel(t *testing.T) {
	cfg, _, err := load(t, "", nil, "--dev", "--log-level=INFO")
	if err != nil || cfg.LogLevel != "info" {
		t.Errorf("level %q, %v", cfg.LogLevel, err)
	}
}

// Settings that would do harm are rejected, with the fix.
func TestUnsupportedDkronSettings(t *testing.T) {
	folder := t.TempDir()
	if err := os.Mkdir(filepath.Join(folder, "raft"), 0o700); err != nil {
		t.Fatal(err)
	}
	write(t, filepath.Join(folder, "raft", "raft.db"), "")
	t.Chdir(folder)
	if _, _, err := load(t, "", nil, "--dev"); err != nil {
		t.Errorf("an agent that keeps nothing, beside Dkron's data: %v", err)
	}
	for name, c := range map[string]struct {
		file string
		want []string
	}{
		"auto-join in a list": {
			"retry-join:\n  - provider=aws region=eu-west-1 secret_access_key=abc\n",
			[]string{
				"retry-join: provider=aws is not supported",
				"exec=PROGRAM",
				"(dkron.yml:",
			},
		},
		"auto-join as one": {
			`retry-join: provider=azure secret_access_key="abc="` + "\n",
			[]string{"retry-join: provider=azure is not supported"},
		},
		"Dkron's data": {
			"data-dir: " + folder + "\n",
			[]string{"data-dir " + folder + ": contains the state of a Dkron server", "expected another directory"},
		},
		"a value that matters": {"rpc-port: many\n", []string{`rpc-port: "many": expected a whole number`}},
	} {
		t.Run(name, func(t *testing.T) {
			_, _, err := loadDkron(t, "encrypt: "+secret+"\n"+c.file)
			if err == nil {
				t.Fatal("was accepted")
			}
			for _, part := range c.want {
				if !strings.Contains(err.Error(), part) {
					t.Errorf("does not say %q:\n%v", part, err)
				}
			}
			if strings.Contains(err.Error(), "abc") {
				t.Errorf("reveals the secret:\n%v", err)
			}
		})
	}
}

// A command line that starts Dkron also starts a member.
func TestEveryDkronFlagIsKnown(t *testing.T) {
	fs := pflag.NewFlagSet("agent", pflag.ContinueOnError)
	Flags(fs)
	for name := range strings.FieldsSeq(`
		advertise-addr advertise-rpc-port agent-run-max-retries agent-run-retry-initial-interval agent-run-retry-max-interval
		bind-addr bootstrap-expect config cronitor-endpoint data-dir datacenter disable-usage-stats dog-statsd-addr dog-statsd-tags
		enable-prometheus encrypt http-addr join log-level mail-from mail-host mail-password mail-payload mail-port
		mail-subject-prefix mail-username node-name otel-endpoint pre-webhook-endpoint pre-webhook-headers pre-webhook-payload
		profile raft-multiplier region retry-interval retry-join retry-max rpc-port serf-reconnect-timeout server statsd-addr tag
		ui webhook-endpoint webhook-headers webhook-payload webhook-url`) {
		if fs.Lookup(name) == nil {
			t.Errorf("no flag --%s", name)
		}
	}
}
