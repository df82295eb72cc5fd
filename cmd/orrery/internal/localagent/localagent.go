package localagent

import (
	"crypto/x509"
	"encoding/pem"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"strings"

	"github.com/orrery-scheduler/orrery/cmd/internal/agent/config"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text"
)

// apiFile is the file in the data directory in which an agent stores the URL of its API. Clients cannot always derive
// the URL from the configuration file, because the agent's flags may override it.
const apiFile = "api"

// URLWriter returns the function with which an agent stores the URL of its API in the data directory dir, where [Find]
// reads it. A remote worker stores an empty URL. The result is nil if dir is empty.
func URLWriter(dir string) func(url string) {
	if dir == "" { // for example with --dev
		return nil
	}
	return func(url string) {
		// A failure is harmless: without the file, clients take the address from the configuration.
		_ = os.WriteFile(filepath.Join(dir, apiFile), []byte(url+"\n"), 0o644)
	}
}

// Find returns how to reach the agent on this machine: at the URL that the agent has stored, or else at the address in
// its configuration, with its admin token if the user may read that. A remote worker is reached through its [HealthSocket]. environ has the form of [os.Environ].
//
// Errors in the configuration are ignored, because the user often may not read parts of it, such as secrets.
func Find(environ []string) client.Config {
	cfg, _, _ := config.Load(config.Source{Environ: environ})
	found := client.Config{Address: "http://" + dialAddress(cfg.HTTPAddr)}
	if cfg.TLSHTTPCertFile != "" {
		found.Address = "https://" + dialAddress(cfg.HTTPAddr)
		found.ServerName = certificateName(cfg.TLSHTTPCertFile)
		if found.ServerName != "" {
			found.CAFile = cfg.TLSHTTPCertFile // pin the certificate, regardless of its issuer
		}
	}
	if _, err := os.Stat(cfg.DataDir); err != nil && !cfg.Dev { // the service of a package has its own user
		cfg.DataDir = config.SystemDataDir
	}
	token, _ := os.ReadFile(filepath.Join(cfg.DataDir, config.AdminTokenFile)) // only root and the agent's user can
	found.Token = strings.TrimSpace(string(token))
	noted, _ := os.ReadFile(filepath.Join(cfg.DataDir, apiFile))
	if cfg.IsRemote() || string(noted) == "\n" { // the agent is a remote worker, which has no API
		return client.Config{Address: "http://localhost", Socket: filepath.Join(cfg.DataDir, HealthSocket)}
	}
	if scheme, address, ok := strings.Cut(strings.TrimSpace(string(noted)), "://"); ok {
		found.Address = scheme + "://" + dialAddress(address)
	}
	return found
}

// dialAddress turns the address of a listener into one that this machine can dial: ":80" and "0.0.0.0:80" become
// "127.0.0.1:80". For an invalid address it returns the API's default.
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

// HealthSocket is the name of the Unix socket in the data directory on which a remote worker answers `orrery health`. A
// remote worker only dials out, so it has no API port to answer on.
const HealthSocket = "health.sock"
