//go:build !wasip1

package main

import (
	"cmp"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/agent/config"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text"
)

// connection has the flags that select an agent.
type connection struct {
	cfg    client.Config
	public bool // the endpoint needs neither a token nor a valid certificate

	exchanges bool // the command exchanges the ID token itself
	readOnly  bool // members limit the token to reading; older ones ignore that
}

// withClient adds the connection flags to cmd and makes it call run with a client.
func withClient(
	cmd *cobra.Command, run func(cmd *cobra.Command, c *client.Client, args []string) error,
) *cobra.Command {
	return new(connection).withClient(cmd, run)
}

func (t *connection) withClient(
	cmd *cobra.Command, run func(cmd *cobra.Command, c *client.Client, args []string) error,
) *cobra.Command {
	t.addFlags(cmd)
	t.cfg.Latest = true
	meant := cmd // a synonym runs it under another name
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		t.cfg.Notice = func(text string) { fmt.Fprintln(cmd.ErrOrStderr(), text) }
		scope, err := chosenScope(cmd)
		if err != nil {
			return err
		}
		c, err := t.dial()
		if err != nil {
			return withHint(err)
		}
		defer showClusterTimes(cmd, c)()
		warnOfUnknownScope(cmd, c, scope)
		c = c.Within(scope)
		err = run(cmd, c, args)
		return withHint(withNearName(cmd.Context(), meant, c, args, err))
	}
	return cmd
}

// withHint adds a suggested fix to a connection error.
func withHint(err error) error {
	switch {
	case errors.Is(err, client.ErrNoAgent):
		return fmt.Errorf("%w: start one, or set --addr", err)
	case errors.Is(err, client.ErrNoToken) && os.Getenv("CI") != "":
		return fmt.Errorf("%w: set ORRERY_ID_TOKEN for a pipeline that a scope lists, or ORRERY_TOKEN", err)
	case errors.Is(err, client.ErrNoToken):
		return fmt.Errorf("%w: run orrery login, or set ORRERY_TOKEN or --token", err)
	}
	return err
}

func (t *connection) addFlags(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringVar(&t.cfg.Address, "addr", "", "URL of an agent's API (default: ORRERY_ADDR, or the local agent)")
	f.StringVar(
		&t.cfg.Token,
		"token",
		"",
		"API token; prefer the variable, because other users can see flags (default: ORRERY_TOKEN)",
	)
	f.StringVar(&t.cfg.CAFile, "ca-file", "", "CA certificates to trust (default: ORRERY_CA_FILE, or the system's)")
	f.BoolVar(&t.cfg.SkipVerify, "insecure-skip-verify", false, "skip TLS verification (insecure)")
	f.DurationVar(&t.cfg.Patience, "patience", 10*time.Second, "how long to retry while the cluster is unavailable")
	f.BoolVar(&t.readOnly, "read-only", false, "set by orrery mcp")
	_ = f.MarkHidden("read-only")
}

// setDefaultPatience changes the default of --patience.
func (t *connection) setDefaultPatience(cmd *cobra.Command, patience time.Duration) {
	t.cfg.Patience = patience
	cmd.Flags().Lookup("patience").DefValue = patience.String()
}

// dialFlags returns a client for the connection flags of a command, and its --scope.
func dialFlags(cmd *cobra.Command) (*client.Client, error) {
	var t connection
	f := cmd.Flags()
	t.cfg.Address, _ = f.GetString("addr")
	t.cfg.Token, _ = f.GetString("token")
	t.cfg.CAFile, _ = f.GetString("ca-file")
	t.cfg.SkipVerify, _ = f.GetBool("insecure-skip-verify")
	c, err := t.dial()
	if err != nil {
		return nil, err
	}
	scope, _ := chosenScope(cmd)
	return c.Within(scope), nil
}

