// Package recording records the messages to a member's actors and replays them: the same actors
// make the same decisions again. Recordings are small: a message between local actors can be
// reconstructed from the step that sent it, so only external input is stored, with clock
// readings and a line for each act. A replay starts at a checkpoint, which contains the
// complete state of all actors.
//
// The package is independent of machines and of the users of recordings. A recording is not a
// log: nothing depends on it, and a failing recorder never blocks the member.
package recording
