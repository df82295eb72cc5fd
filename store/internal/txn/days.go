package txn

import "github.com/orrery-scheduler/orrery/store/internal/records"

// DaysKept is the number of days with a count. Days on which nothing ended have none, so the
// oldest may be more than a year ago.
const DaysKept = 365

// FlushDay writes the current count, and drops the oldest if there are too many.
func (tx *Tx) FlushDay() {
	if tx.Day == nil {
		return
	}
	key := records.Days.Key(tx.Day.DayNs)
	if tx.Day.Succeeded+tx.Day.Failed > 0 {
		tx.KV.Put(key, records.Encode(tx.Day))
	} else {
		tx.KV.Del(key) // its only failure was taken back
	}
	tx.Day = nil
	if tx.KV.Count(records.Days.Prefix) > DaysKept {
		tx.KV.Del(records.FirstKey(tx.KV, records.Days.Prefix))
	}
}
