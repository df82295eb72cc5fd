// Package mcpcmd has `orrery mcp`, which offers read-only commands to AI assistants as tools of the Model Context
// Protocol.
//
// Each tool runs a command of this program. That is why a client serves the tools and the members do not: a member
// would have to render whole lists and parse definitions outside the limits of its API. Begin with the table in
// tools.go.
package mcpcmd
