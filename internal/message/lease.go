package message

// ServersMayJoin is emitted by the Dispatcher of a cluster's only voting server. That server's own member has a long
// lease, which another leader would not wait for. So the host must add no second server to the log unless the latest
// event has Allowed set.
type ServersMayJoin struct{ Allowed bool }
