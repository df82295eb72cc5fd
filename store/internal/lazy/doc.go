// Package lazy lets a query examine jobs and executions without decoding them. A list may filter and sort a million
// records to return one page, so a [Job] or [Execution] fetches its encoded record on first use, and reads single
// fields from it. Package field has the numbers of the fields.
//
// The package writes nothing. Its values are only valid during their query, and do not check the reader's rights unless
// a method says so.
package lazy
