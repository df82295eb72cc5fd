package kube

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"path/filepath"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/proxy"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text/yaml"
)

// maxKubeconfig is the maximum size of a kubeconfig in bytes: about a thousand clusters with their certificates.
const maxKubeconfig = 8 << 20

type contextEntry struct {
	Cluster   string `json:"cluster"`
	User      string `json:"user"`
	Namespace string `json:"namespace"`
}

type clusterEntry struct {
	Server     string `json:"server"`
	CAFile     string `json:"certificate-authority,omitempty"`
	CAData     string `json:"certificate-authority-data,omitempty"`
	ServerName string `json:"tls-server-name,omitempty"`
	Insecure   bool   `json:"insecure-skip-tls-verify,omitempty"`
	ProxyURL   string `json:"proxy-url,omitempty"`

	Uncompressed bool        `json:"disable-compression,omitempty"` // always the case
	Extensions   []extension `json:"extensions,omitempty"`
}

type extension struct {
	Name string `json:"name"`
}

type userEntry struct {
	Token           string     `json:"token"`
	TokenFile       string     `json:"tokenFile"`
	CertificateFile string     `json:"client-certificate"`
	CertificateData string     `json:"client-certificate-data"`
	KeyFile         string     `json:"client-key"`
	KeyData         string     `json:"client-key-data"`
	Exec            *execEntry `json:"exec"`
}

// unsupported are the keys of a user that would change who calls, if they were ignored.
var unsupported = []string{"as", "as-uid", "as-groups", "as-user-extra", "auth-provider", "username", "password"}

// kubeconfig is what the current context of a file selects. Its other entries are not validated.
type kubeconfig struct {
	folder  string // of the file, absolute
	context contextEntry
	cluster clusterEntry
	user    userEntry
}

func connectFile(path string) (*Client, error) {
	data, err := text.ReadFile(path, maxKubeconfig)
	if err != nil {
		return nil, err
	}
	folder, err := filepath.Abs(filepath.Dir(path))
	if err != nil {
		return nil, err
	}
	k := kubeconfig{folder: folder}
	if err := k.parse(data); err != nil {
		return nil, inFile(path, err)
	}
	client, err := k.client()
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return client, nil
}

func inFile(path string, err error) error {
	if _, positioned := errors.AsType[*text.Error](err); positioned {
		return text.In(path, err)
	}
	return fmt.Errorf("%s: %w", path, err)
}

func (k *kubeconfig) parse(data []byte) error {
	documents, err := yaml.Parse(data)
	if err != nil {
		return err
	}
	if len(documents) != 1 || documents[0].Kind != yaml.Map {
		return errors.New("expected one kubeconfig, as kubectl config view --minify --flatten prints it")
	}
	file := &documents[0]
	current := field(file, "current-context")
	if current.None() || current.Text == "" {
		return errors.New("current-context is missing: choose one with kubectl config use-context")
	}
	if err := decodeEntry(file, "context", current.Text, &k.context); err != nil {
		return err
	}
	if err := decodeEntry(file, "cluster", k.context.Cluster, &k.cluster); err != nil {
		return err
	}
	if k.context.User == "" { // such as behind kubectl proxy
		return nil
	}
	return decodeEntry(file, "user", k.context.User, &k.user)
}

// field returns the value of a key in a map, or null.
func field(of *yaml.Value, key string) *yaml.Value {
	if of.Kind == yaml.Map {
		for name, value := range of.Pairs() {
			if name.Text == key {
				return value
			}
		}
	}
	return &yaml.Value{Position: of.Position}
}

