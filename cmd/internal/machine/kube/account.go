package kube

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text"
)

// accountFolder is where the kubelet mounts a pod's service account.
const accountFolder = "/var/run/secrets/kubernetes.io/serviceaccount"

// connectAccount returns a client for the service account in a folder. It uses no proxy: HTTPS_PROXY in a pod is meant
// for what is outside of the cluster.
func connectAccount(folder string) (*Client, error) {
	host := os.Getenv("KUBERNETES_SERVICE_HOST")
	if host == "" {
		return nil, errors.New("this member does not run in a pod (KUBERNETES_SERVICE_HOST is not set): " +
			"set kubeconfig to the path of a kubeconfig file")
	}
	account := stored{tokenFile: filepath.Join(folder, "token")}
	_, err := account.read()
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, fmt.Errorf("no service account token is mounted at %s: "+
			"set automountServiceAccountToken: true in this member's pod", account.tokenFile)
	case errors.Is(err, fs.ErrPermission):
		return nil, fmt.Errorf("%w: set securityContext.fsGroup in this member's pod", err)
	case err != nil:
		return nil, err
	}
	roots, err := text.ReadRoots(filepath.Join(folder, "ca.crt"))
	if err != nil {
		return nil, fmt.Errorf("read the cluster's CA: %w: mount the ConfigMap kube-root-ca.crt beside the token", err)
	}
	namespace, err := text.ReadFile(filepath.Join(folder, "namespace"), maxToken)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("read the service account's namespace: %w", err)
	}
	port := cmp.Or(os.Getenv("KUBERNETES_SERVICE_PORT"), "443")
	return &Client{
		server:      &url.URL{Scheme: "https", Host: net.JoinHostPort(host, port)},
		namespace:   strings.TrimSpace(string(namespace)),
		identity:    account,
		connections: &connections{tls: &tls.Config{RootCAs: roots}},
		timeout:     answerTimeout,
	}, nil
}

// namespacePattern matches a label of RFC 1123.
var namespacePattern = regexp.MustCompile(`^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$`)

// CheckNamespace returns an error, which does not repeat the name, if no namespace can have it.
func CheckNamespace(name string) error {
	if !namespacePattern.MatchString(name) {
		return errors.New("expected one namespace: up to 63 lower-case letters and digits, with '-' only between them")
	}
	return nil
}
