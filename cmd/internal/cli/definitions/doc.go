// Package definitions takes the definitions of jobs, calendars, pauses, resources and scopes from files to the cluster,
// and back. It reads files and folders, reports mistakes with their file positions, shows what applying them changes,
// and prints definitions. The syntax of a single file is in cmd/internal/api/definition. Begin with [Read] and [Apply].
package definitions
