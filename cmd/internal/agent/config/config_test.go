package config

import (
	"cmp"
	"encoding/base64"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	gocmp "github.com/google/go-cmp/cmp"
	"github.com/spf13/pflag"

	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi/auth"
	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
)

const secret = "MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY="

// load reads a file's text, an environment and arguments.
func load(t *testing.T, file string, environ []string, args ...string) (Config, []string, error) {
	t.Helper()
	folder := t.TempDir()
	if file != "" {
		write(t, filepath.Join(folder, "orrery.yml"), file)
	}
	fs := pflag.NewFlagSet("agent", pflag.ContinueOnError)
	Flags(fs)
	if err := fs.Parse(args); err != nil {
		return Config{}, nil, err
	}
	cfg, notices, err := Load(Source{Flags: fs, Environ: environ, Folders: []string{folder}})
	if err != nil {
		err = errors.New(strings.ReplaceAll(err.Error(), folder+"/", ""))
	}
	for i := range notices {
		notices[i] = strings.ReplaceAll(notices[i], folder+"/", "")
	}
	return cfg, notices, err
}

func write(t *testing.T, path, text string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

// samples are two different values of each key, as they are written.
var samples = map[string][2]string{
	"ui":                     {"false", "true"},
	"enable-prometheus":      {"false", "true"},
	"node-name":              {"one", "two"},
	"datacenter":             {"dc2", "dc3"},
	"region":                 {"eu", "us"},
	"data-dir":               {"/a", "/b"},
	"tags":                   {"role=web", "role=db"},
	"bind-addr":              {"10.0.0.1:1", "10.0.0.2:2"},
	"advertise-addr":         {"10.0.0.1", "10.0.0.2"},
	"http-addr":              {"127.0.0.1:1", "127.0.0.1:2"},
	"profile":                {"wan", "local"},
	"join":                   {"a,b", "c"},
	"retry-join":             {"a:1", "b:2"},
	"encrypt":                {secret, secret[:22] + "=="},
	"tls-ca-file":            {"a", "b"},
	"tls-cert-file":          {"a", "b"},
	"tls-key-file":           {"a", "b"},
	"tls-http-cert-file":     {"a", "b"},
	"tls-http-key-file":      {"a", "b"},
	"api-token":              {"a:read:" + strings.Repeat("0", 64), "b:run+read:" + strings.Repeat("1", 64)},
	"api-token-file":         {"a", "b"},
	"cors-origin":            {"http://a", "http://b"},
	"http-hosts":             {"a", "b"},
	"trusted-proxies":        {"10.0.0.5", "10.1.0.0/24"},
	"stop":                   {"wait", "end"},
	"timezone":               {"Europe/Berlin", "Asia/Tokyo"},
	"log-level":              {"debug", "warn"},
	"log-format":             {"json", "text"},
	"webhook-endpoint":       {"http://a", "https://b"},
	"webhook-payload":        {"a", "b"},
	"webhook-headers":        {"A: b, c", "B: c"},
	"pre-webhook-endpoint":   {"http://a", "https://b"},
	"pre-webhook-payload":    {"a", "b"},
	"pre-webhook-headers":    {"A: b", "B: c"},
	"notify":                 {"slack http://a", "ntfy https://b/c"},
	"cronitor-endpoint":      {"http://a", "https://b"},
	"external-url":           {"http://a", "https://b"},
	"cluster-name":           {"a", "b"},
	"oidc-issuer":            {"https://a", "https://b"},
	"oidc-scopes":            {"email", "roles"},
	"oidc-trusted-audiences": {"api", "project"},
	"proxy-identity":         {"headers", "id-token"},
	"audit-to":               {"tls://a", "tcp://b"},
	"notify-when":            {"failure,missed", "slow"},
	"mail-from":              {"a@b", "b@c"},
	"resources":              {"gpu=1", "gpu=2"},
	"raft-multiplier":        {"2", "3"},
	"rpc-port":               {"1001", "1002"},
	"http-max-body":          {"64KiB", "2097152"},
	"spool-max-bytes":        {"10GB", "2000000"},
	"recording":              {"0", "8MB"},
}

func sample(k key) [2]string {
	if s, ok := samples[k.name]; ok {
		return s
	}
	switch k.kind {
	case kindBool:
		return [2]string{"true", "false"}
	case kindInt:
		return [2]string{"7", "8"}
	case kindBytes:
		return [2]string{"16MiB", "1GB"}
	case kindBandwidth:
		return [2]string{"256kbit/s", "1MB/s"}
	case kindDuration:
		return [2]string{"90s", "2m"}
	}
	return [2]string{"a", "b"}
}

// field is the value of the key in a configuration, nil for keys without a field.
func field(c Config, name string) any {
	v := reflect.ValueOf(c)
	for i := range v.NumField() {
		if v.Type().Field(i).Tag.Get("koanf") == name {
			return v.Field(i).Interface()
		}
	}
	return nil
}

// loadOnly parses without validating, for values that need other keys.
func loadOnly(t *testing.T, file, environ string, args ...string) Config {
	t.Helper()
	var env []string
	if environ != "" {
		env = []string{environ}
	}
	cfg, _, err := load(t, file, env, args...)
	if err != nil && cfg.RPCPort == 0 {
		t.Fatal(err)
	}
	return cfg
}

func TestEachKeyIsReadFromEachSource(t *testing.T) {
	for _, k := range keys {
		if k.ignored != "" {
			continue
		}
		t.Run(k.name, func(t *testing.T) {
			t.Parallel()
			means := cmp.Or(k.aliasOf, k.name)
			low, high := sample(k)[0], sample(k)[1]
			variable := func(prefix, value string) string { return prefix + variableName(k.name) + "=" + value }
			read := func(file, environ string, args ...string) any {
				if k.name != "bind-addr" { // finding the private address starts a process
					args = append(args, "--bind-addr=127.0.0.1:1")
				}
				return field(loadOnly(t, file, environ, args...), means)
			}
			fromFlag := read("", "", "--"+k.flagName()+"="+low)
			if fromFlag == nil {
				t.Fatalf("no field of Config has the tag %q", k.name)
			}
			if preset := read("", ""); gocmp.Equal(fromFlag, preset) {
				t.Errorf("the flag %s=%s changed nothing: still %v", k.flagName(), low, preset)
			}
			line := fmt.Sprintf("%s: %q\n", k.name, low)
			for from, got := range map[string]any{
				"ORRERY_":                 read("", variable("ORRERY_", low)),
				"DKRON_":                  read("server: true\n", variable("DKRON_", low)),
				"file":                    read(line, ""),
				"JSON":                    read(fmt.Sprintf("{%q: %q}", k.name, low), ""),
				"environment over file":   read(fmt.Sprintf("%s: %q\n", k.name, high), variable("ORRERY_", low)),
				"flag over environment":   read("", variable("ORRERY_", high), "--"+k.flagName()+"="+low),
				"flag over file":          read(fmt.Sprintf("%s: %q\n", k.name, high), "", "--"+k.flagName()+"="+low),
				"the file where no other": read(line, variable("ORRERY_", "")),
			} {
				if diff := gocmp.Diff(fromFlag, got); diff != "" {
					t.Errorf("%s reads otherwise than a flag (-flag +it):\n%s", from, diff)
				}
			}
		})
	}
}

func TestEveryFieldHasAKey(t *testing.T) {
	typ := reflect.TypeFor[Config]()
	for field := range typ.Fields() {
		if _, ok := lookup(field.Tag.Get("koanf")); !ok {
			t.Errorf("%s has no key", field.Name)
		}
	}
}

func TestLists(t *testing.T) {
	file := "retry-join: [a:1, b]\ntags:\n  role: web\n  zip: 007\nwebhook-headers:\n  - 'A: b, c'\n  - 'D: e'\n"
	cfg, _, err := load(t,
		file,
		[]string{"ORRERY_TAG=disk=ssd zip=008", "ORRERY_JOIN=x y,z", "ORRERY_ENCRYPT=" + secret},
		"--tag",
		"role=db",
		"--tag=a=b,c=d",
	)
	if err != nil {
		t.Fatal(err)
	}
	diff := gocmp.Diff(map[string]string{"role": "db", "disk": "ssd", "zip": "008", "a": "b", "c": "d"}, cfg.Tags)
	if diff != "" {
		t.Error("tags (-want +got):\n" + diff)
	}
	if diff := gocmp.Diff(
		[][]string{{"a:1", "b"}, {"x", "y", "z"}, {"A: b, c", "D: e"}},
		[][]string{cfg.RetryJoin, cfg.Join, cfg.WebhookHeaders},
	); diff != "" {
		t.Error("lists (-want +got):\n" + diff)
	}
}

func TestDev(t *testing.T) {
	cfg, notices, err := load(t, "", nil, "--dev")
	if err != nil {
		t.Fatal(err)
	}
	want := Config{
		Dev:             true,
		Server:          true,
		BootstrapExpect: 1,
		BindAddr:        "127.0.0.1:8946",
		HTTPAddr:        "127.0.0.1:8080",
		Profile:         "local",
	}
	got := Config{
		Dev:             cfg.Dev,
		Server:          cfg.Server,
		BootstrapExpect: cfg.BootstrapExpect,
		BindAddr:        cfg.BindAddr,
		HTTPAddr:        cfg.HTTPAddr,
		Profile:         cfg.Profile,
		DataDir:         cfg.DataDir,
	}
	if diff := gocmp.Diff(want, got); diff != "" || len(notices) != 0 {
		t.Errorf("notices %q, configuration (-want +got):\n%s", notices, diff)
	}
	cfg, _, err = load(t, "data-dir: /kept\n", nil, "--dev", "--http-addr=127.0.0.1:9")
	if err != nil || cfg.DataDir != "/kept" || cfg.HTTPAddr != "127.0.0.1:9" {
		t.Errorf("given keys do not win over those of dev: %q %q, %v", cfg.DataDir, cfg.HTTPAddr, err)
	}
}

func TestProblems(t *testing.T) {
	ok := "encrypt: " + secret + "\n"
	pasted := filepath.Join(t.TempDir(), "tokens")
	write(t, pasted, "orrery_ABCDEF\n")
	for name, c := range map[string]struct {
		file    string
		environ []string
		args    []string
		want    []string // parts of the error
	}{
		"all kinds at once, and nothing that follows": {
			file: "servr: true\nbootstrap-expect: 3\nslots: many\nraft-multiplier: 77\n",
			want: []string{
				"servr: unknown key; did you mean server? (orrery.yml:1:1)",
				`slots: "many": expected a whole number (orrery.yml:3:8)`,
				"raft-multiplier 77: expected 1 to 10 (orrery.yml:4:18)",
			},
		},
		"unknown key in a file": {
			file: ok + "# a comment\nbootstrap_expect: 3\n",
			want: []string{"bootstrap_expect: unknown key; did you mean bootstrap-expect? (orrery.yml:3:1)"},
		},
		"nothing near": {file: ok + "colour: red\n", want: []string{"colour: unknown key (orrery.yml:2:1)"}},
		"syntax": {
			file: "server: true\n  x: [\n",
			want: []string{"is the line indented like those around it?", "(orrery.yml:2:4)"},
		},
		"twice": {file: "server: true\nserver: false\n", want: []string{"server", "(orrery.yml:2:1)"}},
		"not a map": {
			file: "- server\n",
			want: []string{"expected lines such as `server: true` (orrery.yml:1:1)"},
		},
		"two documents": {
			file: ok + "---\nserver: true\n",
			want: []string{"a second document: expected only one"},
		},
		"a map for a text": {
			file: "data-dir:\n  a: b\n",
			want: []string{"data-dir: a map: expected one value (orrery.yml:2:3)"},
		},
		"a list for a text": {
			file: "data-dir: [a]\n",
			want: []string{"data-dir: a list: expected one value (orrery.yml:1:11)"},
		},
		"no duration": {
			file: "retry-interval: 30\n",
			want: []string{`retry-interval: "30": expected a duration such as 90s, 10m, 1h30m or 2d (orrery.yml:1:17)`},
		},
		"no bool": {
			environ: []string{"ORRERY_SERVER=yes please"},
			want:    []string{`server: "yes please": expected true or false (ORRERY_SERVER)`},
		},
		"no number": {
			args: []string{"--rpc-port=http"},
			want: []string{`rpc-port: "http": expected a whole number (--rpc-port)`},
		},
		"a list in a list": {
			file: "tags: [[a]]\n",
			want: []string{"tags: a list with nested items: expected a map or a list"},
		},
		"a map in a map":        {file: "tags: {a: {b: c}}\n", want: []string{"tags: a: expected a single value"}},
		"half a pair of files":  {file: ok + "tls-http-cert-file: a\n", want: []string{"tls-http-key-file: missing"}},
		"a pair without a name": {args: []string{"--tag==web"}, want: []string{`"=web": expected key=value`}},
		"no pair":               {args: []string{"--tag=web"}, want: []string{`"web": expected key=value`}},
		"no bytes": {
			file: "spool-max-bytes: much\n",
			want: []string{"expected a number of bytes, such as 1048576, 64KiB or 10GB"},
		},
		"no file": {
			args: []string{"--config=/nowhere/orrery.yml"},
			want: []string{"/nowhere/orrery.yml: no such file"},
		},
		"no secret": {want: []string{"encrypt: missing", "orrery keygen", "insecure: true", "--dev"}},
		"all at once": {
			file: "encrypt: c2hvcnQ=\nraft-multiplier: 11\nbootstrap-expect: 3\nprofile: moon\nlog-level: loud\n",
			args: []string{"--rpc-port=70000", "--tls-ca-file=ca.pem"},
			want: []string{
				"encrypt: 5 bytes: expected 16, 24 or 32, such as a key printed by orrery keygen (orrery.yml:1:10)",
				"raft-multiplier 11: expected 1 to 10 (orrery.yml:2:18)",
				"bootstrap-expect 3: only for servers",
				`profile "moon": expected lan, wan or local (orrery.yml:4:10)`,
				`log-level "loud": expected debug, info, warn or error`,
				"rpc-port 70000: expected 1 to 65535 (--rpc-port)",
				"tls-cert-file: missing: expected all of tls-ca-file, tls-cert-file, tls-key-file, or none",
			},
		},
		"addresses": {
			file: ok + "bind-addr: '{{ Get }}'\nhttp-addr: a:b:c\nadvertise-addr: 1.2.3.4:99999\n",
			want: []string{"bind-addr: ", "http-addr: ", "advertise-addr: "},
		},
		"names": {
			file: ok + "node-name: a b\ntags: {'a b': c}\n",
			want: []string{`node-name "a b": ' ' at byte 1`, `tags "a b"`},
		},
		"webhooks": {
			file: ok + "webhook-endpoint: example.com/x\nwebhook-headers: Bearer\n",
			want: []string{"webhook-endpoint: expected a URL", "webhook-headers: header 1"},
		},
		"templates": {
			file: ok + "webhook-endpoint: http://h/{{.Exitcode}}\nwebhook-headers: 'X: {{.Job}}'\n",
			want: []string{"did you mean .ExitCode?", "{{.Job}} is not a field"},
		},
		"a zone": {
			file: ok + "timezone: Mars/Olympus\n",
			want: []string{"timezone: ", "Mars/Olympus", "(orrery.yml:2:11)"},
		},
		"dev of three": {
			args: []string{"--dev", "--bootstrap-expect=3"},
			want: []string{"bootstrap-expect 3: with dev, the cluster has only one server"},
		},
		"no token file": {
			file: ok + "api-token-file: /nowhere\n",
			want: []string{"api-token-file: ", "/nowhere"},
		},
		"an open door": {
			file: "dev: true\nhttp-addr: 10.0.0.1:80\n",
			want: []string{
				`http-addr: "10.0.0.1:80": without an API token, anyone who can reach this address`,
				"(orrery.yml:2:12)",
			},
		},
		"a token, not its line": {
			file: ok + "api-token-file: " + pasted + "\n",
			want: []string{"api-token-file: " + pasted + ": token 1: expected name:role:hash"},
		},
		"a file without tokens": {
			file: ok + "api-token-file: /dev/null\n",
			want: []string{"api-token-file: /dev/null contains no token"},
		},
		"tokens for nothing": {
			args: []string{"--insecure", "--api-token=" + auth.TokenLine("a", "read", "x")},
			want: []string{"insecure: API tokens do not protect", "set encrypt instead"},
		},
		"a token of no text": {
			file: ok + "api-token: '" + auth.TokenLine("a", "admin", "") + "'\n",
			want: []string{"that of an empty string"},
		},
		"a proxy by name": {
			file: ok + "trusted-proxies: [proxy]\n",
			want: []string{"trusted-proxies", "expected an IP address"},
		},
		"everybody as a proxy": {
			file: ok + "trusted-proxies: [0.0.0.0/0]\n",
			want: []string{"trusted-proxies", "would let any client forge its address"},
		},
		"pages of everybody": {
			file: "dev: true\ncors-origin: '*'\n",
			want: []string{"cors-origin *: without an API token, any web page", "(orrery.yml:2:14)"},
		},
		"a host with a port": {
			file: ok + "http-hosts: [a.example:80]\n",
			want: []string{`http-hosts: "a.example:80": expected a host name without a port`},
		},
		"dev of several": {
			args: []string{"--dev", "--join=127.0.0.1:1"},
			want: []string{"encrypt: missing: with dev, each agent creates its own key"},
		},
		"a bad token": {
			file: ok + "api-token: [ci:all:00, ci:run:00]\n",
			want: []string{`role "all"`, "SHA-256"},
		},
		"what wait does": {file: ok + "stop: now\n", want: []string{`stop "now": expected leave, wait or end`}},
	} {
		t.Run(name, func(t *testing.T) {
			_, _, err := load(t, c.file, c.environ, c.args...)
			if err == nil {
				t.Fatal("was accepted")
			}
			for _, part := range c.want {
				if !strings.Contains(err.Error(), part) {
					t.Errorf("does not say %q:\n%v", part, err)
				}
			}
			if strings.Contains(err.Error(), "c2hvcnQ") {
				t.Errorf("reveals the secret:\n%v", err)
			}
		})
	}
}

func TestNotices(t *testing.T) {
	file := "encrypt: " + secret +
		"\nenable-prometheus: true\nagent-run-max-retries: 5\ndisable-usage-stats: true\nhttp-addr: 127.0.0.1:1\n"
	_, notices, err := load(t, file, []string{
		"DKRON_LOG_LEVEL=warning", "DKRON_BOOTSTRAP_EXPECT=3", "DKRON_SERVICE_HOST=10.0.0.1", "ORRERY_NODENAME=x",
		"ORRERY_SERVICE_HOST=10.0.0.1", "SLOTS=many",
		"ORRERY_TOKEN=x", "ORRERY_ADDR=x", "ORRERY_CA_FILE=x", "ORRERY_JOB=x", "ORRERY_EXECUTION=1", "ORRERY_DUE=x",
		"ORRERY_ATTEMPT=1", "ORRERY_PARENT_JOB=x", // of clients and jobs
	})
	want := []string{
		"DKRON_LOG_LEVEL, DKRON_BOOTSTRAP_EXPECT: read like ORRERY_… variables; change the prefix to ORRERY_ once you have left Dkron",
		"ORRERY_NODENAME: unknown key; did you mean ORRERY_NODE_NAME?",
		"bootstrap-expect is ignored: this member is not a server",
		"these keys have no effect: disable-usage-stats (Orrery sends no usage statistics); agent-run-max-retries (members are retried until they answer or are lost)",
	}
	if diff := gocmp.Diff(want, notices); diff != "" || err != nil {
		t.Errorf("%v, notices (-want +got):\n%s", err, diff)
	}
}

func TestFiles(t *testing.T) {
	folder, other := t.TempDir(), t.TempDir()
	from := Source{Environ: []string{"HOME=" + other}, Folders: []string{folder, "$HOME"}}
	if err := os.Mkdir(filepath.Join(folder, "orrery.yml"), 0o700); err != nil {
		t.Fatal(err)
	}
	write(t, filepath.Join(other, "dkron.yml"), "encrypt: "+secret+"\nnode-name: dkrons\n")
	cfg, notices, err := Load(from)
	all := strings.Join(notices, "\n")
	if err != nil || cfg.NodeName != "dkrons" || !strings.Contains(all, "rename it to orrery.yml") ||
		strings.Contains(all, "bootstrap-expect") {
		t.Errorf("dkron.yml: %q, %q, %v", cfg.NodeName, notices, err)
	}
	write(t, filepath.Join(other, "orrery.json"), `{"encrypt":"`+secret+`","node-name":"json"}`)
	write(t, filepath.Join(other, "orrery.yaml"), "encrypt: "+secret+"\nnode-name: yaml\n")
	cfg, notices, err = Load(from)
	if err != nil || cfg.NodeName != "yaml" ||
		!strings.Contains(strings.Join(notices, "\n"), "orrery.json is ignored") {
		t.Errorf("orrery.yaml: %q, %q, %v", cfg.NodeName, notices, err)
	}
	from.Flags = pflag.NewFlagSet("agent", pflag.ContinueOnError)
	Flags(from.Flags)
	from.Environ = []string{"ORRERY_CONFIG=" + filepath.Join(other, "orrery.json")}
	if cfg, _, err = Load(from); err != nil || cfg.NodeName != "json" {
		t.Errorf("ORRERY_CONFIG: %q, %v", cfg.NodeName, err)
	}
}

func TestTheAPIDefaultsToLoopback(t *testing.T) {
	tokens := filepath.Join(t.TempDir(), "tokens")
	write(t, tokens, "# of the machines\n\nci:run:"+strings.Repeat("0", 64)+"\n")
	token := auth.TokenLine("a", "read", "x")
	for args, want := range map[string]string{
		"--encrypt=" + secret:                                                   "127.0.0.1:8080",
		"--encrypt=" + secret + " --allow-anonymous":                            ":8080",
		"--insecure":                                                            ":8080",
		"--encrypt=" + secret + " --api-token=" + token:                         "127.0.0.1:8080",
		"--encrypt=" + secret + " --api-token-file=" + tokens:                   "127.0.0.1:8080",
		"--encrypt=" + secret + " --tls-http-cert-file=a --tls-http-key-file=b": ":8080",
		"--encrypt=" + secret + " --http-addr=127.0.0.1":                        "127.0.0.1:8080",
	} {
		cfg, notices, err := load(t, "", nil, strings.Fields(args)...)
		reported := strings.Contains(strings.Join(notices, "\n"), "listens only on")
		if err != nil || cfg.HTTPAddr != want || reported != strings.Contains(args, "api-token") {
			t.Errorf("%s: listens at %s, want %s; %v", args, cfg.HTTPAddr, want, err)
		}
	}
	cfg := Config{APITokens: []string{"x"}, APITokenFile: tokens}
	if got, err := cfg.Tokens(); err != nil || len(got) != 2 || !strings.HasPrefix(got[1], "ci:run:") {
		t.Errorf("tokens %q, %v", got, err)
	}
}

func TestShortKeysAreStretched(t *testing.T) {
	seen := map[string]bool{}
	for _, encrypt := range []string{secret, secret[:22] + "==", secret[:32]} {
		key, err := Config{Encrypt: encrypt}.Key()
		if err != nil || len(key) != 32 || seen[string(key)] ||
			(encrypt == secret && base64.StdEncoding.EncodeToString(key) != secret) {
			t.Errorf("%s: %x, %v", encrypt, key, err)
		}
		seen[string(key)] = true
	}
	if key, err := (Config{}).Key(); key != nil || err != nil {
		t.Errorf("no secret: %x, %v", key, err)
	}
}

func TestAddress(t *testing.T) {
	for text, want := range map[string]string{
		"10.0.0.1":            "10.0.0.1:7",
		"10.0.0.1:8":          "10.0.0.1:8",
		":8":                  ":8",
		"":                    ":7",
		"::1":                 "[::1]:7",
		"[::1]:8":             "[::1]:8",
		"host":                "host:7",
		`{{ "10.1.1.1" }}:9`:  "10.1.1.1:9",
		`{{ " 10.1.1.1\n" }}`: "10.1.1.1:7",
		"host:0":              "host:0",
		"host:65535":          "host:65535",
	} {
		if got, err := Address(text, 7); err != nil || got != want {
			t.Errorf("%q: %q, %v; want %q", text, got, err, want)
		}
	}
}

func TestInvalidAddresses(t *testing.T) {
	for text, want := range map[string]string{
		"host:65536":                "expected 0 to 65535",
		"host:-1":                   "expected 0 to 65535",
		"host:http":                 "expected 0 to 65535",
		"a:b:c":                     "expected host:port",
		`{{ "10.1.1.1 10.1.1.2" }}`: "matches several addresses",
		"{{":                        "not a go-sockaddr template",
	} {
		if got, err := Address(text, 7); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %q, %v; want %q", text, got, err, want)
		}
	}
}

