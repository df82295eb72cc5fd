package store

import (
	"pgregory.net/rapid"

	"github.com/orrery-scheduler/orrery/store/internal/kv"
)

// content reads all of k.
func content(k *kv.Map) map[string]string {
	all := map[string]string{}
	k.View(func(t *kv.Tx) {
		t.Scan("", "", func(key, value string) bool {
			all[key] = value
			return true
		})
	})
	return all
}

var (
	anyKey   = rapid.StringMatching(`[ab]{1,3}(/[\x{0}-\x{2}\x{ff}]{0,2})?`)
	anyValue = rapid.StringN(0, 20, 40)
)
