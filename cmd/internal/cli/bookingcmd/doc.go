// Package bookingcmd has `orrery booking`. A booking is a request for one execution, identified by a key; it comes from
// `job run --at` or --key, an HTTP call, a file or a message. After a snapshot is restored, the cluster holds the
// bookings that may have run already, until a person releases or discards them.
//
// The package creates no bookings. Begin with booking.go.
package bookingcmd
