package proxy

import (
	"flag"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"strings"
	"testing"

	_ "github.com/modelcontextprotocol/go-sdk/oauthex" // reads the variables before main

	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
)

func describe(u *url.URL) string {
	password, _ := u.User.Password()
	return strings.Join([]string{u.Scheme, u.User.Username(), password, u.Host}, "|")
}

func TestAddressesNeedNoEncoding(t *testing.T) {
	for address, want := range map[string]string{
		"proxy:3128":                       "http|||proxy:3128",
		" \"HTTP://proxy:3128/\"\r":        "http|||proxy:3128",
		"socks5://me@[::1]:1080":           "socks5|me||[::1]:1080",
		"http://me:pa#ss@proxy":            "http|me|pa#ss|proxy",
		"http://me:123#x@proxy":            "http|me|123#x|proxy",
		"me:a://b?c@proxy":                 "http|me|a://b?c|proxy",
		"http://me:100% sûr@proxy":         "http|me|100% sûr|proxy",
		"http://me:#%41@proxy":             "http|me|#%41|proxy",
		"http://me@corp:p@ss:+@proxy":      "http|me@corp|p@ss:+|proxy",
		`http://CORP\alice:pa%23ss@proxy`:  `http|CORP\alice|pa#ss|proxy`,
		`https://CORP%5Calice:%2541@proxy`: `https|CORP\alice|%41|proxy`,
	} {
		if u, err := Parse(address); err != nil || describe(u) != want {
			t.Errorf("%q: %v, %v, want %s", address, u, err, want)
		}
	}
}

func TestAnInvalidVariableIsReportedWithoutItsValue(t *testing.T) {
	for address, want := range map[string]string{
		"http://me:hunter2@":            "invalid address",
		"http://me:hunter2":             "invalid address",
		"proxy:3128:me:hunter2":         "invalid address",
		"http://me:hunter2@proxy:70000": "invalid port",
		"socks4://me:hunter2@proxy":     "unknown scheme",
		"http://wpad/hunter2.pac":       "text after the host",
	} {
		lines := Warnings(func(name string) string {
			return map[string]string{"https_proxy": address, "HTTP_PROXY": "me:#@proxy"}[name]
		})
		if len(lines) != 1 || !strings.HasPrefix(lines[0], "https_proxy: "+want) ||
			strings.Contains(lines[0], "hunter2") {
			t.Errorf("%q: %q, want one line with %q", address, lines, want)
		}
	}
}

func TestAllClientsUseTheVariableAndChildrenGetItUnchanged(t *testing.T) {
	const address = `http://CORP\alice:pa#ss@proxy:3128`
	if flag.Arg(0) != "child" {
		t.Setenv("HTTPS_PROXY", address)
		if out, err := exec.Command(os.Args[0], "-test.run", t.Name(), "child").CombinedOutput(); err != nil {
			t.Errorf("%v: %s", err, out)
		}
		return
	}
	u, err := http.ProxyFromEnvironment(&http.Request{URL: &url.URL{Scheme: "https", Host: "example.com"}})
	if u == nil || describe(u) != `http|CORP\alice|pa#ss|proxy:3128` {
		t.Errorf("the proxy is %v, %v", u, err)
	}
	if now := os.Getenv("HTTPS_PROXY"); now != address {
		t.Errorf("the variable has become %q", now)
	}
}
