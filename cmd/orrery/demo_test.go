//go:build unix

package main

import (
	"net"
	"strings"
	"testing"
)

func TestDemoTakesAnotherPortUnlessOneWasChosen(t *testing.T) {
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	var said strings.Builder
	cmd, port := demoCommand(), taken.Addr().(*net.TCPAddr).Port
	cmd.SetOut(&said)
	other, err := listenForDemo(cmd, port)
	if err != nil {
		t.Fatal(err)
	}
	defer other.Close()
	if !other.Addr().(*net.TCPAddr).IP.IsLoopback() || !strings.Contains(said.String(), "is in use") {
		t.Errorf("listens on %v, and says %q", other.Addr(), &said)
	}
	_, stderr, code := run(t, "", "demo", "--port", "70000")
	if code != exitUsage || !strings.Contains(stderr, "expected 0 to 65535") {
		t.Errorf("exit code %d: %s", code, stderr)
	}
}

func TestTheDemosCompanyIsValid(t *testing.T) {
	stdout, stderr, code := run(t, "", "job", "validate", "-f", "../internal/demo/company.yml")
	if code != exitOK || strings.Contains(stdout+stderr, "warning") {
		t.Errorf("exit code %d: %s%s", code, stdout, stderr)
	}
}
