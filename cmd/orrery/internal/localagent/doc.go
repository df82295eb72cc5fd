// Package localagent tells client commands about the agent on their own machine: where its API listens, and which
// receivers of notifications it has. It reads the agent's configuration, and owns the file "api" in the agent's data
// directory. It never contacts the agent. Begin with [Find].
package localagent
