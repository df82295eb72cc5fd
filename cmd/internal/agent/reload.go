package agent

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/agent/config"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor"
)

// setting applies changes of some keys to a running agent. Files that they name are read again
// each time.
type setting struct {
	keys []string

	// prepare validates next without changing anything: apply does that, and cannot fail.
	prepare func(next config.Config) (apply func(), err error)
}

var telemetryKeys = []string{"statsd-addr", "dog-statsd-addr", "dog-statsd-tags", "otel-endpoint"}

var hookKeys = []string{
	"webhook-endpoint", "webhook-payload", "webhook-headers", "webhook-only-on-failure",
	"pre-webhook-endpoint", "pre-webhook-payload", "pre-webhook-headers",
	"notify", "notify-when", "scope-notify-allow", "cronitor-endpoint", "external-url", "cluster-name",
	"mail-host", "mail-port", "mail-username", "mail-password", "mail-from", "mail-payload", "mail-subject-prefix",
	"mail-require-tls", "mail-only-on-failure", "mail-incidents",
}

// settings lists all keys that can change at run time, each once.
func (m *clusterMember) settings() []setting {
	return []setting{
		{[]string{"log-level"}, m.prepareLevel},
		{hookKeys, m.prepareHooks},
		{telemetryKeys, m.prepareTelemetry},
		{[]string{"tags"}, m.prepareTags},
		{[]string{"tls-ca-file", "tls-cert-file", "tls-key-file"}, m.prepareTrust},
		{[]string{"tls-http-cert-file", "tls-http-key-file"}, m.prepareCertificate},
		{[]string{"plugin-dir"}, m.preparePlugins},
		{[]string{"http-hosts"}, m.prepareHosts},
		{[]string{"trusted-proxies"}, m.prepareProxies},
		{[]string{"oidc-client-secret"}, m.prepareLogin},
		{[]string{"ui"}, m.prepareUI},
		{[]string{"api-token", "api-token-file"}, m.prepareTokens},
	}
}

// settings lists those of the keys that a remote worker uses.
func (m *remoteWorker) settings() []setting {
	return []setting{
		{[]string{"log-level"}, m.prepareLevel},
		{telemetryKeys, m.prepareTelemetry},
		{[]string{"tags"}, m.prepareTags},
		{[]string{"plugin-dir"}, m.preparePlugins},
	}
}

// checkConfig uses the address on which the API actually listens.
func (m *clusterMember) checkConfig(next config.Config) error {
	next.HTTPAddr = m.web.listener.Addr().String()
	return next.Check()
}

func (m *remoteWorker) checkConfig(next config.Config) error { return next.Check() }

func (m *clusterMember) afterReload() {
	wake(m.leaderChanged) // a server also reports its settings to the cluster
	m.warnExpiring()
}

func (m *remoteWorker) afterReload() { m.links.CheckNow() }

// reload applies the changes that are possible at run time, and names those that need a
// restart. If the resulting configuration has any error, nothing changes.
func (m *member) reload(cfg config.Config) {
	old := *m.current.Load()
	applied, needRestart := config.Changes(old, cfg)
	next := config.InForce(old, cfg)
	if err := config.ExplainDenied(m.applyConfig(next)); err != nil {
		m.log.Error("configuration not reloaded: nothing has changed", "error", err, "need_restart", needRestart)
		m.opts.reloaded(nil, needRestart, err)
		return
	}
	m.current.Store(&next)
	now := hashFiles(next)
	for _, key := range now.changed(m.hashes) {
		if !slices.Contains(applied, key) {
			applied = append(applied, key)
		}
	}
	m.hashes = now
	m.log.Info("configuration reloaded", "changed", applied, "need_restart", needRestart)
	m.kind.afterReload()
	m.opts.reloaded(applied, needRestart, nil)
}

func (o *Options) reloaded(changed, needRestart []string, err error) {
	if o.Reloaded != nil {
		o.Reloaded(changed, needRestart, err)
	}
}

// applyConfig applies a configuration, or returns an error without changing anything.
func (m *member) applyConfig(next config.Config) error {
	if err := m.kind.checkConfig(next); err != nil {
		return fmt.Errorf("without the changes that need a restart: %w", err)
	}
	var all []func()
	var errs []error
	for _, s := range m.kind.settings() {
		apply, err := s.prepare(next)
		all, errs = append(all, apply), append(errs, err)
	}
	if err := errors.Join(errs...); err != nil {
		return err
	}
	for _, apply := range all {
		apply()
	}
	return nil
}

func (m *member) prepareLevel(next config.Config) (func(), error) {
	var level slog.Level
	err := level.UnmarshalText([]byte(next.LogLevel))
	return func() {
		if m.opts.Level != nil {
			m.opts.Level.Set(level)
		}
	}, err
}