func (t *connection) dial() (*client.Client, error) {
	variable := func(name string) string { return text.Unquoted(os.Getenv(name)) }
	t.cfg.Address = cmp.Or(t.cfg.Address, variable("ORRERY_ADDR"))
	// text.Unquoted also removes the line end of a token file from Windows.
	t.cfg.Token = cmp.Or(text.Unquoted(t.cfg.Token), variable("ORRERY_TOKEN"))
	t.cfg.CAFile = cmp.Or(t.cfg.CAFile, variable("ORRERY_CA_FILE"))
	if t.cfg.Address == "" {
		local := localAgent(os.Environ())
		t.cfg.Address = local.Address
		t.cfg.Socket = local.Socket
		if t.public { // an expired certificate does not make the agent unhealthy
			t.cfg.SkipVerify = true
			t.cfg.Token = ""
		} else if t.cfg.CAFile == "" {
			t.cfg.CAFile = local.CAFile
			t.cfg.ServerName = local.ServerName
		}
	}
	if t.cfg.Token == "" && !t.public && !t.exchanges {
		var err error
		t.cfg.IDTokens, err = idTokens(t.cfg.Address)
		if err != nil {
			return nil, err
		} else if t.cfg.IDTokens == nil {
			t.cfg.Token = savedToken(t.cfg.Address)
		}
	}
	t.cfg.Header = http.Header{"User-Agent": {"orrery/" + release()}}
	if t.readOnly { // orrery mcp runs many commands in one process, so they must not leave connections open
		t.cfg.Header.Set("X-Orrery-Read-Only", "true")
		t.cfg.Header.Set("Connection", "close")
	}
	return client.New(t.cfg)
}

// apiFile is the file in the data directory where an agent stores the URL of its API. The URL may
// come from flags, which only the agent knows.
const apiFile = "api"

// apiFileWriter returns a function that stores the URL, or nil without a data directory.
func apiFileWriter(dir string) func(url string) {
	if dir == "" { // for example with --dev
		return nil
	}
	return func(url string) {
		// Without the file, clients use the configuration.
		_ = os.WriteFile(filepath.Join(dir, apiFile), []byte(url+"\n"), 0o644)
	}
}

// packagedDataDir is the data directory that the service of the packages sets, outside the configuration file.
const packagedDataDir = "/var/lib/orrery"

// localAgent returns the client configuration for the agent on this machine, from the URL that the agent stored and
// from its configuration. Unreadable parts of that configuration, such as secrets, are not needed.
func localAgent(environ []string) client.Config {
	cfg, _, _ := config.Load(config.Source{Environ: environ})
	found := client.Config{Address: "http://" + dialAddress(cfg.HTTPAddr)}
	if cfg.TLSHTTPCertFile != "" {
		found.Address = "https://" + dialAddress(cfg.HTTPAddr)
		found.ServerName = certificateName(cfg.TLSHTTPCertFile)
		if found.ServerName != "" {
			found.CAFile = cfg.TLSHTTPCertFile // pin the certificate, regardless of its issuer
		}
	}
	noted, _ := os.ReadFile(filepath.Join(cfg.DataDir, apiFile))
	if cfg.IsRemote() || string(noted) == "\n" { // it has no URL
		if _, err := os.Stat(cfg.DataDir); err != nil && !filepath.IsAbs(cfg.DataDir) {
			cfg.DataDir = packagedDataDir
		}
		return client.Config{Address: "http://localhost", Socket: filepath.Join(cfg.DataDir, healthSocket)}
	}
	if scheme, address, ok := strings.Cut(strings.TrimSpace(string(noted)), "://"); ok {
		found.Address = scheme + "://" + dialAddress(address)
	}
	return found
}

// dialAddress returns the address at which this machine can reach a listener.
func dialAddress(address string) string {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return "127.0.0.1:8080"
	}
	if ip, _ := netip.ParseAddr(host); host == "" || ip.IsUnspecified() {
		host = "127.0.0.1"
	}
	return net.JoinHostPort(host, port)
}

// certificateName returns a host name for which a certificate is valid, or "".
func certificateName(path string) string {
	data, err := text.ReadPEM(path)
	if err != nil {
		return ""
	}
	block, _ := pem.Decode(data)
	if block == nil {
		return ""
	}
	cert, err := x509.ParseCertificate(block.Bytes)
	switch {
	case err != nil:
		return ""
	case len(cert.DNSNames) > 0:
		return strings.Replace(cert.DNSNames[0], "*", "orrery", 1)
	case len(cert.IPAddresses) > 0:
		return cert.IPAddresses[0].String()
	}
	return ""
}