// For each key, the values alternate between accepted and rejected.
func TestValueRanges(t *testing.T) {
	urls := []string{"https://a", "a", "http://a/b?c", "ftp://a", "", "http://"}
	payloads := []string{"{{.JobName}}", "{{.Nothing}}"}
	for key, values := range map[string][]string{
		"rpc-port":               {"1", "0", "65535", "65536"},
		"advertise-rpc-port":     {"0", "-1", "65535", "65536"},
		"mail-port":              {"0", "-1", "65535", "65536"},
		"raft-multiplier":        {"1", "0", "10", "11"},
		"bootstrap-expect":       {"0", "-1", "99", "100"},
		"metrics-jobs":           {"0", "-1", "100000", "100001"},
		"retry-max":              {"0", "-1"},
		"retry-interval":         {"1ms", "999us"},
		"serf-reconnect-timeout": {"1s", "999ms"},
		"http-max-body":          {"1024", "1023"},
		"http-rate":              {"0", "-1"},
		"slots":                  {"0", "-1"},
		"stop-timeout":           {"0s", "-1s"},
		"spool-max-bytes":        {"1MiB", "1048575", "4194304TiB", "4194305TiB", "1MiB", "-12582912TiB"},
		"spool-max-age":          {"1m", "59s"},
		"spool-pack-every":       {"10m", "601s"},
		"spool-send-every":       {"1s", "999ms"},
		"recording":              {"1MiB", "1048575", "0", "1"},
		"node-name": {
			"azAZ09-._", "a@", strings.Repeat("a", 128), strings.Repeat("a", 129), "a", "a[",
			"a", "a`", "a", "a{", "a", "a/", "a", "a:", "", "..",
		},
		"profile":              {"wan", "moon"},
		"log-level":            {"warn", "loud"},
		"log-format":           {"json", "xml"},
		"stop":                 {"end", "now"},
		"timezone":             {"", "Mars"},
		"webhook-endpoint":     urls,
		"pre-webhook-endpoint": urls,
		"cronitor-endpoint":    urls,
		"external-url":         urls,
		"webhook-payload":      payloads,
		"pre-webhook-payload":  payloads,
		"mail-payload":         payloads,
		"webhook-headers":      {"A: b", "A"},
		"pre-webhook-headers":  {"A: b", "A"},
		"mail-from":            {"a@b.example", "a b", ""},
		"notify":               {"ntfy https://a/b", "carrier-pigeon https://a"},
		"notify-when":          {"slow", "noon"},
		"statsd-addr":          {"a:1", "a", ""},
		"dog-statsd-addr":      {"unix:///a", "a", ""},
		"dog-statsd-tags":      {"a:b", "a|b"},
		"otel-endpoint":        {"http://a", "a", ""},
	} {
		for i, value := range values {
			_, _, err := load(t, fmt.Sprintf("server: true\nencrypt: %s\n%s: %q\n", secret, key, value), nil)
			refused := i%2 == 1
			if refused != (err != nil) ||
				(refused && (!strings.HasPrefix(err.Error(), key) || strings.Contains(err.Error(), "\n"))) {
				t.Errorf("%s: %s: %v", key, value, err)
			}
		}
	}
}

