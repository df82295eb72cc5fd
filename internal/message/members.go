package message

// MemberForgotten says that a name is no longer listed. Unlike a member that has left, a forgotten one may still run
// its attempts, and may return under the same incarnation.
//
// The membership port sends it to the Roster, in order with its other updates. The Roster sends it to the Dispatcher
// and the Gateway when it forgets the holder of a name, and emits it for the host.
type MemberForgotten struct{ Name string }
