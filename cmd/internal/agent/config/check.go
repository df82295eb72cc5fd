package config

import (
	"cmp"
	"crypto/hkdf"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/mail"
	"net/netip"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/hashicorp/go-sockaddr/template"

	"github.com/orrery-scheduler/orrery/cmd/internal/agent/telemetry"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi/auth"
	"github.com/orrery-scheduler/orrery/cmd/internal/notify"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/internal/schedule"
)

// Check validates the configuration. The error is nil or [Problems].
func (c Config) Check() error {
	if problems := c.check(&checks{}); len(problems) > 0 {
		return problems
	}
	return nil
}

func (c Config) check(p *checks) Problems {
	c.checkMember(p)
	c.checkAddresses(p)
	c.checkCluster(p)
	c.checkJoin(p)
	c.checkConnect(p)
	if !c.IsRemote() {
		c.checkSecurity(p)
		c.checkLogin(p)
		c.checkAudit(p)
	}
	c.checkWork(p)
	c.checkKubernetes(p)
	c.checkTelemetry(p)
	p.oneOf("compat", c.Compat, "", "none", "dkron")
	c.checkDkron(p)
	return p.problems
}

// keyBytes is the length of the secret from which keys are derived.
const keyBytes = 32

// Keys returns the 32-byte secrets in Encrypt. The first is the cluster's, and the others only open what they have sealed.
func (c Config) Keys() (keys [][]byte, _ error) {
	for text := range strings.FieldsFuncSeq(c.Encrypt, func(r rune) bool { return r == ',' || unicode.IsSpace(r) }) {
		key, err := parseKey(text)
		if err != nil {
			return nil, err
		}
		keys = append(keys, key)
	}
	if keys == nil && c.Encrypt != "" {
		return nil, errors.New("has no key: expected one printed by orrery keygen")
	}
	return keys, nil
}

// Key returns the first of [Config.Keys], or nil if there is none.
func (c Config) Key() ([]byte, error) {
	keys, err := c.Keys()
	if keys == nil {
		return nil, err
	}
	return keys[0], nil
}

// parseKey stretches the shorter keys that Dkron uses.
func parseKey(text string) ([]byte, error) {
	key, err := base64.StdEncoding.DecodeString(text)
	switch {
	case err != nil:
		return nil, fmt.Errorf("not base64: expected a key printed by orrery keygen")
	case len(key) != 16 && len(key) != 24 && len(key) != 32:
		return nil, fmt.Errorf("%d bytes: expected 16, 24 or 32, such as a key printed by orrery keygen", len(key))
	}
	if len(key) == keyBytes {
		return key, nil
	}
	return hkdf.Key(sha256.New, key, nil, "orrery encrypt", keyBytes)
}

// AdminTokenFile is the file in the data directory that has [Config.AdminToken].
const AdminTokenFile = "admin-token"

// AdminToken returns the token that the member accepts because it has none configured. It is "" if the member has some,
// or if its API is meant to be open.
func (c Config) AdminToken() string {
	key, _ := c.Key() // checkSecurity reports the error
	if key == nil || len(c.APITokens) > 0 || c.APITokenFile != "" || c.isOpen() {
		return ""
	}
	return auth.AdminToken(key)
}

// isOpen reports whether the API needs no token unless one is configured.
func (c Config) isOpen() bool { return c.Dev || c.Insecure || c.AllowAnonymous }

// Tokens returns the lines of the tokens that the member accepts: its [Config.AdminToken], or else the configured tokens
// and those in the token file, which it reads.
func (c Config) Tokens() ([]string, error) {
	if token := c.AdminToken(); token != "" {
		return []string{auth.TokenLine("admin", "admin", token)}, nil
	}
	tokens := slices.Clone(c.APITokens)
	if c.APITokenFile == "" {
		return tokens, nil
	}
	listed, err := readTokens(c.APITokenFile)
	switch {
	case err != nil:
		return nil, fmt.Errorf("cannot be read: %w", ExplainDenied(err))
	case len(listed) == 0:
		return nil, fmt.Errorf(
			"%s contains no token, which would open the API to everyone: expected lines printed by orrery token create",
			c.APITokenFile,
		)
	}
	return append(tokens, listed...), nil
}

