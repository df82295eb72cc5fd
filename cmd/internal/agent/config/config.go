// Package config reads the configuration of an agent from flags, the environment and a file into a
// validated [Config].
package config

import (
	"errors"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/notify"
	"github.com/orrery-scheduler/orrery/internal/job"
)

// Config is the configuration of an agent. The tags contain the names of the keys in the file and of the
// flags; environment variables are in upper case with the prefix ORRERY_ and underscores. [Load] creates a
// Config and [Config.Check] validates it.
type Config struct {
	Dev    bool `koanf:"dev"`    // a single throwaway server on loopback
	Server bool `koanf:"server"` // vote, store the state and be able to lead

	NodeName   string            `koanf:"node-name"`  // "": the name stored in the data directory, else the host name
	Datacenter string            `koanf:"datacenter"` // value of the tag dc
	Region     string            `koanf:"region"`     // value of the tag region
	DataDir    string            `koanf:"data-dir"`   // "" with dev: a temporary directory
	Tags       map[string]string `koanf:"tags"`       // also `tag`, a list of key=value

	BindAddr         string `koanf:"bind-addr"` // address for gossip; a go-sockaddr template, default port 8946
	AdvertiseAddr    string `koanf:"advertise-addr"`
	RPCPort          int    `koanf:"rpc-port"`
	AdvertiseRPCPort int    `koanf:"advertise-rpc-port"` // 0: rpc-port
	HTTPAddr         string `koanf:"http-addr"`
	Profile          string `koanf:"profile"` // timing of gossip: lan, wan or local

	// Number of servers to wait for before the first election; 0: join a cluster.
	BootstrapExpect int `koanf:"bootstrap-expect"`

	Join                 []string      `koanf:"join"` // tried once; if all fail, the member starts alone
	RetryJoin            []string      `koanf:"retry-join"`
	RetryMax             int           `koanf:"retry-max"` // 0: unlimited
	RetryInterval        time.Duration `koanf:"retry-interval"`
	RaftMultiplier       int           `koanf:"raft-multiplier"` // multiplier for raft's timeouts, 1 to 10
	SerfReconnectTimeout time.Duration `koanf:"serf-reconnect-timeout"`

	Connect          string `koanf:"connect"`       // see ConnectURL; "": the agent is not a remote worker
	ConnectToken     string `koanf:"connect-token"` // see WorkerToken
	ConnectTokenFile string `koanf:"connect-token-file"`
	ConnectCAFile    string `koanf:"connect-ca-file"`   // "": the system's authorities
	ConnectBandwidth int64  `koanf:"connect-bandwidth"` // bytes a second; 0: no limit
	ConnectEphemeral bool   `koanf:"connect-ephemeral"` // give up the key when the agent stops

	ConnectProxy             string `koanf:"connect-proxy"` // see LinkProxy
	ConnectProxyPasswordFile string `koanf:"connect-proxy-password-file"`

	// base64 of 16, 24 or 32 bytes: the shared secret for gossip and member certificates.
	Encrypt string `koanf:"encrypt"`

	EncryptFile    string `koanf:"encrypt-file"`    // file that Encrypt was read from; "": none
	Insecure       bool   `koanf:"insecure"`        // deliberately run without a secret and without tokens
	AllowAnonymous bool   `koanf:"allow-anonymous"` // serve the API without tokens beyond loopback

	// For traffic between members, instead of certificates derived from encrypt.
	TLSCAFile string `koanf:"tls-ca-file"`

	TLSCertFile     string `koanf:"tls-cert-file"`
	TLSKeyFile      string `koanf:"tls-key-file"`
	TLSHTTPCertFile string `koanf:"tls-http-cert-file"` // for the API
	TLSHTTPKeyFile  string `koanf:"tls-http-key-file"`

	APITokens    []string `koanf:"api-token"`      // "name:role:sha256hex"
	APITokenFile string   `koanf:"api-token-file"` // the same format, one per line
	HTTPHosts    []string `koanf:"http-hosts"`     // host names of the API, in addition to those of members
	CORSOrigins  []string `koanf:"cors-origin"`    // none: no CORS headers
	HTTPMaxBody  int      `koanf:"http-max-body"`  // maximum length of a request body in bytes
	HTTPRate     int      `koanf:"http-rate"`      // maximum requests per second from one client; 0: unlimited

	TrustedProxies []string `koanf:"trusted-proxies"` // see Proxies

	OIDCIssuer       string        `koanf:"oidc-issuer"` // "": nobody logs in at a provider; see Login
	OIDCClientID     string        `koanf:"oidc-client-id"`
	OIDCClientSecret string        `koanf:"oidc-client-secret"`
	OIDCGroups       string        `koanf:"oidc-groups"` // name of a claim
	OIDCScopes       []string      `koanf:"oidc-scopes"`
	OIDCAudiences    []string      `koanf:"oidc-trusted-audiences"`
	OIDCDomain       string        `koanf:"oidc-domain"`
	OIDCCAFile       string        `koanf:"oidc-ca-file"`
	LoginLasts       time.Duration `koanf:"login-lasts"`
	ProxyIdentity    string        `koanf:"proxy-identity"` // headers or id-token; "": headers, with a warning

	AuditTo       string `koanf:"audit-to"` // a syslog receiver; "": none
	AuditCAFile   string `koanf:"audit-ca-file"`
	AuditCertFile string `koanf:"audit-cert-file"`
	AuditKeyFile  string `koanf:"audit-key-file"`

	EnablePrometheus bool `koanf:"enable-prometheus"` // serve /metrics
	MetricsAnonymous bool `koanf:"metrics-anonymous"` // /metrics without a token
	MetricsJobs      int  `koanf:"metrics-jobs"`      // maximum number of jobs with their own metrics; 0: none

	Slots        int               `koanf:"slots"`     // concurrent attempts; 0: four per core
	Resources    map[string]string `koanf:"resources"` // see Amounts
	DisableShell bool              `koanf:"disable-shell"`
	DisableSu    bool              `koanf:"disable-su"`
	Docker       string            `koanf:"docker"` // socket of Docker or Podman; "": no containers

	KubernetesNamespace string `koanf:"kubernetes-namespace"` // "": no pods
	Kubeconfig          string `koanf:"kubeconfig"`           // an absolute path; "": the pod's service account

	// Default user or user:group of jobs, then those that jobs may choose, comma-separated; "": the agent's.
	RunAs string `koanf:"run-as"`

	JobEnv     []string `koanf:"job-env"`    // variables of the agent that jobs inherit; NAME* matches a prefix
	PluginDirs []string `koanf:"plugin-dir"` // in addition to plugins/ next to the configuration file

	// What happens to running attempts on a graceful stop: leave, wait or end.
	Stop string `koanf:"stop"`

	StopTimeout    time.Duration `koanf:"stop-timeout"`
	SpoolMaxBytes  int64         `koanf:"spool-max-bytes"`
	SpoolMaxAge    time.Duration `koanf:"spool-max-age"`
	SpoolSendEvery time.Duration `koanf:"spool-send-every"`
	SpoolPackEvery time.Duration `koanf:"spool-pack-every"`
	Recording      int64         `koanf:"recording"` // bytes; 0: nothing is recorded

	RemoteOutputPerDay int64 `koanf:"remote-output-per-day"` // bytes, for each remote worker

	// Default zone of the cluster, set by the leader; "" does not change it.
	Timezone string `koanf:"timezone"`

	DkronPlacement bool   `koanf:"dkron-placement"` // run jobs without tags on every member
	Compat         string `koanf:"compat"`          // default for jobs; "" keeps the cluster's value

	LogLevel  string `koanf:"log-level"`
	LogFormat string `koanf:"log-format"` // text or json
	UI        bool   `koanf:"ui"`

	WebhookEndpoint    string   `koanf:"webhook-endpoint"`
	WebhookPayload     string   `koanf:"webhook-payload"`
	WebhookHeaders     []string `koanf:"webhook-headers"`
	WebhookOnlyFailure bool     `koanf:"webhook-only-on-failure"`
	PreWebhookEndpoint string   `koanf:"pre-webhook-endpoint"`
	PreWebhookPayload  string   `koanf:"pre-webhook-payload"`
	PreWebhookHeaders  []string `koanf:"pre-webhook-headers"`

	Notify            []string `koanf:"notify"` // "NAME URL" or "NAME URL KEY"
	NotifyWhen        []string `koanf:"notify-when"`
	ScopeNotifyAllow  []string `koanf:"scope-notify-allow"`
	CronitorEndpoint  string   `koanf:"cronitor-endpoint"` // URL that includes the key
	MailHost          string   `koanf:"mail-host"`         // "": no mail
	MailPort          int      `koanf:"mail-port"`
	MailUsername      string   `koanf:"mail-username"`
	MailPassword      string   `koanf:"mail-password"`
	MailFrom          string   `koanf:"mail-from"`
	MailPayload       string   `koanf:"mail-payload"`
	MailSubjectPrefix string   `koanf:"mail-subject-prefix"`
	MailOnlyFailure   bool     `koanf:"mail-only-on-failure"`
	MailIncidents     bool     `koanf:"mail-incidents"`
	MailRequireTLS    bool     `koanf:"mail-require-tls"`
	ExternalURL       string   `koanf:"external-url"` // public URL of the API, for links
	ClusterName       string   `koanf:"cluster-name"` // in alerts; "": the cluster's id

	StatsdAddr    string   `koanf:"statsd-addr"`
	DogStatsdAddr string   `koanf:"dog-statsd-addr"`
	DogStatsdTags []string `koanf:"dog-statsd-tags"`
	OTelEndpoint  string   `koanf:"otel-endpoint"`
}

