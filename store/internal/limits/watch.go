package limits

// MaxWatches is the maximum number of triggers on files and brokers in a cluster: one member may get them all.
const MaxWatches = 1000
