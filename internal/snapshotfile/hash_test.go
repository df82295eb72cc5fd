package snapshotfile

import (
	"fmt"
	"math/bits"
	"strings"
	"testing"
)

// A hash that changes makes every snapshot of an older version unreadable.
func TestRecordHashNeverChanges(t *testing.T) {
	for name, test := range map[string]struct {
		key, value string
		want       uint64
	}{
		"nothing":       {"", "", 0x91f36c137c2de6c5},
		"a short one":   {"job/backup", "x", 0x3ddd8801c9c4131e},
		"a whole word":  {"8 bytes.", "and a longer value of more than one word", 0x2099bcafde3444e4},
		"binary":        {"\x00\xff", "\x80\x00", 0x5691e6bac69d54c0},
		"key and value": {"ab", "c", 0xe256949e13ae8e0f},
		"moved between": {"a", "bc", 0xe6e0e08e0008116f},
	} {
		t.Run(name, func(t *testing.T) {
			if got := RecordHash(test.key, test.value); got != test.want {
				t.Errorf("RecordHash(%q, %q) = %#x; want %#x", test.key, test.value, got, test.want)
			}
		})
	}
}

// Flipping any bit of a record flips each bit of the hash about half the time.
func TestRecordHashSpreads(t *testing.T) {
	const rounds = 400
	var flips [64]int
	changes := 0
	for round := range rounds {
		key, value := fmt.Sprintf("job/%05d", round), []byte(fmt.Sprintf("value %d of a record", round*7919))
		before := RecordHash(key, string(value))
		for bit := range len(value) * 8 {
			value[bit/8] ^= 1 << (bit % 8)
			diff := before ^ RecordHash(key, string(value))
			value[bit/8] ^= 1 << (bit % 8)
			changes++
			if n := bits.OnesCount64(diff); n < 8 || n > 56 {
				t.Fatalf("one bit of the value changes %d bits of the hash", n)
			}
			for i := range flips {
				flips[i] += int(diff >> i & 1)
			}
		}
	}
	for i, n := range flips {
		if share := n * 1000 / changes; share < 470 || share > 530 {
			t.Errorf("bit %d of the hash flips %d times in a thousand; want about 500", i, share)
		}
	}
}

func TestRecordHashSeparatesSimilarRecords(t *testing.T) {
	seen := map[uint64]string{}
	note := func(key, value string) {
		record := fmt.Sprintf("%q=%q", key, value)
		h := RecordHash(key, value)
		if other, ok := seen[h]; ok {
			t.Fatalf("%s and %s have one hash", record, other)
		}
		seen[h] = record
	}
	for i := range 100_000 {
		note(fmt.Sprintf("job/%d", i), "")
	}
	for i := range 40 { // zeros: only their number tells them apart
		for j := range 40 {
			note(strings.Repeat("\x00", i), strings.Repeat("\x00", j))
		}
	}
}

func BenchmarkRecordHash(b *testing.B) {
	value := strings.Repeat("v", 300)
	b.SetBytes(300)
	for b.Loop() {
		RecordHash("job/some-name", value)
	}
}
