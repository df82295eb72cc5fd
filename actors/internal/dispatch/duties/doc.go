// Package duties holds the leader's background tasks that need to know the members. Each is one struct in one file, and
// none refers to another:
//
//   - [Boots] runs the jobs that are due when a machine boots, by the command Trigger;
//   - [Presence] records in the state which remote workers are away, by the command WriteWorker;
//   - [Watches] tells members which folders and brokers to watch;
//   - [Bursts] tells members to open connections shortly before many calls are due;
//   - [Version] raises the state's version once all servers are upgraded, by the command RaiseVersion.
//
// The package writes [members.Member.RecordedBootID] and [members.Member.Retiring]. It reserves no capacity, and sends
// no attempts.
package duties
