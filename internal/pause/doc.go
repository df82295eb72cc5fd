// Package pause holds jobs or members back for a time. [Parse] turns a [Pause] into a [Plan], which knows its
// windows, and [Pauses.Decide] says what becomes of the due times in them.
package pause
