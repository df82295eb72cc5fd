//go:build !linux

package networktest

// holdForks does nothing here. On macOS, package net takes the lock on forks itself, and taking it twice can deadlock.
func holdForks() (release func()) { return func() {} }
