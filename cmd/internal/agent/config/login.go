package config

import (
	"crypto/tls"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi/auth"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi/login"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/syslog"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text"
)

// maxLogin limits login-lasts. A person who leaves the company keeps their roles for that long.
const maxLogin = 30 * 24 * time.Hour

// Login describes the identity provider, if OIDCIssuer is set. It reads OIDCCAFile.
func (c Config) Login() (login.Config, error) {
	roots, err := text.ReadRoots(c.OIDCCAFile)
	return login.Config{
		Issuer:       c.OIDCIssuer,
		ClientID:     c.OIDCClientID,
		ClientSecret: c.OIDCClientSecret,
		GroupsClaim:  c.OIDCGroups,
		Domain:       c.OIDCDomain,
		Audiences:    c.OIDCAudiences,
		Callback:     strings.TrimRight(c.ExternalURL, "/") + "/v1/callback",
		Roots:        roots,
		Scopes:       strings.Fields(strings.Join(c.OIDCScopes, " ")),
	}, err
}

func (c Config) checkLogin(p *checks) {
	between(p, "login-lasts", c.LoginLasts, time.Minute, maxLogin)
	if c.ProxyIdentity != "" {
		p.oneOf("proxy-identity", c.ProxyIdentity, "id-token", "headers")
	}
	if domain := c.OIDCDomain; domain != "" && (auth.CheckHost(domain) != nil || domain[0] == '*') {
		p.add("oidc-domain", strconv.Quote(domain), "expected one domain, such as example.com")
	}
	if c.OIDCIssuer == "" {
		if c.OIDCClientID+c.OIDCClientSecret+c.OIDCCAFile != "" ||
			len(c.OIDCScopes)+len(c.OIDCAudiences) > 0 ||
			(c.OIDCDomain != "" && c.ProxyIdentity != "id-token") {
			p.conflict(
				"oidc-issuer", "", "missing: the other oidc- keys have no effect without the URL of the provider",
			)
		}
		return
	}
	if err := login.CheckIssuer(c.OIDCIssuer, c.OIDCDomain); err != nil {
		p.add("oidc-issuer", strconv.Quote(c.OIDCIssuer), "%v", err)
	}
	if c.OIDCClientID == "" {
		p.add("oidc-client-id", "", "missing: expected the id of the application that is registered at the provider")
	}
	for _, scope := range c.OIDCScopes {
		if strings.ContainsFunc(scope, func(r rune) bool { return r < ' ' || r > '~' || r == '"' || r == '\\' }) {
			// RFC 6749, 3.3.
			p.add("oidc-scopes", strconv.Quote(scope), "expected names of scopes, such as [profile, email]")
		}
	}
	for _, audience := range c.OIDCAudiences {
		if audience == "" || audience == "*" {
			p.add(
				"oidc-trusted-audiences",
				strconv.Quote(audience),
				"expected each audience exactly as it appears in the ID token; "+
					"the error of a refused login lists the audiences",
			)
		}
	}
	if _, err := c.Login(); err != nil {
		p.add("oidc-ca-file", "", "%v", ExplainDenied(err))
	}
	if c.ExternalURL == "" {
		p.add(
			"external-url",
			"",
			"missing: the identity provider redirects browsers to this URL after a login: "+
				"expected a URL such as https://orrery.example.com",
		)
	}
	if !c.UI {
		p.conflict(
			"ui", false, "people log in through the web interface: enable it, or remove oidc-issuer from this member",
		)
	}
	if len(c.APITokens) == 0 && c.APITokenFile == "" && c.AdminToken() == "" {
		p.conflict("api-token", "", "missing: with oidc-issuer, you need an admin token to give people their first "+
			"roles, and to access the cluster while the identity provider is down: see orrery token create")
	}
}

// AuditTLS returns the TLS configuration for AuditTo. It reads the files each time.
func (c Config) AuditTLS() (config *tls.Config, err error) {
	config = new(tls.Config)
	config.RootCAs, err = text.ReadRoots(c.AuditCAFile)
	if err != nil {
		return nil, fmt.Errorf("audit-ca-file: %w", err)
	}
	if c.AuditCertFile != "" && c.AuditKeyFile != "" {
		pair, err := text.ReadKeyPair(c.AuditCertFile, c.AuditKeyFile)
		if err != nil {
			return nil, fmt.Errorf("audit-cert-file, audit-key-file: %w", err)
		}
		config.Certificates = []tls.Certificate{pair}
	}
	return config, nil
}

func (c Config) checkAudit(p *checks) {
	together(p, c, "audit-cert-file", "audit-key-file")
	if _, err := syslog.ParseAddress(c.AuditTo); c.AuditTo != "" && err != nil {
		p.add("audit-to", strconv.Quote(c.AuditTo), "%v", err)
	} else if c.AuditCAFile+c.AuditCertFile != "" && !strings.HasPrefix(c.AuditTo, "tls://") {
		p.conflict(
			"audit-to",
			strconv.Quote(c.AuditTo),
			"audit-ca-file and audit-cert-file have no effect: expected tls://host:port",
		)
	} else if _, err := c.AuditTLS(); err != nil {
		p.add("audit-to", "", "%v", ExplainDenied(err))
	}
}
