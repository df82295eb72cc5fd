package limits

// BackfillsKept bounds the records, open and ended: a few kilobytes each.
const BackfillsKept = 200