// GossipPort is the default port of bind-addr.
const GossipPort = 8946

// Address expands a go-sockaddr template and adds the port if there is none. The host is empty, which means
// all interfaces, if none was given or the template matches none.
func Address(text string, port int) (string, error) {
	filled, err := template.Parse(text)
	if err != nil {
		return "", fmt.Errorf("%q: not a go-sockaddr template: %v", text, err)
	}
	filled = strings.TrimSpace(filled)
	if strings.ContainsAny(filled, " \t\n,") {
		return "", fmt.Errorf("%q: matches several addresses, %q: expected one", text, filled)
	}
	host, number, err := net.SplitHostPort(filled)
	if err != nil {
		if ip := net.ParseIP(strings.Trim(filled, "[]")); ip == nil && strings.Contains(filled, ":") {
			return "", fmt.Errorf("%q: expected host:port", text)
		}
		return net.JoinHostPort(strings.Trim(filled, "[]"), strconv.Itoa(port)), nil
	}
	if n, err := strconv.Atoi(number); err != nil || n < 0 || n > 65535 {
		return "", fmt.Errorf("%q: port %q: expected 0 to 65535", text, number)
	}
	return net.JoinHostPort(host, number), nil
}

// checks collects problems.
type checks struct {
	problems Problems
	partial  bool // some values could not be parsed
}

// add reports a value, or leaves it out if the key may contain a secret.
func (p *checks) add(key string, value any, format string, args ...any) {
	text := fmt.Sprint(value)
	if k, _ := lookup(key); k.secret {
		text = ""
	}
	p.problems = append(p.problems, Problem{Key: key, Value: text, Text: fmt.Sprintf(format, args...)})
}

// conflict reports a value that contradicts other keys, unless some could not be parsed.
func (p *checks) conflict(key string, value any, format string, args ...any) {
	if !p.partial {
		p.add(key, value, format, args...)
	}
}

// oneOf reports a value that is not in the list.
func (p *checks) oneOf(key, value string, allowed ...string) {
	if !slices.Contains(allowed, value) {
		p.add(key, strconv.Quote(value), "expected %s", check.OrList(allowed))
	}
}

func between[T cmp.Ordered](p *checks, key string, value, least, most T) {
	if value < least || value > most {
		p.add(key, value, "expected %v to %v", least, most)
	}
}

func atLeast[T cmp.Ordered](p *checks, key string, value, least T) {
	if value < least {
		p.add(key, value, "expected at least %v", least)
	}
}

func (c Config) checkMember(p *checks) {
	if err := check.MemberName(c.NodeName); c.NodeName != "" && err != nil {
		p.add("node-name", strconv.Quote(c.NodeName), "%v", err)
	}
	for _, name := range slices.Sorted(maps.Keys(c.Tags)) {
		if strings.ContainsAny(name, "= \t\n") {
			p.add("tags", strconv.Quote(name), "invalid tag name: must not contain whitespace or =")
		}
	}
	if c.DataDir == "" && !c.Dev {
		p.add("data-dir", "", "missing: expected a directory")
	}
}

func (c Config) checkAddresses(p *checks) {
	for _, a := range []struct{ key, text string }{
		{"bind-addr", c.BindAddr}, {"advertise-addr", c.AdvertiseAddr}, {"http-addr", c.HTTPAddr},
	} {
		if _, err := Address(a.text, 0); err != nil {
			p.add(a.key, "", "%v", err)
		}
	}
	between(p, "rpc-port", c.RPCPort, 1, 65535)
	between(p, "advertise-rpc-port", c.AdvertiseRPCPort, 0, 65535)
	p.oneOf("profile", c.Profile, "lan", "wan", "local")
}

