package login

import (
	"errors"
	"net/netip"
	"net/url"
	"slices"
	"strings"
)

// google is the issuer of all Google accounts, private ones included.
const google = "https://accounts.google.com"

const authentik = "authentik"

// openToAll are the hosts of other providers at which anyone can get an account. Unlike Google they are accepted
// without a domain, as in earlier releases, but with a [Provider.Warning].
var openToAll = []string{
	"gitlab.com", "codeberg.org", "gitea.com", "huggingface.co", "orcid.org",
	"slack.com", "login.salesforce.com", "appleid.apple.com",
}

// anyTenant are the tenants of Entra ID that stand for everybody's accounts. The last is that of private accounts.
var anyTenant = []string{"common", "organizations", "consumers", "9188040d-6c67-4c5b-b112-36a304b66dad"}

func isEntra(issuer *url.URL) bool {
	return strings.HasPrefix(issuer.Hostname(), "login.microsoftonline.") || issuer.Hostname() == "sts.windows.net"
}

// CheckIssuer checks the URL of a provider, without connecting. It rejects those at which anyone in the world has an
// account, unless the domain restricts them.
func CheckIssuer(issuer, domain string) error {
	u, err := url.Parse(issuer)
	if err != nil || u.Hostname() == "" || u.User != nil || u.RawQuery != "" ||
		u.Fragment != "" || (u.Scheme != "https" && u.Scheme != "http") {
		return errors.New("expected a URL such as https://login.example.com/realms/staff")
	}
	ip, _ := netip.ParseAddr(u.Hostname())
	tenant, _, _ := strings.Cut(strings.ToLower(strings.TrimPrefix(u.Path, "/")), "/")
	switch {
	case u.Scheme == "http" && !ip.IsLoopback() && u.Hostname() != "localhost":
		return errors.New("anyone on the network could forge logins: expected https://")
	case strings.Contains(u.Path, "/.well-known/"):
		return errors.New("expected the URL without /.well-known/openid-configuration")
	case isEntra(u) && slices.Contains(anyTenant, tenant):
		return errors.New(
			"anyone with a Microsoft account could log in: expected https://login.microsoftonline.com/TENANT-ID/v2.0",
		)
	case issuer == google && domain == "":
		return errors.New("anyone with a Google account could log in: set oidc-domain")
	}
	return nil
}

// Warning says how strangers could get a role through this provider, or returns "".
func (p *Provider) Warning() string {
	u, err := url.Parse(p.cfg.Issuer)
	if err != nil || p.cfg.Domain != "" || !slices.Contains(openToAll, strings.ToLower(u.Hostname())) {
		return ""
	}
	return "anyone can get an account at " + u.Hostname() +
		`, and with it the roles of "*" and of any group whose name is still free there: set oidc-domain`
}

// Name returns what people call the provider: its brand if the issuer shows it, else its host.
func (p *Provider) Name() string {
	u, err := url.Parse(p.cfg.Issuer)
	switch {
	case err != nil:
		return p.cfg.Issuer
	case p.cfg.Issuer == google:
		return "Google"
	case isEntra(u):
		return "Microsoft"
	case strings.HasSuffix(u.Hostname(), ".okta.com"):
		return "Okta"
	case strings.Contains(u.Path, "/realms/"):
		return "Keycloak"
	case strings.Contains(u.Path, "/application/o/"):
		return authentik
	}
	return u.Hostname()
}
