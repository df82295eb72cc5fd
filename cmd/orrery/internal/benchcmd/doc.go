// Package benchcmd has `orrery bench` and `orrery bench chaos`, which work only on Linux. It checks the flags and
// prints the results. The measurements themselves are in cmd/internal/lab/bench.
package benchcmd
