package sandbox

import (
	"testing"

	"github.com/orrery-scheduler/orrery/netsim"
	"github.com/orrery-scheduler/orrery/sim"
)

// TestEncryptedSegmentsAreNamed_long checks that the trace distinguishes raft's segments from other member traffic,
// even with encryption.
func TestEncryptedSegmentsAreNamed_long(t *testing.T) {
	for _, ciphered := range []bool{false, true} {
		seed := uint64(1)
		for (firstSecret(netsim.Stream(seed, "secret"), false) != "") != ciphered {
			seed++
		}
		r := run(t, engine(t), "members 2 servers\nlasts 5s\njob beat every 1s", seed, sim.Options{Keep: true})
		sent := r.sent()
		if n := sent["rpc segment"]; n < 100 || sent["raft segment"] < n {
			t.Errorf("seed %d, encrypted: %v: network traffic: %v", seed, ciphered, sent)
		}
	}
}
