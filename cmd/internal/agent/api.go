package agent

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/agent/config"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/task"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi/auth"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi/login"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/rehearse/worker"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/status"
)

// apiServer serves the API to clients.
type apiServer struct {
	listener net.Listener
	server   *http.Server
	cert     atomic.Pointer[tls.Certificate] // nil: no TLS
	tokens   int                             // number of known tokens; 0: none is required
}

func (m *clusterMember) openAPI(ctx context.Context) error { return m.serveAPI(ctx, backend{m}, nil) }

// serveAPI opens the API for b. out is the reason why the member is outside its cluster, or nil if it is not.
func (m *clusterMember) serveAPI(ctx context.Context, b httpapi.Backend, out error) error {
	tokens, err := tokensOf(m.cfg)
	if err != nil {
		return err
	}
	if err := m.saveAdminToken(m.cfg); err != nil {
		return err
	}
	m.api = httpapi.New(b, m.apiOptions(tokens, out))
	setProvider, err := m.prepareLogin(m.cfg)
	if err != nil {
		return err
	}
	setProvider()
	m.web = &apiServer{server: httpapi.Server(m.api), tokens: len(tokens)}
	// Mostly failed TLS handshakes.
	m.web.server.ErrorLog = slog.NewLogLogger(m.logger("api").Handler(), slog.LevelDebug)
	cert, err := certificateOf(m.cfg)
	if err != nil {
		return err
	}
	m.web.cert.Store(cert)
	m.web.listener, err = m.opts.Network.Listen(ctx, m.cfg.HTTPAddr)
	if err != nil {
		return fmt.Errorf("http-addr: %w", err)
	}
	m.onClose(m.web.close)
	// The actual address counts, whatever the configuration says.
	if err := auth.CheckExposure(
		m.web.listener.Addr().String(), len(tokens), m.cfg.Insecure, m.cfg.AllowAnonymous,
	); err != nil {
		return err
	}
	if cert != nil {
		m.web.listener = listenTLS(m.web.listener, &tls.Config{
			MinVersion:     tls.VersionTLS12,
			NextProtos:     []string{"h2", "http/1.1"},
			GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return m.web.cert.Load(), nil },
		})
	}
	return nil
}

func (m *clusterMember) apiOptions(tokens []auth.Token, out error) httpapi.Options {
	var metrics http.Handler
	if m.cfg.EnablePrometheus {
		metrics = m.observer.Metrics.Handler()
	}
	proxies, _ := m.cfg.Proxies() // checked with the configuration
	return httpapi.Options{
		OpenArchive:    m.openArchive,
		NoCluster:      out,
		Network:        m.opts.Network,
		TrustedProxies: proxies,
		Withheld:       task.Withheld(os.Environ(), m.cfg.JobEnv),
		Tokens:         tokens,
		Scoped:         m.file.get().Scoped,
		Hosts:          hostsOf(m.cfg),
		CORSOrigins:    m.cfg.CORSOrigins,
		Vouching: httpapi.Vouching{
			Identity: m.cfg.ProxyIdentity,
			Claims:   login.Config{GroupsClaim: m.cfg.OIDCGroups, Domain: m.cfg.OIDCDomain},
		},
		MaxBody:        int64(m.cfg.HTTPMaxBody),
		Rate:           m.cfg.HTTPRate,
		Pages:          m.cfg.UI,
		Manual:         m.opts.Manual,
		Metrics:        metrics,
		OpenMetrics:    m.cfg.MetricsAnonymous,
		Log:            m.withAudit(m.logger("api")),
		Vault:          m.vault,
		Key:            m.key,
		Rehearse:       worker.Run,
		TestRun:        m.testRun,
		Alerts:         m.alerts(),
		Notifier:       m.notifier,
		Links:          http.HandlerFunc(m.serveLink),
		ArchivedOutput: m.outputs.reader,
	}
}

