//go:build linux

package bench

import (
	"context"
	"crypto/rand"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// receiver is the server that jobs call. A measurement has only one, as its port may be fixed. It passes each call
// to the sink that its path begins with.
type receiver struct {
	call     Call
	response []byte
	scheme   string
	listener net.Listener
	server   *http.Server

	// The CA of its certificate, if the call is secure.
	roots  *x509.CertPool
	caFile string

	sinks  sync.Map // *sink, by the first element of its path
	opened atomic.Int64

	connections, full, resumed atomic.Int64
}

// listen starts a receiver. The caller must close it.
func (b *Bench) listen(ctx context.Context) (*receiver, error) {
	var config net.ListenConfig
	l, err := config.Listen(ctx, "tcp", b.opts.Sink)
	if err != nil {
		return nil, fmt.Errorf("listen for the calls of jobs: %w", err)
	}
	r := &receiver{call: b.opts.Call, scheme: "http", listener: l}
	r.response = responseOf(b.opts.Response)
	r.server = &http.Server{
		Handler:           r,
		Protocols:         r.call.protocols(),
		ConnState:         r.countConnection,
		ReadHeaderTimeout: time.Minute,
		ErrorLog:          log.New(io.Discard, "", 0), // a killed cluster breaks off hundreds of handshakes
	}
	if !r.call.Secure() {
		go r.server.Serve(l) // returns an error when closed
		return r, nil
	}
	if err := r.secure(b.opts.Dir); err != nil {
		r.close()
		return nil, fmt.Errorf("create a certificate for the calls of jobs: %w", err)
	}
	go r.server.ServeTLS(l, "", "")
	return r, nil
}

// close frees the port before it returns.
func (r *receiver) close() {
	r.server.Close()
	r.listener.Close() // the server may not have it yet
	if r.caFile != "" {
		os.Remove(r.caFile)
	}
}

// secure gives the receiver a certificate of a new CA, and writes the CA's certificate to a file in dir.
func (r *receiver) secure(dir string) error {
	ca, err := issue(nil, &x509.Certificate{
		Subject:               pkix.Name{CommonName: "orrery bench CA"},
		IsCA:                  true,
		BasicConstraintsValid: true,
		KeyUsage:              x509.KeyUsageCertSign,
	})
	if err != nil {
		return err
	}
	own, err := issue(ca, &x509.Certificate{IPAddresses: []net.IP{r.listener.Addr().(*net.TCPAddr).IP}})
	if err != nil {
		return err
	}
	r.scheme = "https"
	r.server.TLSConfig = &tls.Config{Certificates: []tls.Certificate{*own}, VerifyConnection: r.countHandshake}
	r.roots = x509.NewCertPool()
	r.roots.AddCert(ca.Leaf)

	f, err := os.CreateTemp(dir, "orrery-bench-ca-*.pem")
	if err != nil {
		return err
	}
	r.caFile, err = filepath.Abs(f.Name())
	return errors.Join(err, pem.Encode(f, &pem.Block{Type: "CERTIFICATE", Bytes: ca.Leaf.Raw}), f.Close())
}

// keyBits is the usual size of a public server's RSA key. The key decides what a full handshake costs the receiver.
const keyBits = 2048

// issue creates a key and its certificate, valid for a year. Without a CA, it is self-signed.
func issue(ca *tls.Certificate, template *x509.Certificate) (*tls.Certificate, error) {
	key, err := rsa.GenerateKey(rand.Reader, keyBits)
	if err != nil {
		return nil, err
	}
	if ca == nil {
		ca = &tls.Certificate{Leaf: template, PrivateKey: key}
	}
	template.NotBefore = time.Now().Add(-time.Hour)
	template.NotAfter = time.Now().AddDate(1, 0, 0)
	der, err := x509.CreateCertificate(rand.Reader, template, ca.Leaf, key.Public(), ca.PrivateKey)
	if err != nil {
		return nil, err
	}
	leaf, err := x509.ParseCertificate(der)
	return &tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key, Leaf: leaf}, err
}

// open returns a sink with a new URL. Once release is called, its calls are answered but not recorded.
func (r *receiver) open() (s *sink, release func()) {
	name := strconv.FormatInt(r.opened.Add(1), 10)
	s = newSink()
	s.call = r.call
	s.url = fmt.Sprintf("%s://%s/%s/", r.scheme, r.listener.Addr(), name)
	r.sinks.Store(name, s)
	return s, func() { r.sinks.Delete(name) }
}

// ServeHTTP reads a call, and passes it to its sink.
func (r *receiver) ServeHTTP(w http.ResponseWriter, request *http.Request) {
	if _, err := io.Copy(io.Discard, request.Body); err != nil {
		w.WriteHeader(http.StatusBadRequest)
		return
	}
	name, _, _ := strings.Cut(strings.TrimPrefix(request.URL.Path, "/"), "/")
	if s, ok := r.sinks.Load(name); ok {
		s.(*sink).ServeHTTP(w, request)
	}
	_, _ = w.Write(r.response) // the job reports a response that it lacks
}

// responseOf returns n bytes of text that can be compressed about as well as JSON with ids in it.
func responseOf(n int) []byte {
	var text []byte
	for len(text) < n {
		text = fmt.Appendf(text, `{"id":%q,"status":"accepted"},`, rand.Text())
	}
	return text[:n]
}

func (r *receiver) countConnection(_ net.Conn, state http.ConnState) {
	if state == http.StateNew {
		r.connections.Add(1)
	}
}

func (r *receiver) countHandshake(state tls.ConnectionState) error {
	if state.DidResume {
		r.resumed.Add(1)
	} else {
		r.full.Add(1)
	}
	return nil
}

// accepted counts a receiver's connections, and their TLS handshakes.
type accepted struct{ connections, full, resumed int }

func (r *receiver) accepted() accepted {
	return accepted{int(r.connections.Load()), int(r.full.Load()), int(r.resumed.Load())}
}

// transport returns a client's transport that trusts the receiver.
func (r *receiver) transport() *http.Transport {
	return &http.Transport{
		TLSClientConfig:   &tls.Config{RootCAs: r.roots, ClientSessionCache: tls.NewLRUClientSessionCache(1)},
		ForceAttemptHTTP2: true,
	}
}
