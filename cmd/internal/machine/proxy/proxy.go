// Package proxy reads the addresses of forward proxies as people write them: with a user such as CORP\alice, or a
// password with # in it. Package net/http ignores such an address, or dials a part of it.
//
// Its errors repeat nothing of an address, in which a password may be anywhere.
package proxy

import (
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text"
)

// schemes are those that package net/http supports.
var schemes = []string{"http", "https", "socks5", "socks5h"}

// Parse reads [SCHEME://][USER[:PASSWORD]@]HOST[:PORT]. The default scheme is http. A user or password that is valid in
// a URL is percent-decoded, and any other is taken literally.
func Parse(address string) (*url.URL, error) {
	u, err := url.Parse(escape(address))
	if err != nil || u.Hostname() == "" {
		return nil, errors.New("invalid address: expected http://HOST:PORT or http://USER:PASSWORD@HOST:PORT")
	}
	switch port, err := strconv.ParseUint(u.Port(), 10, 16); {
	case !slices.Contains(schemes, u.Scheme):
		return nil, fmt.Errorf("unknown scheme: expected one of %s", strings.Join(schemes, ", "))
	case u.Port() != "" && (err != nil || port == 0):
		return nil, errors.New("invalid port: expected 1 to 65535")
	case strings.Trim(u.Path, "/") != "" || u.RawQuery != "" || u.Fragment != "":
		return nil, errors.New("text after the host and port: expected the proxy's own address, not that of a PAC file")
	}
	return u, nil
}

var schemePrefix = regexp.MustCompile(`^[a-zA-Z][a-zA-Z0-9]*://`)

// escape returns an address with a scheme, and with its user and password percent-encoded.
func escape(address string) string {
	address = text.Unquoted(address)
	if !schemePrefix.MatchString(address) {
		address = "http://" + address
	}
	scheme, rest, _ := strings.Cut(address, "://")
	at := strings.LastIndex(rest, "@")
	if at < 0 {
		return address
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

// variables are those that name a proxy for package net/http.
var variables = []string{"HTTPS_PROXY", "https_proxy", "HTTP_PROXY", "http_proxy"}

// UseEnvironment makes [http.ProxyFromEnvironment] read its variables like [Parse]. That reaches every client in the
// process, also those inside of libraries. Call it first in main: that function reads the environment only once.
// The variables keep their values, so child processes get what the user wrote.
func UseEnvironment() {
	for _, name := range variables {
		if value := os.Getenv(name); text.Unquoted(value) != "" {
			os.Setenv(name, escape(value))
			defer os.Setenv(name, value)
		}
	}
	_, _ = http.ProxyFromEnvironment(&http.Request{URL: &url.URL{}}) // only to have them read
}

// Warnings returns a line for each variable that [Parse] refuses. That is no error: the program may need no proxy.
func Warnings(getenv func(name string) string) (lines []string) {
	for _, name := range variables {
		value := getenv(name)
		if _, err := Parse(value); err != nil && text.Unquoted(value) != "" {
			lines = append(lines, fmt.Sprintf("%s: %v; requests may fail, or bypass the proxy", name, err))
		}
	}
	return lines
}
