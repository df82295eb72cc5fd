package vault

import (
	"crypto/ecdh"
	"crypto/hpke"
	"fmt"
	"slices"

	"github.com/orrery-scheduler/orrery/internal/check"
)

// A supervisor does not have the cluster's key, but writes results to its journal. So it seals the secret ones for a
// public key, by HPKE (RFC 9180). Such a value has the same header as others, and opens as any parameter, but
// as no secret.
const (
	formatResult = 2
	resultInfo   = "orrery result, 1"
)

var resultKEM = hpke.DHKEM(ecdh.X25519())

// ResultsKey returns the public key for [SealResults], or nil if the cluster has no key.
func (v *Vault) ResultsKey() []byte {
	if v.results == nil {
		return nil
	}
	return slices.Concat(v.keyID, v.results.PublicKey().Bytes())
}

// SealResults encrypts values for the vault that key is from. Without a key or without values, it returns nil.
func SealResults(key []byte, values map[string]string) (map[string][]byte, error) {
	if len(key) < keyIDSize || len(values) == 0 {
		return nil, nil
	}
	public, err := resultKEM.NewPublicKey(key[keyIDSize:])
	if err != nil {
		return nil, fmt.Errorf("read the key for results: %w", err)
	}
	all := map[string][]byte{}
	for path, value := range values {
		sealed, err := hpke.Seal(public, hpke.HKDFSHA256(), hpke.AES256GCM(), []byte(resultInfo), []byte(value))
		if err != nil {
			return nil, fmt.Errorf("seal a result: %w", err)
		}
		all[path] = slices.Concat([]byte{formatResult}, key[:keyIDSize], sealed)
	}
	return all, nil
}

// openResult decrypts a value of SealResults for a parameter.
func (v *Vault) openResult(param string, sealed []byte) (string, error) {
	value, err := hpke.Open(v.results, hpke.HKDFSHA256(), hpke.AES256GCM(), []byte(resultInfo), sealed[header:])
	if err != nil {
		return "", check.Invalidf(
			"parameter %s: its result is damaged, or was encrypted with another `encrypt` key: retry with the value",
			param,
		)
	}
	return string(value), nil
}
