package actor

import "time"

// Uptime is an instant on this machine's boot-time clock, which [Env.Boot] reads. Timeouts and leases are measured
// on that clock, because it never jumps. The uptimes of two machines cannot be compared.
type Uptime time.Duration

// UptimeOf returns the current uptime of the machine on which an actor runs.
func UptimeOf(env Env) Uptime { return Uptime(env.Boot()) }

// Add returns the instant that lies d after u.
func (u Uptime) Add(d time.Duration) Uptime { return u + Uptime(d) }

// Sub returns the time from earlier to u.
func (u Uptime) Sub(earlier Uptime) time.Duration { return time.Duration(u - earlier) }

// MaxWait is the longest timer that an actor sets for an instant in the future. Correct code does not need the bound:
// it limits the cost of a forgotten wake-up to an hour.
const MaxWait = time.Hour
