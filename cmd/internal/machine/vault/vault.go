// Package vault encrypts the secrets of a cluster, so that the replicated state, its snapshots and its
// backups are useless without the members' shared key.
package vault

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/hpke"
	"crypto/sha256"
	"strings"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/option"
)

// An encrypted value consists of a version byte, an identifier of the key, a random nonce and the
// AES-256-GCM ciphertext. The name of the secret is authenticated data, so a value cannot be used under
// another name.
const (
	formatVersion = 1
	keyIDSize     = 8
	header        = 1 + keyIDSize
)

// Vault encrypts and decrypts values. It is safe for concurrent use.
type Vault struct {
	aead  cipher.AEAD // nil: the cluster has no key
	keyID []byte

	results hpke.PrivateKey
	maskKey []byte

	former []*Vault // of earlier keys, which only open values
}

// New returns a vault with a key derived from the members' shared key, of any length. Without one, all
// operations fail. It also opens what former keys have sealed.
func New(clusterKey []byte, former ...[]byte) *Vault {
	if len(clusterKey) == 0 {
		return &Vault{}
	}
	block, err := aes.NewCipher(derive(clusterKey, "orrery vault, AES-256-GCM, 1", 32))
	if err != nil {
		panic("vault: " + err.Error()) // the size is valid
	}
	aead, err := cipher.NewGCMWithRandomNonce(block)
	if err != nil {
		panic("vault: " + err.Error())
	}
	results, err := resultKEM.DeriveKeyPair(derive(clusterKey, "orrery vault, results, 1", 32))
	if err != nil {
		panic("vault: " + err.Error()) // X25519 accepts any input
	}
	v := &Vault{aead: aead, results: results, keyID: derive(clusterKey, "orrery vault, mark, 1", keyIDSize)}
	v.maskKey = derive(clusterKey, "orrery recording, mask, 1", 32)
	for _, key := range former {
		v.former = append(v.former, New(key))
	}
	return v
}

// forValue returns the vault of the former key that has sealed a value, or else v.
func (v *Vault) forValue(sealed []byte) *Vault {
	for _, former := range v.former {
		if len(sealed) >= header && bytes.Equal(sealed[1:header], former.keyID) {
			return former
		}
	}
	return v
}

func derive(secret []byte, label string, size int) []byte {
	key, err := hkdf.Key(sha256.New, secret, nil, label, size)
	if err != nil {
		panic("vault: " + err.Error()) // only for sizes that SHA-256 cannot produce
	}
	return key
}

// Mark returns the bytes with which the values begin that this vault has sealed. Without a key, none begins so.
func (v *Vault) Mark() []byte {
	if v.aead == nil {
		return make([]byte, header)
	}
	return append([]byte{formatVersion}, v.keyID...)
}

// MaskKey returns the key with which members mask their recordings, or nil if the cluster has no key.
func (v *Vault) MaskKey() []byte { return v.maskKey }

// Seal encrypts a value. The result differs each time. Without a cluster key, the error has code Invalid.
func (v *Vault) Seal(name, value string) ([]byte, error) {
	if v.aead == nil {
		return nil, check.Invalidf("secret %q: the cluster has no encryption key: configure the same `encrypt` on all members (create one with `orrery keygen`)", name)
	}
	return v.aead.Seal(v.Mark(), nil, []byte(value), []byte(name)), nil
}

// Open decrypts the value of a secret. Errors have code Invalid, give the reason and never contain the
// value.
func (v *Vault) Open(name string, sealed []byte) (string, error) {
	v = v.forValue(sealed)
	switch param, isParam := strings.CutPrefix(name, option.SealedName("")); {
	case v.aead == nil:
		return "", check.Invalidf("secret %q: this member has no encryption key: configure the cluster's `encrypt`",
			name)
	case len(sealed) > 0 && sealed[0] == formatFailure:
		return "", check.Invalidf("%s", sealed[1:])
	case len(sealed) >= header && sealed[0] == formatResult && isParam:
		return v.openResult(param, sealed)
	case len(sealed) < header || sealed[0] != formatVersion:
		return "", check.Invalidf("secret %q: this release does not know its format: upgrade this member or set it again with `orrery secret set %s`", name, name)
	case !bytes.Equal(sealed[1:header], v.keyID) && isParam:
		return "", check.Invalidf("parameter %q: it was encrypted with another `encrypt` key: retry with `-p %[1]s`", param)
	case !bytes.Equal(sealed[1:header], v.keyID):
		return "", check.Invalidf(
			"secret %q: it was encrypted with another `encrypt` key: list that key after the new one, or run `orrery secret set %s`",
			name, name,
		)
	}
	value, err := v.aead.Open(nil, nil, sealed[header:], []byte(name))
	if err != nil {
		return "", check.Invalidf("secret %q: the stored value is damaged or belongs to another secret: set it again with `orrery secret set %s`", name, name)
	}
	return string(value), nil
}
