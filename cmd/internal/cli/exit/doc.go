// Package exit has the exit codes of orrery, and turns a command's error into one of them. A command never ends the
// process itself: it returns an error, and the caller of [Report] exits.
package exit