// Reloadable returns the keys that can be changed without a restart, in the order of the documentation.
func Reloadable() (names []string) {
	for _, k := range keys {
		if k.reloadable {
			names = append(names, k.name)
		}
	}
	return names
}

// Changes compares two configurations and returns the changed keys that a running agent can apply and those
// that need a restart. Files named by a key must be read again even if the key is unchanged.
func Changes(old, new Config) (applied, needRestart []string) {
	before, after := reflect.ValueOf(old), reflect.ValueOf(new)
	for i := range before.NumField() {
		if reflect.DeepEqual(before.Field(i).Interface(), after.Field(i).Interface()) {
			continue
		}
		name := before.Type().Field(i).Tag.Get("koanf")
		if k, _ := lookup(name); k.applies(before.Field(i), after.Field(i)) {
			applied = append(applied, name)
		} else {
			needRestart = append(needRestart, name)
		}
	}
	return applied, needRestart
}

// InForce returns the configuration of a running agent after a reload: the new values of keys that can
// change without a restart, and the old values of all others.
func InForce(old, new Config) Config {
	current, wanted := reflect.ValueOf(&old).Elem(), reflect.ValueOf(new)
	for i := range current.NumField() {
		if k, _ := lookup(current.Type().Field(i).Tag.Get("koanf")); k.applies(current.Field(i), wanted.Field(i)) {
			current.Field(i).Set(wanted.Field(i))
		}
	}
	return old
}

