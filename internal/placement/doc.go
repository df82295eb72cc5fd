// Package placement decides which members run an execution. A [Placement] is what a job asks for: tags, an
// executor, resources, and the confinement of its scope. [Placement.Choose] picks among candidates, and
// [Placement.Shortfall] says why there is none. The caller knows which members are alive and how busy.
package placement
