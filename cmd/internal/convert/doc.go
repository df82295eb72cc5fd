// Package convert opens the snapshots and logs of the releases up to 1.3.0, which the store no longer knows.
//
// A log holds commands, not their effects, so only the code that accepted them can replay it. converter.wasm.gz is that
// code: the store of 1.3.0, compiled to WebAssembly by the script build from the files in _source. It turns a snapshot
// and the entries after it into a finished snapshot of version 9, and [store.State.Migrate] takes that to the present.
// The reasons are in docs/dev/decisions/025-old-data-is-converted-once.md.
//
// Most callers need [ReadSnapshot] or a [Replay], which accept the data of every release. A server's log uses a
// [Converter] itself, so that it can compile the code ahead.
package convert
