package access

// Share returns how much one team may have of something of which the others leave it an amount: nine tenths, so that
// the next team finds room, but at least one if there is one.
func Share(left int64) int64 { return max(0, min(left, max(1, left*9/10))) }