// maxServers is far above any practical number of raft servers.
const maxServers = 99

func (c Config) checkCluster(p *checks) {
	between(p, "bootstrap-expect", c.BootstrapExpect, 0, maxServers)
	if c.BootstrapExpect > 0 && !c.Server {
		p.conflict("bootstrap-expect", c.BootstrapExpect, "only for servers: set `server: true`, or remove this key")
	}
	if c.Dev && c.BootstrapExpect != 1 {
		p.conflict("bootstrap-expect", c.BootstrapExpect, "with dev, the cluster has only one server: expected 1")
	}
	atLeast(p, "retry-max", c.RetryMax, 0)
	atLeast(p, "retry-interval", c.RetryInterval, time.Millisecond)
	between(p, "raft-multiplier", c.RaftMultiplier, 1, 10)
	atLeast(p, "serf-reconnect-timeout", c.SerfReconnectTimeout, time.Second)
}

// maxMetricsJobs limits the size of a scrape to about 100 MB.
const maxMetricsJobs = 100_000

func (c Config) checkSecurity(p *checks) {
	if _, err := c.Key(); err != nil {
		p.add("encrypt", "", "%v", err)
	}
	switch {
	case c.Encrypt != "" || c.Insecure:
	case !c.Dev:
		p.add("encrypt", "", "missing: without it, anyone who can reach this member's ports could run commands.\n"+
			"  Create a key with orrery keygen and give it to all members: as encrypt in the configuration,\n"+
			"  in the file named by encrypt-file or as ORRERY_ENCRYPT. To run without a key, set `insecure: true`; to try Orrery, use --dev")
	case len(c.Join)+len(c.RetryJoin) > 0:
		p.add("encrypt", "", "missing: with dev, each agent creates its own key, and so cannot join other members: "+
			"set encrypt to the cluster's key, or remove join and retry-join")
	}
	together(p, c, "tls-ca-file", "tls-cert-file", "tls-key-file")
	together(p, c, "tls-http-cert-file", "tls-http-key-file")
	c.checkTokens(p)
	atLeast(p, "http-max-body", c.HTTPMaxBody, 1<<10)
	atLeast(p, "http-rate", c.HTTPRate, 0)
	between(p, "metrics-jobs", c.MetricsJobs, 0, maxMetricsJobs)
}

// Proxies returns the networks in TrustedProxies. An address is a network of one.
func (c Config) Proxies() (networks []netip.Prefix, err error) {
	for _, text := range c.TrustedProxies {
		network, err := netip.ParsePrefix(text)
		if address, invalid := netip.ParseAddr(text); invalid == nil {
			network, err = address.Unmap().Prefix(address.Unmap().BitLen())
		}
		switch {
		case err != nil || network.Addr().Is4In6():
			return nil, fmt.Errorf("%q: expected an IP address, or a network such as 10.0.0.0/24", text)
		case network.Bits() == 0:
			return nil, fmt.Errorf("%q: trusting all addresses would let any client forge its address: "+
				"expected only the network of the proxies",
				text)
		}
		networks = append(networks, network.Masked())
	}
	return networks, nil
}

func (c Config) checkTokens(p *checks) {
	tokens, err := c.Tokens()
	if err != nil {
		p.add("api-token-file", "", "%v", err)
		return
	}
	for i, token := range tokens {
		if _, err := auth.ParseToken(token); err != nil && i < len(c.APITokens) {
			p.add("api-token", "", "%v", err)
		} else if err != nil {
			p.add("api-token-file", "", "%s: token %d: %v", c.APITokenFile, i-len(c.APITokens)+1, err)
		}
	}
	if c.Insecure && len(tokens) > 0 {
		p.conflict(
			"insecure",
			"",
			"API tokens do not protect the ports between members: set encrypt instead, or remove the tokens",
		)
	}
	if slices.Contains(c.CORSOrigins, "*") && len(tokens) == 0 {
		p.conflict(
			"cors-origin",
			"*",
			"without an API token, any web page could run commands: list the allowed origins or add an api-token",
		)
	}
	for _, host := range c.HTTPHosts {
		if err := auth.CheckHost(host); err != nil {
			p.add("http-hosts", "", "%v", err)
		}
	}
	if _, err := notify.ParseExceptions(c.ScopeNotifyAllow); err != nil {
		p.add("scope-notify-allow", "", "%v", err)
	}
	if _, err := c.Proxies(); err != nil {
		p.add("trusted-proxies", "", "%v", err)
	}
	if err := auth.CheckExposure(c.HTTPAddr, len(tokens), c.Insecure, c.AllowAnonymous); err != nil && c.Dev {
		p.conflict("http-addr", "", "%s", check.PartsOf(err).Complaint)
	}
}

