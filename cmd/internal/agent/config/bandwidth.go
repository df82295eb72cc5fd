package config

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
)

// Bounds of a bandwidth, in bytes a second. With less, a few transfers at once would look stalled.
const minBandwidth, maxBandwidth = 64e3 / 8, 1e12

// bandwidthPattern needs a unit that says whether it is bits or bytes: "kb" and a bare number are used for both.
var bandwidthPattern = regexp.MustCompile(
	`^(\d+(?:\.\d+)?)\p{Zs}*((?i:[kmg]i?)?)((?i:bits?)(?:/s)?|bps|b/s|B(?:/s|ps)?)$`,
)

var unitPrefixes = map[string]float64{"": 1, "k": 1e3, "m": 1e6, "g": 1e9, "ki": 1 << 10, "mi": 1 << 20, "gi": 1 << 30}

// parseBandwidth returns bytes a second, or 0 for no limit.
func parseBandwidth(text string) (int64, error) {
	if text == "0" {
		return 0, nil
	}
	parts := bandwidthPattern.FindStringSubmatch(strings.TrimSpace(text))
	if parts == nil {
		return 0, fmt.Errorf("%q: expected a rate such as 256kbit/s, 1.5Mbit/s or 100KiB/s, or 0 for no limit", text)
	}
	number, _ := strconv.ParseFloat(parts[1], 64) // too many digits are infinity
	rate := number * unitPrefixes[strings.ToLower(parts[2])]
	if unit := parts[3]; unit[0] == 'b' || strings.ContainsAny(unit, "iI") {
		rate /= 8
	}
	if rate > 0 && rate < minBandwidth {
		return 0, fmt.Errorf("%q: expected at least 64kbit/s, or 0 for no limit", text)
	}
	return int64(min(rate, maxBandwidth)), nil
}
