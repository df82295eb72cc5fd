package option

import (
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/internal/check"
)

// maxURLBytes is the longest request line that common servers accept.
const maxURLBytes = 8 << 10

// IsHTTPURL reports whether an address has the scheme http or https and a host, or begins with a secret.
// It may contain references and other template actions, but only secrets in its host.
func IsHTTPURL(address string) bool {
	text, isSecret := PlainURL(address)
	u, err := url.Parse(text)
	return err == nil && (isSecret || u.Scheme == "http" || u.Scheme == "https") && u.Hostname() != ""
}

// secretAction matches a secret in an address, whatever else the template does with it.
var secretAction = regexp.MustCompile(`\{\{-?\s*\(?secret "([^"]*)".*?\}\}`)

// PlainURL returns an address without executing its template: secrets are replaced by their
// names. If it begins with a secret, isSecret is true and the result is secret://NAME.
func PlainURL(address string) (text string, isSecret bool) {
	text = strings.TrimSpace(address)
	if secretWhole.MatchString(text) {
		return text, true
	}
	if at := secretAction.FindStringSubmatchIndex(text); at != nil && at[0] == 0 {
		return "secret://" + text[at[2]:at[3]], true
	}
	text = secretAction.ReplaceAllString(text, "$1")
	return templateAction.ReplaceAllString(text, "{}"), false // which is not valid in a host
}

// A KindURL is one address, with the scheme http or https unless the option has Schemes. A
// KindServers is a list of addresses, each with one of the Schemes or none: host, or
// host:port.

func (o *Option) checkURL(text string) error {
	if o.Schemes != nil {
		return o.checkAddress(text)
	}
	if text != "" && (len(text) > maxURLBytes || !IsHTTPURL(text)) {
		return check.Invalidf("expected an http:// or https:// URL with a host")
	}
	return nil
}

func (o *Option) parseServers(text string) (all []string, err error) {
	for address := range strings.SplitSeq(text, ",") {
		if address = strings.TrimSpace(address); address == "" {
			continue
		}
		if err := o.checkAddress(address); err != nil {
			return nil, err
		}
		all = append(all, address)
	}
	if all == nil {
		return nil, o.noAddress("")
	}
	return all, nil
}

func (o *Option) checkAddress(text string) error {
	scheme, _, hasScheme := strings.Cut(text, "://")
	if !hasScheme {
		text = "host://" + text
	}
	u, err := url.Parse(text)
	switch {
	case hasScheme && !slices.Contains(o.Schemes, strings.ToLower(scheme)), !hasScheme && o.Kind == KindURL:
		return o.noAddress("")
	case err != nil && strings.Contains(text, "@"):
		return o.noAddress("; in a user or password, write %40 for @, %2F for / and so on")
	case err != nil || u.Hostname() == "" || strings.ContainsAny(text, " \t\r\n"):
		return o.noAddress("")
	case !hasScheme && u.User != nil:
		return o.noAddress("; an address with a user needs the scheme")
	}
	return nil
}

// noAddress returns the error for an invalid address. It omits the address, which may contain a
// password.
func (o *Option) noAddress(hint string) error {
	example := "host:port"
	if len(o.Schemes) > 0 {
		example = o.Schemes[0] + "://host:port"
	}
	if len(o.Schemes) > 1 {
		hint = " or " + strings.Join(o.Schemes[1:], ":// or ") + "://…" + hint
	}
	return check.Invalidf("expected %s%s", example, hint)
}
