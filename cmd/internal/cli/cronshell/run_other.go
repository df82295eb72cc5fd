//go:build !unix

package cronshell

// Run fails, since there is no cron on this system.
func Run([]string) (exitCode int) { return 127 }
