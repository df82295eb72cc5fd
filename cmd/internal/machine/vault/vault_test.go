package vault_test

import (
	"bytes"
	"strings"
	"testing"

	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/vault"
	"github.com/orrery-scheduler/orrery/internal/check"
)

var key = bytes.Repeat([]byte{7}, 32)

func seal(t *testing.T, v *vault.Vault, name, value string) []byte {
	t.Helper()
	sealed, err := v.Seal(name, value)
	if err != nil {
		t.Fatal(err)
	}
	return sealed
}

func TestSealAndOpen(t *testing.T) {
	for _, value := range []string{"", "pässword", strings.Repeat("x\x00\n", 1000)} {
		sealed := seal(t, vault.New(key), "db", value)
		if got, err := vault.New(bytes.Clone(key)).Open("db", sealed); err != nil || got != value {
			t.Errorf("%.10q opens as %.10q, %v", value, got, err)
		}
		if value != "" && bytes.Contains(sealed, []byte(value)) {
			t.Errorf("%.10q can be read in what is stored", value)
		}
	}
	if v := vault.New(key); bytes.Equal(seal(t, v, "db", "x"), seal(t, v, "db", "x")) {
		t.Error("equal secrets have equal ciphertexts")
	}
}

func TestOpenErrors(t *testing.T) {
	v := vault.New(key)
	sealed := seal(t, v, "db", "s3cret")
	damaged := bytes.Clone(sealed)
	damaged[len(damaged)-1]++
	newer := bytes.Clone(sealed)
	newer[0]++
	for name, test := range map[string]struct {
		vault  *vault.Vault
		name   string
		sealed []byte
		want   string
	}{
		"another cluster secret": {
			vault.New([]byte("other")), "db", sealed, "another `encrypt` key: list that key after the new one, or run `orrery secret set db`",
		},
		"another name": {
			v, "api", sealed, "belongs to another secret: set it again with `orrery secret set api`",
		},
		"a damaged one":     {v, "db", damaged, "damaged"},
		"a later form":      {v, "db", newer, "upgrade this member"},
		"nothing":           {v, "db", nil, "set it again"},
		"cut off":           {v, "db", sealed[:12], "damaged"},
		"no cluster secret": {vault.New(nil), "db", sealed, "configure the cluster's `encrypt`"},
	} {
		got, err := test.vault.Open(test.name, test.sealed)
		if err == nil || !strings.Contains(err.Error(), test.want) ||
			check.CodeOf(err) != check.Invalid || got != "" {
			t.Errorf("%s: got %q, %v, want %q", name, got, err, test.want)
		}
	}
	if _, err := vault.New(nil).Seal("db", "x"); check.CodeOf(err) != check.Invalid {
		t.Errorf("sealed without a key: %v", err)
	}
}
