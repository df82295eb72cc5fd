// Package invariants checks that a state is consistent. Tests and the simulator call [Check].
//
// Commands update indices, counters and caches incrementally. This package recomputes them from the primary records,
// and reports every difference. It also checks rules that must hold after every log entry, for example that no two
// attempts share a fencing token, and that no execution waits although it may start.
//
// The package owns no records, writes nothing and repairs nothing. A new key space with primary records needs a case in
// checker.readAll. For a new index, some check must add the expected keys to checker.wantKeys. Until then, Check
// reports the new keys as violations.
package invariants