// decodeEntry decodes the context, cluster or user with a name.
func decodeEntry(file *yaml.Value, kind, name string, into any) error {
	var found []*yaml.Value
	for _, item := range field(file, kind+"s").Items() {
		if field(item, "name").Text == name {
			found = append(found, field(item, kind))
		}
	}
	if len(found) != 1 {
		return fmt.Errorf("%ss has %d entries with the name %q: expected one", kind, len(found), name)
	}
	entry := found[0]
	if entry.Kind != yaml.Map { // the decoder would quote it, and it may be a token
		return &text.Error{Position: entry.Position, Text: fmt.Sprintf("%s %q: expected its keys below %[1]s", kind, name)}
	}
	report := entry.DecodeAll(into)
	for _, unknown := range report.Unknown {
		value := field(entry, unknown.Name)
		switch {
		case strings.HasPrefix(unknown.Path, "extensions"): // notes of other tools
		case !slices.Contains(unsupported, unknown.Path):
			return unknown.Err()
		case value.Len() > 0 || (value.Text != "" && !value.None()): // kubectl has written empty ones
			return &text.Error{Position: unknown.Position, Text: unknown.Name +
				" is not supported: expected only token, tokenFile, client-certificate with client-key, or exec"}
		}
	}
	return cmp.Or(report.Errors...)
}

// resolve returns a path of the file as an absolute one. "" remains.
func (k *kubeconfig) resolve(path string) string {
	if path == "" || filepath.IsAbs(path) {
		return path
	}
	return filepath.Join(k.folder, path)
}

func (k *kubeconfig) client() (*Client, error) {
	server, err := k.server()
	if err != nil {
		return nil, err
	}
	authority, err := pemSource{"certificate-authority", k.resolve(k.cluster.CAFile), k.cluster.CAData}.read()
	if err != nil {
		return nil, err
	}
	conns, err := k.cluster.connections(authority)
	if err != nil {
		return nil, err
	}
	user, err := k.identity(authority)
	if err != nil {
		return nil, fmt.Errorf("user %q: %w", k.context.User, err)
	}
	return &Client{
		server:      server,
		namespace:   k.context.Namespace,
		identity:    user,
		connections: conns,
		timeout:     answerTimeout,
	}, nil
}

func (k *kubeconfig) server() (*url.URL, error) {
	address := k.cluster.Server
	if !strings.Contains(address, "://") {
		address = "https://" + address
	}
	u, err := url.Parse(address)
	if err != nil || u.Hostname() == "" || u.User != nil || strings.ContainsAny(address, "?#") ||
		(u.Scheme != "https" && u.Scheme != "http") {
		return nil, errors.New("server: expected https://HOST:PORT, which a path may follow")
	}
	ip, _ := netip.ParseAddr(u.Hostname())
	local := ip.IsLoopback() || u.Hostname() == "localhost"
	if u.Scheme == "http" && !local && k.user != (userEntry{}) {
		return nil, errors.New("server: http:// would send the credentials unencrypted: expected https://")
	}
	return u, nil
}

// connections trusts the certificates in authority or, without any, those of the system.
func (c clusterEntry) connections(authority []byte) (*connections, error) {
	config := &tls.Config{ServerName: c.ServerName, InsecureSkipVerify: c.Insecure}
	if len(authority) > 0 {
		if c.Insecure {
			return nil, errors.New("insecure-skip-tls-verify and certificate-authority are both set: expected only one")
		}
		config.RootCAs = x509.NewCertPool()
		if !config.RootCAs.AppendCertsFromPEM(authority) {
			return nil, errors.New("certificate-authority: no certificate found: expected PEM")
		}
	}
	if c.ProxyURL == "" {
		return &connections{tls: config, proxy: http.ProxyFromEnvironment}, nil
	}
	through, err := proxy.Parse(c.ProxyURL)
	if err != nil {
		return nil, fmt.Errorf("proxy-url: %w", err)
	}
	return &connections{tls: config, proxy: http.ProxyURL(through)}, nil
}

// identity prefers a token or a certificate to exec, as kubectl does.
func (k *kubeconfig) identity(authority []byte) (identity, error) {
	u := k.user
	if u.Token == "REDACTED" {
		return nil, errors.New("kubectl has hidden the token: print the file with kubectl config view --minify --flatten")
	}
	files := stored{
		token:       u.Token,
		tokenFile:   k.resolve(u.TokenFile),
		certificate: pemSource{"client-certificate", k.resolve(u.CertificateFile), u.CertificateData},
		key:         pemSource{"client-key", k.resolve(u.KeyFile), u.KeyData},
	}
	proof, err := files.read()
	if err != nil {
		return nil, err
	}
	if u.Exec != nil && proof == (credentials{}) {
		return k.plugin(authority)
	}
	return files, proof.validate()
}
