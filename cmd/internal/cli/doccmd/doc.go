// Package doccmd has `orrery doc`, which turns the help texts of all commands into the reference docs/reference/cli.md, or into
// man pages.
package doccmd
