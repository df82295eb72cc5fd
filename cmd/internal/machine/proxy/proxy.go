// Package proxy reads the addresses of forward proxies as people write them: with a user such as CORP\alice, or a
// password with # in it. Package net/http ignores such an address, or dials a part of it.
//
// Importing it makes [http.ProxyFromEnvironment] read its variables like [Parse]. That reaches every client in the
// process, also those inside of libraries. Child processes get the variables as the user wrote them.
//
// Its errors repeat nothing of an address, in which a password may be anywhere.
package proxy

import (
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/proxy/early"
)

// schemes are those that package net/http supports.
var schemes = []string{"http", "https", "socks5", "socks5h"}

// Parse reads [SCHEME://][USER[:PASSWORD]@]HOST[:PORT]. The default scheme is http. A user or password that is valid in
// a URL is percent-decoded, and any other is taken literally.
func Parse(address string) (*url.URL, error) {
	u, err := url.Parse(early.Escape(address))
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

func init() {
	_, _ = http.ProxyFromEnvironment(&http.Request{URL: &url.URL{}}) // reads the variables while they are encoded
	early.Restore()
}

// Warnings returns a line for each variable that [Parse] refuses. That is no error: the program may need no proxy.
func Warnings(getenv func(name string) string) (lines []string) {
	for _, name := range early.Variables {
		value := getenv(name)
		if _, err := Parse(value); err != nil && early.Escape(value) != "" {
			lines = append(lines, fmt.Sprintf("%s: %v; requests may fail, or bypass the proxy", name, err))
		}
	}
	return lines
}