// A key that requires another is rejected without it.
func TestKeysThatRequireEachOther(t *testing.T) {
	for _, args := range []string{
		"--tls-ca-file=a --tls-cert-file=b --tls-key-file=c --tls-http-cert-file=d --tls-http-key-file=e",
		"--cors-origin=* --api-token=" + auth.TokenLine("a", "read", "x"),
		"--dev --join=127.0.0.1:1",
	} {
		if _, _, err := load(t, "", nil, strings.Fields("--encrypt="+secret+" "+args)...); err != nil {
			t.Errorf("%s: %v", args, err)
		}
	}
}

// A mistake is reported once, without its consequences.
func TestMistakeIsReportedOnce(t *testing.T) {
	for file, want := range map[string]string{
		"servr: true\nbootstrap-expect: 3\ndev: true\n":       "servr: unknown key; did you mean server? (orrery.yml:1:1)",
		"data-dir: [a]\ncors-origin: '*'\nhttp-addr: :8080\n": "data-dir: a list: expected one value (orrery.yml:1:11)",
		"slots: many\ninsecure: true\napi-token: " + auth.TokenLine("a", "read", "x") +
			"\n": `slots: "many": expected a whole number (orrery.yml:1:8)`,
		"insecure: true\nhttp-addr: :8080\napi-token-file: /nowhere\n": "api-token-file: cannot be read: open /nowhere: no such file or directory (orrery.yml:3:17)",
	} {
		_, _, err := load(t, file, nil)
		if err == nil || err.Error() != want {
			t.Errorf("%s%v\nwant %s", file, err, want)
		}
	}
}

