// Package root assembles the commands of orrery into one tree, and runs a command line on that tree. It decides how the
// help groups the commands, and hands the client commands what they may not import themselves, such as the reader of
// the agent's configuration. Only `manual` and `version` are implemented here.
//
// Begin with commands.go, which lists every top-level command with its package.
package root