// together reports a group of files of which only some are set.
func together(p *checks, c Config, keys ...string) {
	given := map[string]string{
		"tls-ca-file": c.TLSCAFile, "tls-cert-file": c.TLSCertFile, "tls-key-file": c.TLSKeyFile,
		"tls-http-cert-file": c.TLSHTTPCertFile, "tls-http-key-file": c.TLSHTTPKeyFile,
		"audit-cert-file": c.AuditCertFile, "audit-key-file": c.AuditKeyFile,
	}
	missing := slices.DeleteFunc(slices.Clone(keys), func(key string) bool { return given[key] != "" })
	if len(missing) > 0 && len(missing) < len(keys) {
		p.add(missing[0], "", "missing: expected all of %s, or none", strings.Join(keys, ", "))
	}
}

// maxResources keeps heartbeats small.
const maxResources = 64

// Amounts returns the parsed Resources.
func (c Config) Amounts() (map[string]int64, error) {
	if len(c.Resources) > maxResources {
		return nil, fmt.Errorf("%d entries: must be at most %d", len(c.Resources), maxResources)
	}
	amounts := map[string]int64{}
	for _, name := range slices.Sorted(maps.Keys(c.Resources)) {
		n, err := placement.ParseAmount(c.Resources[name])
		switch {
		case name == placement.ResourceSlots:
			return nil, fmt.Errorf("%s cannot be set here: use the separate key slots", name)
		case err != nil:
			return nil, fmt.Errorf("%s %w", name, err)
		case (placement.Resource{Name: name}).Validate() != nil &&
			name != placement.ResourceCPU && name != placement.ResourceMemory:
			return nil, fmt.Errorf("%q: expected a name of letters, digits, '_', '-' and '.'", name)
		}
		amounts[name] = n
	}
	return amounts, nil
}

func (c Config) checkWork(p *checks) {
	atLeast(p, "slots", c.Slots, 0)
	if _, err := c.Amounts(); err != nil {
		p.add("resources", "", "%v", err)
	}
	p.oneOf("stop", c.Stop, "leave", "wait", "end")
	atLeast(p, "stop-timeout", c.StopTimeout, 0)
	atLeast(p, "spool-max-bytes", c.SpoolMaxBytes, 1<<20)
	atLeast(p, "remote-output-per-day", c.RemoteOutputPerDay, 8<<20)
	atLeast(p, "spool-max-age", c.SpoolMaxAge, time.Minute)
	atLeast(p, "spool-send-every", c.SpoolSendEvery, time.Second)
	between(p, "spool-pack-every", c.SpoolPackEvery, 0, 10*time.Minute) // status reports a wait of 15 minutes
	if c.Recording != 0 {
		atLeast(p, "recording", c.Recording, 1<<20)
	}
	if c.Timezone != "" {
		if _, err := schedule.LoadZone(c.Timezone); err != nil {
			p.add("timezone", "", "%v", err)
		}
	}
	for _, name := range c.JobEnv {
		if !jobEnvPattern.MatchString(name) {
			p.add("job-env", name, "expected a variable name, such as AWS_REGION, or a prefix, such as AWS_*")
		}
	}
	for _, dir := range c.PluginDirs {
		if _, err := os.ReadDir(dir); err != nil {
			p.add("plugin-dir", dir, "cannot be read: %v: expected a directory", err)
		}
	}
	p.oneOf("log-level", c.LogLevel, "debug", "info", "warn", "error")
	p.oneOf("log-format", c.LogFormat, "text", "json")
	checkWebhook(p, "webhook", c.WebhookEndpoint, c.WebhookHeaders, c.WebhookPayload)
	checkWebhook(p, "pre-webhook", c.PreWebhookEndpoint, c.PreWebhookHeaders, c.PreWebhookPayload)
	c.checkNotifications(p)
}

