// Package command has what every command of orrery is built from: groups of subcommands, checks of arguments, fixed
// completions, and the suggestions for mistyped command lines. It sends no requests. Begin with [Execute].
package command