func TestChanges(t *testing.T) {
	old, _, err := load(t, "encrypt: "+secret+"\n", nil)
	if err != nil {
		t.Fatal(err)
	}
	changed := old
	changed.Tags = map[string]string{"role": "web"}
	changed.LogLevel = "debug"
	changed.RPCPort = 1
	changed.RetryInterval = time.Hour
	applied, restart := Changes(old, changed)
	diff := gocmp.Diff([][]string{{"tags", "log-level"}, {"rpc-port", "retry-interval"}}, [][]string{applied, restart})
	if diff != "" {
		t.Error("(-want +got):\n" + diff)
	}
	if applied, restart = Changes(old, old); applied != nil || restart != nil {
		t.Errorf("nothing changed: %q %q", applied, restart)
	}
}

// Every change is either applied or reported as needing a restart.
func TestEveryKeyIsReloadableOrNeedsARestart(t *testing.T) {
	for i := range reflect.TypeFor[Config]().NumField() {
		name := reflect.TypeFor[Config]().Field(i).Tag.Get("koanf")
		var old, new Config
		for c, n := range map[*Config]int64{&old: 1, &new: 2} {
			switch f := reflect.ValueOf(c).Elem().Field(i); f.Kind() {
			case reflect.Bool:
				f.SetBool(n == 2)
			case reflect.Int, reflect.Int64:
				f.SetInt(n)
			case reflect.String:
				f.SetString(fmt.Sprint(n))
			case reflect.Slice:
				f.Set(reflect.ValueOf([]string{fmt.Sprint(n)}))
			case reflect.Map:
				f.Set(reflect.ValueOf(map[string]string{"a": fmt.Sprint(n)}))
			default:
				t.Fatalf("%s is a %s", name, f.Kind())
			}
		}
		applied, restart := Changes(old, new)
		reloadable := slices.Contains(Reloadable(), name)
		if len(applied)+len(restart) != 1 ||
			reloadable != slices.Equal(applied, []string{name}) ||
			reloadable == slices.Equal(restart, []string{name}) {
			t.Errorf("%s: applied %q, needs a restart %q", name, applied, restart)
		}
	}
}

