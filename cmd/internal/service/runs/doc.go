// Package runs starts, finds, cancels and repairs executions: by hand, by a booking, by a backfill or as a test. It
// checks what only the API can, such as secret values before they are sealed. The state decides the rest.
package runs
