// Package lab groups the code that exists only for tests and measurements: sandboxed clusters, clusters of real
// processes, and benchmarks. You can skip it when reading the product. No package of the agent imports anything below
// it.
package lab