// A reload does not change the keys that need a restart.
func TestInForce(t *testing.T) {
	old := Config{
		HTTPAddr:        ":8080",
		APITokens:       []string{"a"},
		TLSHTTPCertFile: "a",
		TLSHTTPKeyFile:  "a",
		LogLevel:        "info",
	}
	new := Config{HTTPAddr: "127.0.0.1:8080", AllowAnonymous: true, Insecure: true, LogLevel: "debug", TLSCAFile: "b"}
	// TLS is turned neither off nor on.
	want := Config{HTTPAddr: ":8080", TLSHTTPCertFile: "a", TLSHTTPKeyFile: "a", LogLevel: "debug"}
	if diff := gocmp.Diff(want, InForce(old, new)); diff != "" {
		t.Error("(-want +got):\n" + diff)
	}
	if applied, restart := Changes(old, new); strings.Join(applied, " ") != "api-token log-level" || len(restart) != 6 {
		t.Errorf("%q, %q", applied, restart)
	}
	if len(old.APITokens) != 1 {
		t.Error("the old configuration was modified")
	}
}

func FuzzFile(f *testing.F) {
	f.Add("server: true\ntags:\n  a: b\n")
	f.Add("a: &x [1]\nb: *x\n")
	f.Add("? [a]\n: b\n")
	f.Add("- - -\n---\n<<: {}")
	f.Fuzz(func(t *testing.T, text string) {
		path := filepath.Join(t.TempDir(), "orrery.yml")
		write(t, path, text)
		_, _, _ = Load(Source{Environ: []string{"ORRERY_CONFIG=" + path}, Folders: []string{}})
	})
}

// Dkron's flags without effect are accepted, but hidden.
func TestFlagsWithoutEffectAreNotShown(t *testing.T) {
	fs := pflag.NewFlagSet("agent", pflag.ContinueOnError)
	Flags(fs)
	if err := fs.Parse([]string{"--agent-run-max-retries", "5", "--disable-usage-stats"}); err != nil {
		t.Error(err)
	}
	usage := fs.FlagUsages()
	if strings.Contains(usage, "--agent-run-max-retries") ||
		strings.Contains(usage, "(default )") ||
		!strings.Contains(usage, "--retry-join") {
		t.Error(usage)
	}
}
