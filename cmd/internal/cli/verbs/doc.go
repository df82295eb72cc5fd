// Package verbs builds the subcommands that behave alike in many groups: list, delete, and an action on each of several
// jobs. The caller supplies the request and the help text.
package verbs
