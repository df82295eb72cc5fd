// Package agentcmd has `orrery agent`, `orrery reload`, and the hidden commands that an agent starts as subprocesses.
// It connects a member to its operating system: signals, the log, local sockets and the garbage collector. The member
// itself is assembled by package agent. In the data directory, this package creates the sockets reload.sock and
// health.sock.
//
// Begin with agent.go. Two files adapt the agent to where it runs: native.go to a real operating system, and
// sandbox_wasip1.go to the simulator's sandbox, which runs the agent as WebAssembly.
package agentcmd
