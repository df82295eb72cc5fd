package kube

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
)

// identify answers with the caller's token and the name in its certificate.
func identify(w http.ResponseWriter, r *http.Request) {
	who := r.Header.Get("Authorization")
	for _, certificate := range r.TLS.PeerCertificates {
		who += certificate.DNSNames[0]
	}
	if who == "Bearer revoked" {
		w.WriteHeader(http.StatusUnauthorized)
	}
	fmt.Fprintf(w, "%q", who)
}

func wantAnswer(t *testing.T, c *Client, want string) {
	t.Helper()
	var got string
	if err := c.Call(t.Context(), Request{}, &got); err != nil || got != want {
		t.Errorf("got %q and %v, want %q", got, err, want)
	}
}

// clientPEM returns a certificate and its key.
func clientPEM(t *testing.T, name string) string {
	public, private, _ := ed25519.GenerateKey(nil)
	template := &x509.Certificate{DNSNames: []string{name}}
	certificate, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	if err != nil {
		t.Fatal(err)
	}
	key, _ := x509.MarshalPKCS8PrivateKey(private)
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate})) +
		string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}))
}

func encode(text string) string { return base64.StdEncoding.EncodeToString([]byte(text)) }

func TestKubeconfigs(t *testing.T) {
	s := serve(t, identify)
	pair := encode(clientPEM(t, "alice"))
	for name, c := range map[string]struct{ cluster, user, want string }{
		"a CA as data":          {"server: $URL, certificate-authority-data: " + encode(s.authority()), "", ""},
		"no verification":       {"server: $URL, insecure-skip-tls-verify: true", "token: a", "Bearer a"},
		"another name":          {trusting + ", tls-server-name: example.com", "", ""},
		"notes of other tools":  {trusting + ", extensions: [{name: a, extension: {b: c}}]", "", ""},
		"empty keys":            {trusting, `token: a, as-user-extra: {}, as: "", exec: null`, "Bearer a"},
		"a token before exec":   {trusting, "token: a, exec: {command: none}", "Bearer a"},
		"a certificate as data": {trusting, "client-certificate-data: " + pair + ", client-key-data: " + pair, "alice"},
	} {
		t.Run(name, func(t *testing.T) {
			s.t = t
			client := s.connect(c.cluster, c.user)
			wantAnswer(t, client, c.want)
			if client.Namespace() != "jobs" {
				t.Errorf("the namespace is %q", client.Namespace())
			}
		})
	}
}

func TestTheServerIsVerified(t *testing.T) {
	s := serve(t, identify)
	for cluster, want := range map[string]string{
		"server: $URL":                        "set the cluster's CA",
		trusting + ", tls-server-name: other": "set a name of the certificate",
	} {
		wantError(t, s.connect(cluster, "").Call(t.Context(), Request{}, nil), want)
	}
}

func TestProxyURL(t *testing.T) {
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintf(w, `"for %s"`, r.URL.Host)
	}))
	defer proxy.Close()
	s := serve(t, identify)
	address := s.Listener.Addr().String()
	wantAnswer(t, s.connect("server: http://"+address+", proxy-url: "+proxy.URL, ""), "for "+address)
}

func TestRenewedFilesApplyToTheNextRequest(t *testing.T) {
	s := serve(t, identify)
	s.write("token", "1\n")
	s.write("client.pem", clientPEM(t, "alice"))
	c := s.connect(trusting, "token: unused, tokenFile: token, client-certificate: client.pem, client-key: client.pem")
	wantAnswer(t, c, "Bearer 1alice")
	s.write("token", "\ufeff2\r\n")
	s.write("client.pem", clientPEM(t, "bob"))
	wantAnswer(t, c, "Bearer 2bob")
	s.write("token", "")
	wantError(t, c.Call(t.Context(), Request{}, nil), "token is empty")
}

func TestInvalidKubeconfigs(t *testing.T) {
	s := serve(t, identify)
	for user, want := range map[string]string{
		"as: admin":                       "config:9:20: as is not supported",
		"auth-provider: {name: gcp}":      "auth-provider is not supported",
		"password: hunter2":               "password is not supported",
		"tokn: hunter2":                   "tokn",
		"token: Bearer hunter2":           "expected only the token",
		"token: REDACTED":                 "--flatten",
		"client-certificate: ca.crt":      "expected a certificate and its key",
		"client-key-data: hunter2!":       "client-key-data: expected a PEM file in base64",
		"exec: {}":                        "exec.command is missing",
		"exec: {command: a}":              "exec.apiVersion",
		execOf("interactiveMode: Always"): "an agent has no terminal",
	} {
		_, err := Connect(s.kubeconfig(trusting, user))
		wantError(t, err, want)
	}
	for cluster, want := range map[string]string{
		"":                                      "server: expected https://",
		"server: https://a:hunter2@example.com": "server: expected https://",
		"server: http://example.com":            "unencrypted",
		trusting + ", insecure-skip-tls-verify: true":     "both set",
		trusting + ", insecure-skip-tls-verify: maybe":    "true or false",
		trusting + ", certificate-authority-data: YQ==":   "both set",
		trusting + ", proxy-url: ftp://a:hunter2@example": "proxy-url: unknown scheme",
		"server: $URL, certificate-authority: config":     "no certificate found",
	} {
		_, err := Connect(s.kubeconfig(cluster, "token: hunter2"))
		wantError(t, err, want)
	}
	for file, want := range map[string]string{
		"hunter2":                                 "expected one kubeconfig",
		"kind: Config":                            "current-context is missing",
		"current-context: a":                      `contexts has 0 entries with the name "a"`,
		"current-context: a\ncontexts: {a: b}":    "contexts has 0 entries",
		"current-context: a\ncontexts: [name: a]": "expected its keys below context",
	} {
		_, err := Connect(s.write("config", file))
		wantError(t, err, want)
	}
}

func TestServiceAccount(t *testing.T) {
	s := serve(t, identify)
	_, err := connectAccount(s.folder)
	wantError(t, err, "does not run in a pod")

	host, port, _ := net.SplitHostPort(s.Listener.Addr().String())
	t.Setenv("KUBERNETES_SERVICE_HOST", host)
	t.Setenv("KUBERNETES_SERVICE_PORT", port)
	_, err = connectAccount(s.folder)
	wantError(t, err, "set automountServiceAccountToken: true")

	s.write("token", "first")
	s.write("namespace", "orrery")
	c, err := connectAccount(s.folder)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	s.write("token", "second")
	wantAnswer(t, c, "Bearer second")
	if c.Namespace() != "orrery" || c.connections.proxy != nil {
		t.Errorf("the namespace is %q, or there is a proxy", c.Namespace())
	}
}