// applies reports whether a running agent can apply the new value. TLS cannot be turned on or off.
func (k key) applies(old, new reflect.Value) bool {
	return k.reloadable && (!strings.HasPrefix(k.name, "tls-") || old.IsZero() == new.IsZero())
}

// Hooks returns the configured receivers of notifications for all jobs.
func (c Config) Hooks() (notify.Hooks, error) {
	before, errBefore := notify.ParseHeaders(c.PreWebhookHeaders)
	after, errAfter := notify.ParseHeaders(c.WebhookHeaders)
	services, errServices := notify.ParseServices(c.services())
	when, errWhen := job.ParseNews(c.NotifyWhen)
	exceptions, errExceptions := notify.ParseExceptions(c.ScopeNotifyAllow)
	return notify.Hooks{
		Before:      job.Webhook{URL: c.PreWebhookEndpoint, Headers: before, Payload: c.PreWebhookPayload},
		After:       job.Webhook{URL: c.WebhookEndpoint, Headers: after, Payload: c.WebhookPayload},
		OnlyFailure: c.WebhookOnlyFailure,
		Mail: notify.Mail{
			Host:          c.MailHost,
			Port:          c.MailPort,
			Username:      c.MailUsername,
			Password:      c.MailPassword,
			From:          c.MailFrom,
			Payload:       c.MailPayload,
			SubjectPrefix: c.MailSubjectPrefix,
			OnlyFailure:   c.MailOnlyFailure,
			Incidents:     c.MailIncidents,
			RequireTLS:    c.MailRequireTLS,
		},
		Services: services,
		When:     when,
		Cluster:  c.ClusterName,
		Link:     c.ExternalURL,

		ScopesMayReach: exceptions,
	}, errors.Join(errBefore, errAfter, errServices, errWhen, errExceptions)
}

// services returns the lines of notify and one for cronitor-endpoint.
func (c Config) services() []string {
	if c.CronitorEndpoint == "" {
		return c.Notify
	}
	return append(slices.Clone(c.Notify), "cronitor "+c.CronitorEndpoint)
}
