//go:build !linux && !darwin

package disk

import "github.com/orrery-scheduler/orrery/internal/lineage"

// placeOf returns a place that matches any other: this platform cannot tell where a file is.
func placeOf(string) lineage.Place { return lineage.Place{} }
