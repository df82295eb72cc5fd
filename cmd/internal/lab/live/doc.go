// Package live runs clusters of real agents on this machine and injects faults: it kills and stops processes,
// simulates power losses, fills disks and disturbs the network. Process tests, the live engine of sim and orrery
// bench are built on it.
//
// Each member has an address in 127.0.0.0/8, a directory, and processes marked by an environment variable: the agent,
// its supervisor, and the supervisor's jobs. Members talk to each other through relays at their advertised addresses.
// The agents are production builds without test code.
//
// The package cannot lose unsynced data, because the kernel survives a simulated power loss, and cannot skew clocks,
// because there is only one. It needs Linux, and root only for size-limited disks.
package live
