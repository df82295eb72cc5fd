package config

import (
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text"
)

// IsRemote reports whether the agent is a remote worker.
func (c Config) IsRemote() bool { return c.Connect != "" }

// ConnectURL returns the parsed Connect. The error does not repeat the value, which may contain a password.
func (c Config) ConnectURL() (*url.URL, error) {
	u, err := url.Parse(text.Unquoted(c.Connect))
	if err != nil || u.Hostname() == "" || (u.Scheme != "https" && u.Scheme != "http") {
		return nil, errors.New("expected the URL of the cluster's API, such as https://orrery.example.com")
	}
	switch port, err := strconv.ParseUint(u.Port(), 10, 16); {
	case u.Port() != "" && (err != nil || port == 0):
		return nil, fmt.Errorf("port %s: expected 1 to 65535", u.Port())
	case u.User != nil || u.RawQuery != "" || u.Fragment != "":
		return nil, errors.New(
			"expected a URL without a user, a query or a fragment: the token belongs in connect-token-file",
		)
	case u.Scheme == "http" && !isLoopback(u.Host):
		return nil, fmt.Errorf("plain HTTP would send the worker's key and the secrets of its jobs unencrypted: "+
			"expected https://%s, or a loopback address", u.Host)
	}
	return u, nil
}

// WorkerToken returns the token that admits a remote worker, and reads its file. Only a worker that is not admitted yet
// needs one, so [Config.Check] does not ask for it. Errors name the key.
func (c Config) WorkerToken() (string, error) {
	const expected = "expected the token that orrery token create NAME --role worker --scope SCOPE has printed"
	source, token := "connect-token", c.ConnectToken
	if c.ConnectTokenFile != "" {
		data, err := text.ReadFile(c.ConnectTokenFile, maxSecret)
		if err != nil {
			return "", fmt.Errorf("connect-token-file: cannot be read: %w", ExplainDenied(err))
		}
		source, token = "connect-token-file "+c.ConnectTokenFile, string(data)
	} else if token == "" {
		return "", errors.New("connect-token-file: missing, " +
			"but needed until the cluster has admitted this worker: " + expected)
	}
	switch token = text.Unquoted(token); {
	case token == "":
		return "", fmt.Errorf("%s: empty: %s", source, expected)
	case len(token) > maxToken || strings.ContainsFunc(token, func(r rune) bool { return r <= ' ' || r > '~' }):
		return "", fmt.Errorf("%s: not a single token: %s, and nothing else", source, expected)
	}
	return token, nil
}

// maxToken is far above the length of a token, and fits in a header.
const maxToken = 1 << 10

func (c Config) checkConnect(p *checks) {
	type use struct {
		key   string
		isSet bool
	}
	refuse := func(why string, uses ...use) {
		for _, u := range uses {
			if u.isSet {
				p.conflict(u.key, "", "%s", why)
			}
		}
	}
	if !c.IsRemote() {
		refuse("only for remote workers: set connect to the URL of the cluster's API, or remove this key",
			use{"connect-bandwidth", c.ConnectBandwidth != 0},
			use{"connect-token", c.ConnectToken != ""}, use{"connect-token-file", c.ConnectTokenFile != ""},
			use{"connect-ca-file", c.ConnectCAFile != ""}, use{"connect-ephemeral", c.ConnectEphemeral},
			use{"connect-proxy", c.ConnectProxy != ""},
			use{"connect-proxy-password-file", c.ConnectProxyPasswordFile != ""})
		return
	}
	if _, err := c.ConnectURL(); err != nil {
		p.add("connect", "", "%v", err)
	}
	if _, err := text.ReadRoots(c.ConnectCAFile); err != nil {
		p.add("connect-ca-file", "", "%v", ExplainDenied(err))
	}
	c.checkConnectProxy(p)
	refuse("connect-token is also set: expected only one of them", use{
		"connect-token-file", c.ConnectToken != "" && c.ConnectTokenFile != "",
	})
	refuse(
		"a remote worker cannot be a server: remove either this key or the key connect",
		use{"dev", c.Dev},
		use{"server", c.Server && !c.Dev},
	)
	refuse("a remote worker must not have the cluster's secret: remove either this key or the key connect",
		use{"encrypt", c.Encrypt != "" && c.EncryptFile == ""}, use{"encrypt-file", c.EncryptFile != ""})
	refuse(
		"a remote worker joins only through the URL in connect: remove either this key or the key connect",
		use{"join", len(c.Join) > 0},
		use{"retry-join", len(c.RetryJoin) > 0},
	)
	refuse("a remote worker always verifies the cluster's certificate: remove this key; for a private CA, "+
		"set connect-ca-file",
		use{"insecure", c.Insecure}, use{"tls-ca-file", c.TLSCAFile != ""})
}

// remoteKeys are the keys that have an effect on a remote worker.
var remoteKeys = []string{
	"connect", "connect-token", "connect-token-file", "connect-ca-file", "connect-ephemeral", "connect-bandwidth",
	"connect-proxy", "connect-proxy-password-file",
	"node-name", "datacenter", "region", "data-dir", "tags",
	"slots", "resources", "disable-shell", "disable-su", "docker", "kubernetes-namespace", "kubeconfig",
	"run-as", "job-env", "plugin-dir", "stop", "stop-timeout",
	"spool-max-bytes", "spool-max-age", "spool-send-every", "spool-pack-every", "recording", "log-level", "log-format",
	"statsd-addr", "dog-statsd-addr", "dog-statsd-tags", "otel-endpoint",
}

// Uses reports whether a key applies to this kind of agent.
func (c Config) Uses(key string) bool { return !c.IsRemote() || slices.Contains(remoteKeys, key) }

// noticeRemote lists the keys that a remote worker ignores, and warns if others can read its secrets.
func (l *loader) noticeRemote(cfg Config) {
	var names []string
	for _, k := range keys {
		if k.ignored == "" && l.given.Exists(k.name) && l.given.Get(k.name) != false && !cfg.Uses(k.name) {
			names = append(names, k.name)
		}
	}
	if len(names) > 0 {
		l.notice("these keys have no effect: %s (a remote worker opens no port, and only runs jobs)",
			strings.Join(names, ", "))
	}
	l.noticeReaders(cfg.ConnectTokenFile)
	l.noticeReaders(cfg.ConnectProxyPasswordFile)
}
