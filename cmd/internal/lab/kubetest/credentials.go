//go:build linux

package kubetest

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"time"
)

// validFor is how long certificates and tokens last: longer than anyone tries things by hand.
const validFor = 7 * 24 * time.Hour

// certificate is signed by itself, for loopback and the addresses of the machine. All servers of a cluster share it.
type certificate struct{ public, private []byte } // PEM

func newCertificate(t T) certificate {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	must(t, err)
	template := &x509.Certificate{
		Subject:               pkix.Name{CommonName: "kubetest"},
		NotBefore:             time.Unix(0, 0),
		NotAfter:              time.Now().Add(validFor),
		IPAddresses:           []net.IP{net.IPv4(127, 0, 0, 1), net.ParseIP(nodeIP), net.ParseIP(apiIP)},
		IsCA:                  true,
		BasicConstraintsValid: true,
	}
	public, err := x509.CreateCertificate(rand.Reader, template, template, &key.PublicKey, key)
	must(t, err)
	private, err := x509.MarshalECPrivateKey(key)
	must(t, err)
	return certificate{
		public:  pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: public}),
		private: pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: private}),
	}
}

// serve serves HTTP/2 and HTTP/1.1 until the test ends.
func (c certificate) serve(t T, listener net.Listener, handler http.Handler) *httptest.Server {
	pair, err := tls.X509KeyPair(c.public, c.private)
	must(t, err)
	server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: handler}}
	server.EnableHTTP2 = true
	server.TLS = &tls.Config{Certificates: []tls.Certificate{pair}, NextProtos: []string{"h2", "http/1.1"}}
	server.Config.ErrorLog = log.New(io.Discard, "", 0) // clients are killed on purpose
	server.StartTLS()
	t.Cleanup(func() { server.Config.Close() })
	return server
}

func (c certificate) kubeconfig(server, token, namespace string) []byte {
	return fmt.Appendf(nil, `apiVersion: v1
kind: Config
current-context: test
contexts: [{name: test, context: {cluster: test, user: test, namespace: %q}}]
clusters: [{name: test, cluster: {server: %q, certificate-authority-data: %q}}]
users: [{name: test, user: {token: %q}}]
`, namespace, server, base64.StdEncoding.EncodeToString(c.public), token)
}

// writeKubeconfig writes a file, and returns its path.
func writeKubeconfig(t T, text []byte) string {
	path := filepath.Join(t.TempDir(), "kubeconfig")
	must(t, os.WriteFile(path, text, 0o600))
	return path
}
