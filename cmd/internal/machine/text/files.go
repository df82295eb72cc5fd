package text

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// Files returns a file, or all files below a folder that have one of the extensions, such as ".yml",
// ignoring case, in sorted order. It follows links and returns each file once. It skips hidden folders and
// the temporary files of editors and file managers.
func Files(path string, extensions ...string) ([]string, error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, err
	}
	if !info.IsDir() {
		return []string{path}, nil
	}
	f := walker{extensions: extensions, seen: map[string]bool{}}
	err = f.walk(path)
	slices.Sort(f.files)
	return f.files, err
}

type walker struct {
	extensions []string
	seen       map[string]bool // targets of links already visited
	files      []string
}

func (f *walker) walk(path string) error {
	if again, err := f.visited(path); again || err != nil {
		return err
	}
	entries, err := os.ReadDir(path)
	if err != nil {
		return err
	}
	for _, entry := range entries {
		if err := f.enter(filepath.Join(path, entry.Name()), entry); err != nil {
			return err
		}
	}
	return nil
}

func (f *walker) enter(path string, entry fs.DirEntry) error {
	name, isDir := entry.Name(), entry.IsDir()
	if entry.Type()&fs.ModeSymlink != 0 {
		info, err := os.Stat(path)
		if err != nil && f.wanted(name) {
			return err
		}
		isDir = err == nil && info.IsDir()
	}
	switch {
	case isDir && strings.HasPrefix(name, "."):
		return nil
	case isDir:
		return f.walk(path)
	case !f.wanted(name):
		return nil
	}
	again, err := f.visited(path)
	if !again && err == nil {
		f.files = append(f.files, path)
	}
	return err
}

// wanted reports whether a file's name matches. It ignores an extra .txt, which editors on Windows add and
// hide.
func (f *walker) wanted(name string) bool {
	name = strings.ToLower(name)
	if strings.HasPrefix(name, "._") || strings.HasPrefix(name, ".#") {
		return false
	}
	return slices.Contains(f.extensions, filepath.Ext(strings.TrimSuffix(name, ".txt")))
}

// visited reports whether a folder or file was already visited, by any path.
func (f *walker) visited(path string) (bool, error) {
	at, err := filepath.EvalSymlinks(path)
	if err != nil {
		return false, err
	}
	seen := f.seen[at]
	f.seen[at] = true
	return seen, nil
}

// maxPEM is the maximum size of a certificate file, four times that of a system's trusted certificates.
const maxPEM = 1 << 20

// ReadPEM reads a file of certificates and keys. Text around the PEM blocks may have any encoding. A DER
// certificate, as exported by Windows, is converted to PEM.
func ReadPEM(path string) ([]byte, error) {
	data, err := ReadFileRaw(path, maxPEM)
	if err != nil {
		return nil, err
	}
	if certs, err := x509.ParseCertificates(data); err == nil {
		var blocks []byte
		for _, cert := range certs {
			blocks = append(blocks, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert.Raw})...)
		}
		return blocks, nil
	}
	if decoded, err := Decode(data); err == nil {
		return decoded, nil
	}
	return stripBOMs(normalizeLineEnds(bytes.Clone(data))), nil
}

// ReadKeyPair reads a certificate and its key with [ReadPEM].
func ReadKeyPair(cert, key string) (pair tls.Certificate, err error) {
	certs, err := ReadPEM(cert)
	if err != nil {
		return pair, err
	}
	private, err := ReadPEM(key)
	if err != nil {
		return pair, err
	}
	return tls.X509KeyPair(certs, private)
}
