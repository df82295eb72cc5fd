// Package connect gives a command its API client. It owns the connection flags, such as --addr and --token, and decides
// where the address and the credentials come from if the flags are absent. The requests themselves are in package
// client. Begin with [WithClient].
package connect
