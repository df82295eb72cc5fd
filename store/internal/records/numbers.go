package records

import (
	"strconv"
	"time"
)

// Digits is the length of a number or an instant in a key. They are hexadecimal, so that keys sort like numbers.
const Digits = 16

const hexDigits = "0123456789abcdef"

// Number formats v for a key or a value.
func Number(v uint64) string {
	var b [Digits]byte
	for i := range b {
		b[i] = hexDigits[v>>(60-4*i)&15]
	}
	return string(b[:])
}

// ParseNumber is the inverse of [Number].
func ParseNumber(s string) uint64 {
	v, err := strconv.ParseUint(s, 16, 64)
	must(err)
	return v
}

// LastNumber parses the number at the end of a key.
func LastNumber(key string) uint64 { return ParseNumber(key[len(key)-Digits:]) }

// signBit is inverted in instants, so that those before 1970 sort first.
const signBit = 1 << 63

// Instant formats Unix nanoseconds for a key.
func Instant(ns int64) string { return Number(uint64(ns) ^ signBit) }

// TimeAfter parses the instant that follows a prefix in a key.
func TimeAfter(prefix, key string) int64 {
	return int64(ParseNumber(key[len(prefix):][:Digits]) ^ signBit)
}

// DayNs is the length of a day in UTC, in nanoseconds.
const DayNs = int64(24 * time.Hour)

// DayOf returns the start of an instant's day in UTC. Both are in Unix nanoseconds.
func DayOf(ns int64) int64 { return ns - ((ns%DayNs)+DayNs)%DayNs }
