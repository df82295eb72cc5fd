// Package system asks the operating system about this machine and this process: the boot-time clock, the identity of
// the boot, the limit of memory, and the slack of timers. Each platform has its own files.
package system
