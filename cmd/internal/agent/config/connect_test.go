package config

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

const connect = "connect: https://orrery.example.com\n"

func TestARemoteWorkerNeedsOnlyAnAddress(t *testing.T) {
	for _, file := range []string{
		connect,
		connect + "connect-bandwidth: 256kbit/s\n",
		"connect: http://127.0.0.1:8080\n",
		"connect: http://[::1]/orrery/\nserver: false\n",
		connect + "connect-token-file: deleted\n",
		connect + "connect-ephemeral: true\n",
	} {
		if cfg, notices, err := load(t, file, nil); err != nil || len(notices) > 0 || !cfg.IsRemote() {
			t.Errorf("%q: error %v, notices %q", file, err, notices)
		}
	}
	_, notices, err := load(t, connect+"http-addr: :8080\n", nil)
	if err != nil || len(notices) != 1 || !strings.HasPrefix(notices[0], "these keys have no effect: http-addr") {
		t.Errorf("with http-addr: error %v, notices %q", err, notices)
	}
	names := SecretVariables([]string{"ORRERY_CONNECT=x", "ORRERY_CONNECT_TOKEN=x"})
	if !slices.Equal(names, []string{"ORRERY_CONNECT_TOKEN"}) {
		t.Errorf("jobs do not inherit %q", names)
	}
}

func TestAMistakeAboutConnectIsOneLine(t *testing.T) {
	for file, want := range map[string]string{
		"connect: http://orrery.example.com":                "expected https://orrery.example.com",
		"connect: orrery.example.com:8080":                  "expected the URL of the cluster's API",
		"connect: https://orrery.example.com:70000":         "expected 1 to 65535",
		"connect: https://me:hunter2@orrery.example.com":    "without a user",
		connect + "server: true":                            "server: a remote worker cannot be a server",
		connect + "dev: true":                               "dev: a remote worker cannot be a server",
		connect + "encrypt: " + secret:                      "encrypt: a remote worker must not have",
		connect + "retry-join: [s1]":                        "retry-join: a remote worker joins only through",
		connect + "insecure: true":                          "connect-ca-file",
		connect + "connect-ca-file: missing.pem":            "missing.pem",
		connect + "connect-token: a\nconnect-token-file: b": "only one of them",
		"connect-token: hunter2\nencrypt: " + secret:        "only for remote workers",
		"connect-ephemeral: true\nencrypt: " + secret:       "only for remote workers",

		"connect-proxy: me:hunter2@proxy\nencrypt: " + secret:                        "only for remote workers",
		"connect: http://127.0.0.1\nconnect-proxy: proxy":                            "expected https in connect",
		connect + "connect-proxy: me:hunter2@proxy:port":                             "connect-proxy: invalid address",
		connect + "connect-proxy-password-file: pw":                                  "connect-proxy names no user",
		connect + "connect-proxy-password-file: pw\nconnect-proxy: me@proxy":         "cannot be read",
		connect + "connect-proxy-password-file: pw\nconnect-proxy: me:hunter2@proxy": "only one of them",
	} {
		_, _, err := load(t, file+"\n", nil)
		if err == nil || !strings.Contains(err.Error(), want) ||
			strings.Contains(err.Error(), "\n") || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%q: %v, want one line with %q", file, err, want)
		}
	}
}

func TestTheTokenFileMayComeFromAnyEditor(t *testing.T) {
	cfg := Config{ConnectTokenFile: filepath.Join(t.TempDir(), "token")}
	for content, valid := range map[string]bool{
		"ab": true, "\ufeffab\r\n\r\n": true, "\xff\xfea\x00b\x00\n\x00": true, ` "ab" `: true,
		"\n": false, "token: ab": false, "ab\ncd": false,
	} {
		write(t, cfg.ConnectTokenFile, content)
		token, err := cfg.WorkerToken()
		if (valid && token != "ab") ||
			(!valid && (err == nil || !strings.Contains(err.Error(), cfg.ConnectTokenFile))) {
			t.Errorf("%q: token %q, error %v", content, token, err)
		}
	}
}

func TestThePasswordOfTheProxyIsReadForEachDial(t *testing.T) {
	cfg := Config{ConnectProxy: `CORP\alice@proxy:3128`, ConnectProxyPasswordFile: filepath.Join(t.TempDir(), "pw")}
	for content, want := range map[string]string{
		"a#%41\n": "a%23%2541", "\ufeffab\r\n\r\n": "ab", "\xff\xfea\x00b\x00\n\x00": "ab", `"a" `: "%22a%22%20",
		"\n": "", "alice\nhunter2": "",
	} {
		write(t, cfg.ConnectProxyPasswordFile, content)
		u, err := cfg.LinkProxy(nil)
		if (err != nil) != (want == "") || (err == nil && u.String() != "http://CORP%5Calice:"+want+"@proxy:3128") {
			t.Errorf("%q: %v, %v", content, u, err)
		}
	}
}

func TestAnInvalidProxyVariableIsOnlyANotice(t *testing.T) {
	_, notices, err := load(t, connect, []string{"HTTPS_PROXY=http://proxy:port"})
	if err != nil || len(notices) != 1 || !strings.HasPrefix(notices[0], "HTTPS_PROXY: invalid address") {
		t.Errorf("error %v, notices %q", err, notices)
	}
}

func TestAProxyInAFlagIsASecretOnlyWithAPassword(t *testing.T) {
	for address, want := range map[string]int{"http://me@proxy": 0, "http://me:hunter2@proxy": 1} {
		if _, notices, err := load(t, connect, nil, "--connect-proxy", address); err != nil || len(notices) != want {
			t.Errorf("%s: error %v, notices %q", address, err, notices)
		}
	}
}
