// Package savedlogin stores the tokens of `orrery login` for later commands, in the folder orrery/logins of the user's
// configuration directory.
//
// Each API address has its own file, so a token is sent only to the address that issued it. A saved login never selects
// the address: without --addr, a command such as `member leave` must keep meaning the local agent.
package savedlogin
