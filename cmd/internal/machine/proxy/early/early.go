// Package early percent-encodes the proxy variables before package net/http reads them. That reads them only once, and
// the MCP library makes it do so before main.
//
// Go initializes the packages whose imports are ready in the order of their paths. So this one precedes net/http, as
// long as it imports only what net/http does.
package early

import (
	"net/url"
	"os"
	"strings"
)

// Variables are those that name a proxy for package net/http.
var Variables = []string{"HTTPS_PROXY", "https_proxy", "HTTP_PROXY", "http_proxy"}

// written has the variables as the process got them.
var written = map[string]string{}

func init() {
	for _, name := range Variables {
		if value := os.Getenv(name); value != "" {
			written[name] = value
			os.Setenv(name, Escape(value))
		}
	}
}

// Restore gives the variables their values back.
func Restore() {
	for name, value := range written {
		os.Setenv(name, value)
	}
}

// Escape returns an address with a scheme, and with its user and password percent-encoded. A blank one becomes "".
func Escape(address string) string {
	address = strings.Trim(strings.TrimSpace(address), `"'`)
	if address == "" {
		return ""
	}
	scheme, rest, found := strings.Cut(address, "://")
	if !found || strings.Contains(scheme, ":") { // that is in the password
		scheme, rest = "http", address
	}
	at := strings.LastIndex(rest, "@")
	if at < 0 {
		return scheme + "://" + rest
	}
	name, password, hasPassword := strings.Cut(rest[:at], ":")
	user := url.User(decode(name))
	if hasPassword {
		user = url.UserPassword(decode(name), decode(password))
	}
	return scheme + "://" + user.String() + rest[at:]
}

// decode returns what a user or password stands for.
func decode(part string) string {
	u, err := url.Parse("http://:" + part + "@host")
	if err != nil || strings.ContainsAny(part, "/?#") {
		return part
	}
	decoded, _ := u.User.Password()
	return decoded
}
