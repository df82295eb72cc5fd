package config

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/proxy"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text"
)

// LinkProxy is [http.Transport.Proxy] for the links of a remote worker: connect-proxy, or else what the environment
// says. It reads the file with the password each time. Errors name the key, and never the password.
func (c Config) LinkProxy(r *http.Request) (*url.URL, error) {
	if c.ConnectProxy == "" {
		return http.ProxyFromEnvironment(r)
	}
	u, err := proxy.Parse(c.ConnectProxy)
	if err != nil {
		return nil, fmt.Errorf("connect-proxy: %w", err)
	}
	if c.ConnectProxyPasswordFile == "" {
		return u, nil
	}
	password, err := readPassword(c.ConnectProxyPasswordFile)
	if err != nil {
		return nil, fmt.Errorf("connect-proxy-password-file: %w", err)
	}
	u.User = url.UserPassword(u.User.Username(), password)
	return u, nil
}

// readPassword returns the only line of a file. Its spaces and quotes are part of the password.
func readPassword(path string) (string, error) {
	data, err := text.ReadFile(path, maxSecret)
	if err != nil {
		return "", fmt.Errorf("cannot be read: %w", ExplainDenied(err))
	}
	password := strings.Trim(string(data), "\r\n")
	if password == "" || strings.ContainsAny(password, "\r\n") {
		return "", fmt.Errorf("%s: expected one line, with only the password", path)
	}
	return password, nil
}

// hasPassword reports whether the address of a proxy contains a password, or is invalid and so may.
func hasPassword(address string) bool {
	u, err := proxy.Parse(address)
	if err != nil {
		return true
	}
	_, has := u.User.Password()
	return has
}

func (c Config) checkConnectProxy(p *checks) {
	via, err := proxy.Parse(c.ConnectProxy)
	if err != nil && c.ConnectProxy != "" {
		p.add("connect-proxy", "", "%v", err)
		return
	}
	if to, err := c.ConnectURL(); err == nil && via != nil && to.Scheme != "https" {
		p.conflict("connect-proxy", "", "plain HTTP would show the worker's key to the proxy: expected https in connect")
	}
	if c.ConnectProxyPasswordFile == "" {
		return
	}
	const key = "connect-proxy-password-file"
	switch _, err := readPassword(c.ConnectProxyPasswordFile); {
	case via == nil || via.User.Username() == "":
		p.conflict(key, "", "connect-proxy names no user for this password: expected connect-proxy: "+
			"http://USER@HOST:PORT")
	case hasPassword(c.ConnectProxy):
		p.conflict(key, "", "connect-proxy also has a password: expected only one of them")
	case err != nil:
		p.add(key, "", "%v", err)
	}
}
