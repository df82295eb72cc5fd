package kube

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"
)

// execOf returns a user whose plugin is the file login beside the kubeconfig.
func execOf(keys string) string {
	return "exec: {apiVersion: client.authentication.k8s.io/v1, command: ./login, " + keys + "}"
}

func TestAPluginRunsOnlyWhenCredentialsAreNeeded(t *testing.T) {
	s := serve(t, identify)
	s.write("login", `#!/bin/sh
cd "$(dirname "$0")"; echo "$1 $A $KUBERNETES_EXEC_INFO" >> starts; cat answer`)
	c := s.connect(trusting, execOf("args: [one], env: [{name: A, value: two}], provideClusterInfo: true"))
	now := time.Date(2020, 1, 1, 0, 0, 0, 0, time.UTC)
	c.identity.(*plugin).now = func() time.Time { return now }

	s.write("answer", `{"status": {"token": "a", "expirationTimestamp": "2020-01-01T01:00:00Z"}}`)
	var callers sync.WaitGroup
	for range 10 {
		callers.Go(func() { wantAnswer(t, c, "Bearer a") })
	}
	callers.Wait()
	s.write("answer", `{"status": {"token": "revoked"}}`)
	now = now.Add(59 * time.Minute)
	wantAnswer(t, c, "Bearer a")
	now = now.Add(55 * time.Second)
	wantError(t, c.Call(t.Context(), Request{}, nil), "renew it")

	s.write("answer", "hunter2")
	now = now.Add(pluginPause)
	for range 2 {
		wantError(t, c.Call(t.Context(), Request{}, nil), "login printed no credentials")
	}
	pair := clientPEM(t, "bob")
	s.write("answer", fmt.Sprintf(`{"status": {"clientCertificateData": %q, "clientKeyData": %[1]q}}`, pair))
	for range 2 {
		now = now.Add(time.Hour)
		wantAnswer(t, c, "bob")
	}

	start := fmt.Sprintf(`one two {"apiVersion":"client.authentication.k8s.io/v1","kind":"ExecCredential",`+
		`"spec":{"cluster":{"server":%q,"certificate-authority-data":%q},"interactive":false}}`+"\n",
		s.URL, encode(s.authority()))
	if got, _ := os.ReadFile(filepath.Join(s.folder, "starts")); string(got) != strings.Repeat(start, 4) {
		t.Errorf("got the starts\n%swant four of\n%s", got, start)
	}
}

func TestAMissingPluginShowsItsHint(t *testing.T) {
	t.Setenv("PATH", t.TempDir())
	user := strings.Replace(execOf(`installHint: "get\nit"`), "./", "", 1)
	err := serve(t, identify).connect(trusting, user).Call(t.Context(), Request{}, nil)
	wantError(t, err, "credential plugin login cannot start: executable file not found in $PATH: get it")
}