// checkNotifications checks the settings for mail and other services.
func (c Config) checkNotifications(p *checks) {
	if !isURL(c.CronitorEndpoint) {
		p.add("cronitor-endpoint", "", "expected a URL that begins with http:// or https://")
		c.CronitorEndpoint = ""
	}
	if _, err := job.ParseNews(c.NotifyWhen); err != nil {
		p.add("notify-when", "", "%v", err)
	}
	if _, err := notify.ParseServices(c.services()); err != nil {
		p.add("notify", "", "%v", err)
	}
	between(p, "mail-port", c.MailPort, 0, 65535)
	if _, err := mail.ParseAddress(c.MailFrom); c.MailFrom != "" && err != nil {
		p.add("mail-from", strconv.Quote(c.MailFrom), "expected an email address, such as jobs@example.org")
	}
	if err := notify.CheckPayload(c.MailPayload); err != nil {
		p.add("mail-payload", "", "%v", err)
	}
	if !isURL(c.ExternalURL) {
		p.add("external-url", strconv.Quote(c.ExternalURL), "expected a URL that begins with http:// or https://")
	}
}

// isURL reports whether the text is empty or an HTTP URL.
func isURL(text string) bool {
	u, err := url.Parse(text)
	return text == "" || (err == nil && u.Host != "" && (u.Scheme == "http" || u.Scheme == "https"))
}

func (c Config) checkTelemetry(p *checks) {
	if c.StatsdAddr != "" {
		if err := telemetry.CheckStatsd(c.StatsdAddr, false); err != nil {
			p.add("statsd-addr", c.StatsdAddr, "%v", err)
		}
	}
	if c.DogStatsdAddr != "" {
		if err := telemetry.CheckStatsd(c.DogStatsdAddr, true); err != nil {
			p.add("dog-statsd-addr", c.DogStatsdAddr, "%v", err)
		}
	}
	for _, tag := range c.DogStatsdTags {
		if err := telemetry.CheckTag(tag); err != nil {
			p.add("dog-statsd-tags", "", "%v", err)
		}
	}
	if c.OTelEndpoint != "" {
		if _, err := telemetry.ParseEndpoint(c.OTelEndpoint); err != nil {
			p.add("otel-endpoint", "", "%v", err)
		}
	}
}

func checkWebhook(p *checks, prefix, endpoint string, headers []string, payload string) {
	if !isURL(endpoint) {
		// The value may contain a secret.
		p.add(prefix+"-endpoint", "", "expected a URL that begins with http:// or https://")
	} else if err := (job.Webhook{URL: endpoint}).Validate(""); endpoint != "" && err != nil {
		text := err.Error()
		if parts := check.PartsOf(err); parts.Field == ".url" && parts.Separator == ": " {
			text = parts.Complaint // the key names the field
		}
		p.add(prefix+"-endpoint", "", "%s", text)
	}
	if err := notify.CheckPayload(payload); err != nil {
		p.add(prefix+"-payload", "", "%v", err)
	}
	if _, err := notify.ParseHeaders(headers); err != nil {
		p.add(prefix+"-headers", "", "%v", err)
	}
}

// jobEnvPattern matches the values of job-env.
var jobEnvPattern = regexp.MustCompile(`^(?:[A-Za-z_]\w*)?\*?$`)
