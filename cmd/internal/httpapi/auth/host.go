package auth

import (
	"fmt"
	"net"
	"net/netip"
	"regexp"
	"strings"

	"github.com/orrery-scheduler/orrery/internal/check"
)

var hostPattern = regexp.MustCompile(`^(\*\.)?[A-Za-z0-9_-]+(\.[A-Za-z0-9_-]+)*\.?$`)

// CheckHost checks that host is a host name without a port, or "*." and a domain for all names within it.
func CheckHost(host string) error {
	if hostPattern.MatchString(host) {
		return nil
	}
	return fmt.Errorf("%q: expected a host name without a port, such as orrery.example.com, or *.example.com", host)
}

// CheckExposure rejects an address that is reachable from other machines if the API requires no token, since anyone
// could then run commands.
func CheckExposure(addr string, tokens int, insecure, allowAnonymous bool) error {
	if IsLoopback(addr) || tokens > 0 || insecure || allowAnonymous {
		return nil
	}
	return check.Valuef("http-addr", "%q: without an API token, anyone who can reach this address could run commands: "+
		"add an api-token (see orrery token create), listen on loopback, such as 127.0.0.1:8080, or set allow-anonymous: true", addr)
}

// IsLoopback reports whether an address, "host:port" or a host, is only reachable from this machine.
func IsLoopback(addr string) bool {
	host := HostOf(addr)
	ip, err := netip.ParseAddr(host)
	return host == "localhost" || (err == nil && ip.Unmap().IsLoopback())
}

// HostOf returns an address without its port, if it has one.
func HostOf(address string) string {
	if host, _, err := net.SplitHostPort(address); err == nil {
		return host
	}
	return strings.Trim(address, "[]")
}
