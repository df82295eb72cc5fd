// Package work says which work an execution is for, where that work stands, and whether a request may start it.
//
// A failed run leaves its work undone, and there are many ways to make up for it: a retry, a new run, a backfill, a mark
// as done. Whichever a person chooses, the work should happen once. So every way goes through the same three steps:
//
//  1. A [Key] identifies the work.
//  2. The store looks the key up, and describes what it finds in an orrerypb.Standing, with a [State].
//  3. [Decide] compares that standing with the request's [Intent].
//
// The functions are pure. The store and the API share them, so clients need no rules of their own.
package work
