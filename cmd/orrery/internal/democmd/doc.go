// Package democmd has `orrery demo`. It opens the port and handles signals. The throwaway cluster and its jobs are in
// cmd/internal/demo.
package democmd
