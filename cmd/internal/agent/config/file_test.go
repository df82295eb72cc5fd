package config

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// A file may be saved on Windows, and use YAML 1.1 booleans and anchors.
func TestHandWrittenFile(t *testing.T) {
	file := "%YAML 1.2\n---\nx-hosts: &hosts [a:1, b:2]\nencrypt: " + secret +
		"\nserver: yes\ninsecure: off\nbootstrap-expect: 3\njoin: *hosts\nnode-name: 007\nspool-max-bytes: 1_000_000_000\nrpc-port: 7_000\n" +
		"tags:\n- role: web\n- zip=07\n- {on: 1.10}\nwebhook-headers:\n- Authorization: Bearer x\n- 'A: b'\ndata-dir: ~\n"
	cfg, _, err := load(t, "\ufeff"+strings.ReplaceAll(file, "\n", "\r\n"), nil)
	if err != nil {
		t.Fatal(err)
	}
	want := Config{
		Encrypt:         secret,
		Server:          true,
		BootstrapExpect: 3,
		Join:            []string{"a:1", "b:2"},
		NodeName:        "007",
		SpoolMaxBytes:   1e9,
		RPCPort:         7000,
		Tags:            map[string]string{"role": "web", "zip": "07", "on": "1.10"},
		WebhookHeaders:  []string{"Authorization: Bearer x", "A: b"},
	}
	got := Config{
		Encrypt:         cfg.Encrypt,
		Server:          cfg.Server,
		Insecure:        cfg.Insecure,
		BootstrapExpect: cfg.BootstrapExpect,
		Join:            cfg.Join,
		NodeName:        cfg.NodeName,
		SpoolMaxBytes:   cfg.SpoolMaxBytes,
		RPCPort:         cfg.RPCPort,
		Tags:            cfg.Tags,
		WebhookHeaders:  cfg.WebhookHeaders,
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestBinaryFile(t *testing.T) {
	_, _, err := load(t, "server: true\r\n# M\xfcller\r\n", nil)
	if err == nil || !strings.Contains(err.Error(), "orrery.yml:2:4: byte 0xfc is not UTF-8") {
		t.Errorf("%v", err)
	}
}

// A file whose name is almost right is read.
func TestMisnamedFile(t *testing.T) {
	for _, name := range []string{"Orrery.yml", "ORRERY.YAML", "orrery.yml.txt"} {
		folder := t.TempDir()
		write(t, filepath.Join(folder, name), "encrypt: "+secret+"\nnode-name: me\n")
		write(t, filepath.Join(folder, "notes.yml"), "node-name: nobody\n")
		if cfg, _, err := Load(Source{Folders: []string{folder}}); err != nil || cfg.NodeName != "me" {
			t.Errorf("%s: %q, %v", name, cfg.NodeName, err)
		}
		write(t, filepath.Join(folder, "orrery.yml"), "encrypt: "+secret+"\nnode-name: you\n")
		cfg, notices, err := Load(Source{Folders: []string{folder}})
		if err != nil || cfg.NodeName != "you" || !strings.Contains(strings.Join(notices, "\n"), name+" is ignored") {
			t.Errorf("%s beside orrery.yml: %q, %q, %v", name, cfg.NodeName, notices, err)
		}
	}
}

// Plugins next to the configuration need no key. Directories from plugin-dir come first.
func TestPluginsBesideTheFile(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "orrery.yml")
	beside := filepath.Join(dir, "plugins")
	named := t.TempDir()
	if err := os.WriteFile(file, []byte("dev: true\nplugin-dir: "+named+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	write(t, beside, "no folder")
	for _, want := range [][]string{{named}, {named, beside}} {
		cfg, _, err := Load(Source{Environ: []string{"ORRERY_CONFIG=" + file}})
		if err != nil || !slices.Equal(cfg.PluginDirs, want) {
			t.Errorf("%q, %v, want %q", cfg.PluginDirs, err, want)
		}
		if err := errors.Join(os.RemoveAll(beside), os.MkdirAll(beside, 0o755)); err != nil {
			t.Fatal(err)
		}
	}
	_, _, err := Load(Source{Environ: []string{"ORRERY_DEV=true", "ORRERY_PLUGIN_DIR=" + file}})
	if err == nil || !strings.Contains(err.Error(), "expected a directory") {
		t.Errorf("a file in its place: %v", err)
	}
}

// Docker and others leave the quotes and Windows line endings of an env file in the value.
func TestVariablesFromEnvFiles(t *testing.T) {
	cfg, _, err := load(t, "", []string{
		`ORRERY_TAGS="role=db"` + "\r",
		"ORRERY_ENCRYPT='" + secret + "'\r",
		"ORRERY_NODE_NAME=one\r",
		`ORRERY_RETRY_JOIN="a:1, b:2"` + "\r",
		"ORRERY_SERVER=\"true\"",
		"ORRERY_RPC_PORT= 7000\r",
		`ORRERY_TAG=zone='a',disk="ssd"`,
		"ORRERY_WEBHOOK_HEADERS=A: b=\"c\"\r\nC: d\r",
		`ORRERY_WEBHOOK_PAYLOAD="{{.JobName}}"` + "\r",
	})
	if err != nil {
		t.Fatal(err)
	}
	want := Config{
		Tags:           map[string]string{"role": "db", "zone": "a", "disk": "ssd"},
		Encrypt:        secret,
		NodeName:       "one",
		RetryJoin:      []string{"a:1", "b:2"},
		Server:         true,
		RPCPort:        7000,
		WebhookHeaders: []string{`A: b="c"`, "C: d"},
		WebhookPayload: `"{{.JobName}}"`,
	}
	got := Config{
		Tags:           cfg.Tags,
		Encrypt:        cfg.Encrypt,
		NodeName:       cfg.NodeName,
		RetryJoin:      cfg.RetryJoin,
		Server:         cfg.Server,
		RPCPort:        cfg.RPCPort,
		WebhookHeaders: cfg.WebhookHeaders,
		WebhookPayload: cfg.WebhookPayload,
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestTokenFileFormats(t *testing.T) {
	path := filepath.Join(t.TempDir(), "tokens")
	a, b := "ci:run:"+strings.Repeat("0", 64), "me:admin:"+strings.Repeat("1", 64)
	c := "you:read:" + strings.Repeat("2", 64)
	write(t, path, "\ufeff# of the machines\r\n"+a+"  \r\n\r\n  \""+b+"\"\r\napi-token:\r\n  - "+c+"\r\n")
	got, err := Config{APITokenFile: path}.Tokens()
	if diff := cmp.Diff([]string{a, b, c}, got); err != nil || diff != "" {
		t.Errorf("%v (-want +got):\n%s", err, diff)
	}
	write(t, path, a+"\n# M\xfcller\n")
	if _, err := (Config{APITokenFile: path}).Tokens(); err == nil ||
		!strings.Contains(err.Error(), "tokens:2:4: byte 0xfc") {
		t.Errorf("a comment in Latin-1: %v", err)
	}
}
