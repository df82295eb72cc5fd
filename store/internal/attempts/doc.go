// Package attempts manages the slots of one execution: it creates them, begins their attempts, makes them wait for a
// retry, and closes them.
//
// A slot is the part of an execution for one member, or for one item of the list in the job's each. Most executions
// have a single slot. Each slot has its own attempts, numbered from 1. Throughout the package, i is the index of a slot
// in the execution x.
//
// An execution fans out if its job has each, parallel or stop_after. Its slots then start a few at a time, and the
// execution's Progress counts them by state. A roll is a fan-out over members instead of items. The repair of a fan-out
// has slots only for the items that it runs again; it describes the other items by rows, in the field Others.
//
// The package writes slots with their attempts, and issues fencing tokens. In the execution it writes the progress, the
// list of items, the start time and the absent members. A function that changes a slot also saves the slot, but the
// caller must save the execution unless the function says otherwise.
//
// The package chooses no members: the leader does. Whether an execution may start, whether a slot gets a retry and when
// the execution closes is decided by package life.
//
// Begin with [CreateSlots] and [AssignNext], and then read [AdvanceSlots] for fan-outs.
package attempts
