// Package reads answers the read requests of clients. Begin with [Answer], which passes each kind of request to its
// function, in this package or in the package of its subject. The package writes nothing.
//
// The reader is the author of a request. An object that the reader may not see is treated as missing. Where such an
// object affects a visible one, as when another team's job depends on the reader's job, it is named only by its scope.
//
// A query may examine the whole state, so servers run it in steps and apply log entries in between. Each access to a
// record counts towards the current step; a long loop over other data must count its work with [kv.Tx.Spend]. Lists
// filter and sort the encoded records through package lazy, and decode only the page that they return.
package reads
