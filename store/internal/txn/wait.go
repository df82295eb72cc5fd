package txn

import (
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	wire "github.com/orrery-scheduler/orrery/proto"
)

// Date returns the date of the current command, in UTC.
func (tx *Tx) Date() orrery.Date { return orrery.DateOf(wire.Time(tx.At), time.UTC) }

// DateToStore returns the date to store with an execution.
func (tx *Tx) DateToStore(date int32) int32 {
	if !tx.Has(feature.Dates) {
		return 0
	}
	return date
}

// DateAt is like DateToStore, for the i-th date of a list. Commands of older leaders have no dates.
func (tx *Tx) DateAt(dates []int32, i int) int32 {
	if i >= len(dates) {
		return 0
	}
	return tx.DateToStore(dates[i])
}
