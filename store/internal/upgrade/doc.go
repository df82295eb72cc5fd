// Package upgrade takes the state from one version to the next.
//
// [FromVersion9] is the last step in the conversion of what the releases up to 1.3.0 have stored. [RaiseVersion] is the
// command of a rolling upgrade, which the leader proposes once all servers offer a later version.
package upgrade
