// Package podmantest gives a test its own container engine, on Linux.
package podmantest
