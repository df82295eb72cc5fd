// Package livetest tests the agent's promises with real processes on this machine, which it kills, stops, partitions,
// upgrades and feeds garbage.
package livetest
