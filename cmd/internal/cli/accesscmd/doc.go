// Package accesscmd has the commands about identity and credentials: token, secret, login, logout, whoami and audit.
// They check no rights themselves: the members do. On this machine, login and logout change the saved login, and `token
// create --file` appends to a file of token hashes.
package accesscmd
