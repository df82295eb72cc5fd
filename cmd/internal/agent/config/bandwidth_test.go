package config

import "testing"

func TestABandwidthSaysWhetherItIsBitsOrBytes(t *testing.T) {
	for text, want := range map[string]int64{
		"0": 0, "0kbit": 0, "64kbit": 8000, "256 kbit/s": 32_000, "1.5Mbit/s": 187_500, "2 MBit/s": 250_000,
		"2Mbps": 250_000, "2Mb/s": 250_000, "2MB/s": 2_000_000, "100KiB/s": 102_400, "100KiB": 102_400,
	} {
		if got, err := parseBandwidth(text); got != want || err != nil {
			t.Errorf("%s: got %d, %v, want %d", text, got, err, want)
		}
	}
	for _, text := range []string{"", "512000", "512k", "512kb", "63kbit", "-1Mbit", "1,5Mbit", "1MB/h", "50%"} {
		if got, err := parseBandwidth(text); err == nil {
			t.Errorf("%q is taken for %d", text, got)
		}
	}
}
