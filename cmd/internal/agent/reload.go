package agent

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/config"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor"
)

// setting applies changes of some keys to a running agent. Files that they name are read again
// each time.
type setting struct {
	keys []string

	// ready prepares next without changing anything: apply does that, and cannot fail.
	ready func(m *member, next config.Config) (apply func(), err error)
}

// settings lists all keys that can change at run time, each once, in the order to apply them.
var settings = []setting{
	{[]string{"log-level"}, (*member).readyLevel},
	{[]string{
		"webhook-endpoint", "webhook-payload", "webhook-headers", "webhook-only-on-failure",
		"pre-webhook-endpoint", "pre-webhook-payload", "pre-webhook-headers",
		"notify", "notify-when", "cronitor-endpoint", "external-url", "cluster-name",
		"mail-host", "mail-port", "mail-username", "mail-password", "mail-from", "mail-payload", "mail-subject-prefix", "mail-require-tls", "mail-only-on-failure",
	}, (*member).readyHooks},
	{[]string{"statsd-addr", "dog-statsd-addr", "dog-statsd-tags", "otel-endpoint"}, (*member).readyTelemetry},
	{[]string{"tags"}, (*member).readyTags},
	{[]string{"tls-ca-file", "tls-cert-file", "tls-key-file"}, (*member).readyTrust},
	{[]string{"tls-http-cert-file", "tls-http-key-file"}, (*member).readyCertificate},
	{[]string{"plugin-dir"}, (*member).readyPlugins},
	{[]string{"http-hosts"}, (*member).readyHosts},
	{[]string{"ui"}, (*member).readyPages},
	{[]string{"api-token", "api-token-file"}, (*member).readyTokens},
}

// reload applies the changes that are possible at run time, and names those that need a
// restart. If the resulting configuration has any error, nothing changes.
func (m *member) reload(cfg config.Config) {
	is := *m.inForce.Load()
	applied, needRestart := config.Changes(is, cfg)
	next := config.InForce(is, cfg)
	if err := config.ExplainDenied(m.renew(next)); err != nil {
		m.log.Error("configuration not reloaded: nothing has changed", "error", err, "need_restart", needRestart)
		m.opts.reloaded(nil, needRestart, err)
		return
	}
	m.inForce.Store(&next)
	now := contentsOf(next)
	for _, key := range now.changed(m.contents) {
		if !slices.Contains(applied, key) {
			applied = append(applied, key)
		}
	}
	m.contents = now
	wake(m.led) // the leader also configures the cluster
	m.log.Info("configuration and the files it names reloaded", "changed", applied, "need_restart", needRestart)
	m.warnOfCertificates()
	m.opts.reloaded(applied, needRestart, nil)
}

func (o *Options) reloaded(changed, needRestart []string, err error) {
	if o.Reloaded != nil {
		o.Reloaded(changed, needRestart, err)
	}
}

// renew applies a configuration, or returns an error without changing anything.
func (m *member) renew(next config.Config) error {
	judged := next
	judged.HTTPAddr = m.web.listener.Addr().String()
	if err := judged.Check(); err != nil {
		return fmt.Errorf("without the changes that need a restart: %w", err)
	}
	var all []func()
	var errs []error
	for _, s := range settings {
		apply, err := s.ready(m, next)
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

func (m *member) readyLevel(next config.Config) (func(), error) {
	var level slog.Level
	err := level.UnmarshalText([]byte(next.LogLevel))
	return func() {
		if m.opts.Level != nil {
			m.opts.Level.Set(level)
		}
	}, err
}

func (m *member) readyHooks(next config.Config) (func(), error) {
	hooks, err := next.Hooks()
	return func() {
		if m.notifier != nil {
			m.notifier.Reload(hooks)
		}
	}, err
}

func (m *member) readyTelemetry(next config.Config) (func(), error) {
	return func() { m.telemetry.Become(telemetryOf(next)) }, nil
}

func (m *member) readyTags(next config.Config) (func(), error) {
	return func() { m.gossip.SetTags(next.Tags) }, m.gossip.CheckTags(next.Tags)
}

// readyTrust makes members reconnect if this one's certificates have changed. Otherwise a
// certificate that others reject would only be noticed when a connection breaks, perhaps at
// night.
func (m *member) readyTrust(next config.Config) (func(), error) {
	to, err := m.trustOf(next)
	return func() {
		if m.trust.Replace(to) {
			m.transport.CloseConns()
		}
	}, err
}

func (m *member) readyCertificate(next config.Config) (func(), error) {
	cert, err := certificateOf(next)
	return func() { m.web.cert.Store(cert) }, err
}

func (m *member) readyHosts(next config.Config) (func(), error) {
	return func() { m.api.SetHosts(hostsOf(next)) }, nil
}

func (m *member) readyPages(next config.Config) (func(), error) {
	return func() { m.api.SetPages(next.UI) }, nil
}

// readyTokens refuses to remove the last token, even on loopback: a proxy may expose the API
// because it was protected.
func (m *member) readyTokens(next config.Config) (func(), error) {
	tokens, err := tokensOf(next)
	if err == nil && len(tokens) == 0 && m.web.tokens > 0 && !next.AllowAnonymous {
		err = fmt.Errorf("api-token: without a token, anyone who reaches %s could run commands: expected one, or a restart of the agent if that is intended", m.apiAddress())
	}
	return func() {
		m.web.tokens = len(tokens)
		m.api.SetTokens(tokens)
	}, err
}

// pluginFolders returns the folders with this member's plugins: those in the configuration, and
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

// readyPlugins looks for added and removed plugins, even if the folders are the same, and
// informs the leader at once. Running attempts keep their program.
func (m *member) readyPlugins(next config.Config) (func(), error) {
	o := m.executorOptions(m.cfg)
	o.Plugins = m.pluginFolders(next)
	offers := executor.Kinds(o)
	return func() {
		m.executor.SetPlugins(o.Plugins)
		if slices.Equal(offers, m.offers) {
			return
		}
		m.log.Info("the executors of this member have changed", "now", offers, "before", m.offers)
		m.offers = offers
		m.gossip.SetExecutors(offers)
		m.host.Post(actors.ExecutorName, actors.Offer{Executors: offers})
	}, m.gossip.CheckExecutors(offers)
}
