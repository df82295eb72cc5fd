package text_test

import (
	"bytes"
	"encoding/binary"
	"encoding/pem"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/orrery-scheduler/orrery/cmd/internal/cluster/trust"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text"
)

// tree creates files in a temporary folder; "name>target" is a link.
func tree(t *testing.T, files []string, links map[string]string) string {
	t.Helper()
	root := t.TempDir()
	for _, name := range files {
		path := filepath.Join(root, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for name, to := range links {
		if err := os.Symlink(to, filepath.Join(root, name)); err != nil {
			t.Fatal(err)
		}
	}
	return root
}

func TestFilesOfAFolder(t *testing.T) {
	other := tree(t, []string{"linked.yml", "deep/er.yaml"}, nil)
	alone := tree(t, []string{"file"}, nil)
	root := tree(t, []string{
		"a.yml", "B.YML", "c.Yaml", "d.json", "e.yml.txt", "sub/f.yml", "sub.yml", ".g.yml", // read
		"readme.md", "notes.txt", "a.yml.bak", "a.yml~", "._a.yml", ".#a.yml", ".git/config.yml", "yml", // skipped
	}, map[string]string{
		"z.yml":  filepath.Join(alone, "file"),
		"x":      other,
		"y.yml":  filepath.Join(other, "linked.yml"),
		"loop":   ".",
		"sub/up": "..",
		"gone":   "nowhere",
	})
	got, err := text.Files(root, ".yml", ".yaml", ".json")
	if err != nil {
		t.Fatal(err)
	}
	for i := range got {
		got[i], _ = filepath.Rel(root, got[i])
	}
	want := []string{
		".g.yml", "B.YML", "a.yml", "c.Yaml", "d.json", "e.yml.txt", "sub.yml",
		"sub/f.yml", "x/deep/er.yaml", "x/linked.yml", "z.yml",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestFilesThatCannotBeListed(t *testing.T) {
	root := tree(t, []string{"a.txt"}, map[string]string{"gone.yml": "nowhere"})
	if got, err := text.Files(filepath.Join(root, "a.txt"), ".yml"); err != nil || len(got) != 1 {
		t.Errorf("a file that was named: %q, %v", got, err)
	}
	if _, err := text.Files(root, ".yml"); err == nil {
		t.Error("no error for a dangling link with a matching name")
	}
	if _, err := text.Files(filepath.Join(root, "none"), ".yml"); err == nil {
		t.Error("no error for a missing file")
	}
}

func TestCertificateEncodings(t *testing.T) {
	dir := t.TempDir()
	cert, _, err := trust.WriteCA(dir, time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	data, err := os.ReadFile(cert)
	if err != nil {
		t.Fatal(err)
	}
	want, _ := pem.Decode(data)
	plain := string(data)
	windows := strings.ReplaceAll(plain, "\n", "\r\n")
	for name, saved := range map[string]string{
		"as it is":            plain,
		"of Windows":          "\ufeff" + windows,
		"UTF-16":              inUTF16("\ufeff"+windows, binary.LittleEndian),
		"of old Macs":         strings.ReplaceAll(plain, "\n", "\r"),
		"with a Latin-1 name": "subject=CN = M\xfcller\r\n" + windows,
		"DER":                 string(want.Bytes),
	} {
		path := filepath.Join(dir, "saved")
		if err := os.WriteFile(path, []byte(saved), 0o600); err != nil {
			t.Fatal(err)
		}
		read, err := text.ReadPEM(path)
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		if got, _ := pem.Decode(read); got == nil || !bytes.Equal(got.Bytes, want.Bytes) {
			t.Errorf("%s: another certificate, or none: %v", name, got)
		}
	}
}

func TestKeyPairsWithoutAFile(t *testing.T) {
	dir := t.TempDir()
	cert, key, err := trust.WriteCA(dir, time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	none := filepath.Join(dir, "none")
	for _, files := range [][2]string{{none, key}, {cert, none}} {
		if _, err := text.ReadKeyPair(files[0], files[1]); !errors.Is(err, os.ErrNotExist) {
			t.Errorf("%q: %v", files, err)
		}
	}
}