func (m *clusterMember) prepareHooks(next config.Config) (func(), error) {
	hooks, err := next.Hooks()
	return func() {
		if m.notifier != nil {
			m.notifier.Reload(hooks)
		}
	}, err
}

func (m *member) prepareTelemetry(next config.Config) (func(), error) {
	return func() { m.telemetry.Configure(telemetryOf(next)) }, nil
}

func (m *member) prepareTags(next config.Config) (func(), error) {
	tags := next.MemberTags()
	return func() { m.peers.SetTags(tags) }, m.peers.CheckTags(tags)
}

// prepareTrust makes members reconnect if this one's certificates have changed. Otherwise a
// certificate that others reject would only be noticed when a connection breaks, perhaps at
// night.
func (m *clusterMember) prepareTrust(next config.Config) (func(), error) {
	to, err := m.trustOf(next)
	return func() {
		if m.trust.Replace(to) {
			m.transport.CloseConns()
		}
	}, err
}

func (m *clusterMember) prepareCertificate(next config.Config) (func(), error) {
	cert, err := certificateOf(next)
	return func() { m.web.cert.Store(cert) }, err
}

func (m *clusterMember) prepareHosts(next config.Config) (func(), error) {
	return func() { m.api.Auth.SetHosts(hostsOf(next)) }, nil
}

func (m *clusterMember) prepareProxies(next config.Config) (func(), error) {
	proxies, err := next.Proxies()
	return func() { m.api.Auth.SetTrustedProxies(proxies) }, err
}

func (m *clusterMember) prepareUI(next config.Config) (func(), error) {
	return func() { m.api.SetPages(next.UI) }, nil
}

// prepareTokens refuses to remove the last token, even on loopback: a proxy may expose the API
// because it was protected.
func (m *clusterMember) prepareTokens(next config.Config) (func(), error) {
	tokens, err := tokensOf(next)
	if err == nil && len(tokens) == 0 && m.web.tokens > 0 && !next.AllowAnonymous {
		err = fmt.Errorf("api-token: without a token, anyone who reaches %s could run commands: expected one, or a restart of the agent if that is intended", m.apiAddress())
	}
	return func() {
		m.web.tokens = len(tokens)
		m.api.Auth.SetTokens(tokens)
		if err := m.saveAdminToken(next); err != nil {
			m.log.Warn("the command line of this machine will not find the right token", "error", err)
		}
	}, err
}

// pluginFolders returns the directories with this member's plugins: those in the configuration, and
// the program's.
func (m *member) pluginFolders(c config.Config) (folders []string) {
	if m.opts.Simulation != nil {
		return nil
	}
	add := func(folder string) {
		if folder, err := filepath.Abs(folder); err == nil { // a supervisor may have another working directory
			folders = append(folders, folder)
		}
	}
	for _, folder := range c.PluginDirs {
		add(folder)
	}
	if program, err := os.Executable(); err == nil {
		add(filepath.Dir(program))
	}
	return folders
}

// preparePlugins finds added and removed plugins, even if the directories are the same, and informs
// the leader. Running attempts keep their program.
func (m *member) preparePlugins(next config.Config) (func(), error) {
	o := m.executorOptions(m.cfg)
	o.Plugins = m.pluginFolders(next)
	offers := executor.Kinds(o)
	return func() {
		m.executor.SetPlugins(o.Plugins)
		if slices.Equal(offers, m.executors) {
			return
		}
		m.log.Info("the executors of this member have changed", "now", offers, "before", m.executors)
		m.executors = offers
		m.peers.SetExecutors(offers)
		m.host.Post(actors.ExecutorName, actors.Offer{Executors: offers})
	}, m.peers.CheckExecutors(offers)
}

// fileHashes are the checksums of the files that a reload reads again, by the key that names them.
// Most tokens and certificates are replaced in place, which changes no key.
type fileHashes map[string][sha256.Size]byte

func hashFiles(c config.Config) fileHashes {
	all := fileHashes{}
	for key, path := range map[string]string{
		"tls-ca-file":        c.TLSCAFile,
		"tls-cert-file":      c.TLSCertFile,
		"tls-key-file":       c.TLSKeyFile,
		"tls-http-cert-file": c.TLSHTTPCertFile,
		"tls-http-key-file":  c.TLSHTTPKeyFile,
		"api-token-file":     c.APITokenFile,
	} {
		if data, err := os.ReadFile(path); err == nil { // errors are reported when the file is used
			all[key] = sha256.Sum256(data)
		}
	}
	return all
}

// changed returns the keys whose files have changed, sorted.
func (c fileHashes) changed(was fileHashes) (keys []string) {
	for _, key := range slices.Sorted(maps.Keys(c)) {
		if c[key] != was[key] {
			keys = append(keys, key)
		}
	}
	return keys
}