// alerts returns what sends this member's alerts, or nil unless it is a server.
func (m *clusterMember) alerts() status.Alerts {
	if m.notifier == nil {
		return nil
	}
	return m.notifier
}

func tokensOf(c config.Config) ([]auth.Token, error) {
	lines, err := c.Tokens()
	if err != nil {
		return nil, fmt.Errorf("api-token-file: %w", err)
	}
	tokens := make([]auth.Token, len(lines))
	for i, line := range lines {
		tokens[i], err = auth.ParseToken(line)
		if err != nil {
			return nil, err
		}
	}
	return tokens, auth.CheckTokens(tokens)
}

// saveAdminToken leaves the admin token of a configuration where the command line of this machine finds it, or removes the
// file. It writes nothing if the file is right, so that a member with a full disk still starts.
func (m *clusterMember) saveAdminToken(c config.Config) error {
	path, token := filepath.Join(m.cfg.DataDir, config.AdminTokenFile), c.AdminToken()
	saved, err := os.ReadFile(path)
	switch {
	case token == "" && err == nil:
		return os.Remove(path)
	case token == "", string(saved) == token+"\n":
		return nil
	}
	if err := replaceFile(path, []byte(token+"\n")); err != nil {
		return fmt.Errorf("write the admin token: %w", err)
	}
	m.log.Info("no api-token is configured, so the API takes the admin token in this file", "file", path)
	return nil
}

// hostsOf returns the host names that the operator uses for members.
func hostsOf(c config.Config) []string {
	hosts := slices.Clone(c.HTTPHosts)
	if external, err := url.Parse(c.ExternalURL); err == nil && external.Host != "" {
		hosts = append(hosts, external.Hostname())
	}
	for _, address := range slices.Concat([]string{c.HTTPAddr, c.AdvertiseAddr}, c.Join, c.RetryJoin) {
		if host := hostOf(address); auth.CheckHost(host) == nil {
			hosts = append(hosts, host)
		}
	}
	return hosts
}

// certificateOf returns the API's certificate, or nil without TLS.
func certificateOf(c config.Config) (*tls.Certificate, error) {
	if c.TLSHTTPCertFile == "" {
		return nil, nil
	}
	cert, err := text.ReadKeyPair(c.TLSHTTPCertFile, c.TLSHTTPKeyFile)
	if err != nil {
		return nil, fmt.Errorf("tls-http-cert-file, tls-http-key-file: %w", err)
	}
	return &cert, nil
}

func (w *apiServer) start(failed func(error)) {
	go func() {
		if err := w.server.Serve(w.listener); !errors.Is(err, http.ErrServerClosed) {
			failed(fmt.Errorf("serve the API: %w", err))
		}
	}()
}

// close lets requests finish briefly; streams would never end.
func (w *apiServer) close() error {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	if err := w.server.Shutdown(ctx); err != nil {
		_ = w.server.Close()
	}
	_ = w.listener.Close() // Shutdown only closes it if Serve was called
	return nil
}

func (m *clusterMember) apiAddress() string {
	scheme := "http://"
	if m.web.cert.Load() != nil {
		scheme = "https://"
	}
	return scheme + m.web.listener.Addr().String()
}

// exposureWarning describes how commands can be run without a secret or a token, or returns "".
func (m *clusterMember) exposureWarning() string {
	api := m.apiAddress()
	switch {
	case m.cfg.Insecure:
		return fmt.Sprintf(
			"anyone who reaches %s, or the gossip and RPC ports, may run commands on all members: insecure is set",
			api,
		)
	case m.web.tokens > 0 || m.file.get().Scoped:
		return ""
	case auth.IsLoopback(m.web.listener.Addr().String()):
		return fmt.Sprintf("every user of this machine may run commands on all members: %s requires no token", api)
	}
	return fmt.Sprintf("anyone who reaches %s may run commands on all members: allow-anonymous is set", api)
}
