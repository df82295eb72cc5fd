package store

import (
	"encoding/binary"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// The fields for filtering and sorting lists. They are read directly from the stored record,
// ten times faster than decoding it, which matters when a page is selected from a million.
var (
	stateName        = fieldOf((*orrerypb.JobState)(nil), "name")
	stateVersion     = fieldOf((*orrerypb.JobState)(nil), "version")
	stateDisabled    = fieldOf((*orrerypb.JobState)(nil), "disabled")
	stateDeleted     = fieldOf((*orrerypb.JobState)(nil), "deleted")
	stateNext        = fieldOf((*orrerypb.JobState)(nil), "next_ns")
	statePausedUntil = fieldOf((*orrerypb.JobState)(nil), "paused_until_ns")
	stateSuccesses   = fieldOf((*orrerypb.JobState)(nil), "success_count")
	stateErrors      = fieldOf((*orrerypb.JobState)(nil), "error_count")
	stateLastSuccess = fieldOf((*orrerypb.JobState)(nil), "last_success_ns")
	stateLastError   = fieldOf((*orrerypb.JobState)(nil), "last_error_ns")
	stateLastOutcome = fieldOf((*orrerypb.JobState)(nil), "last_outcome")
	stateLastSkip    = fieldOf((*orrerypb.JobState)(nil), "last_skip_ns")
	stateOpen        = fieldOf((*orrerypb.JobState)(nil), "open")
	stateScope       = fieldOf((*orrerypb.JobState)(nil), "scope")
	statePartly      = fieldOf((*orrerypb.JobState)(nil), "partly")

	treeOpen = fieldOf((*orrerypb.TreeRecord)(nil), "open")

	recordJob      = fieldOf((*orrerypb.JobRecord)(nil), "job")
	recordCreated  = fieldOf((*orrerypb.JobRecord)(nil), "created_ns")
	jobName        = fieldOf((*orrerypb.Job)(nil), "name")
	jobDisplayName = fieldOf((*orrerypb.Job)(nil), "display_name")
	jobDescription = fieldOf((*orrerypb.Job)(nil), "description")
	jobSchedule    = fieldOf((*orrerypb.Job)(nil), "schedule")
	jobOwner       = fieldOf((*orrerypb.Job)(nil), "owner")
	jobExecutor    = fieldOf((*orrerypb.Job)(nil), "executor")
	jobOptions     = fieldOf((*orrerypb.Job)(nil), "executor_config")
	jobMetadata    = fieldOf((*orrerypb.Job)(nil), "metadata")
	jobNeeds       = fieldOf((*orrerypb.Job)(nil), "needs")
	jobLabels      = fieldOf((*orrerypb.Job)(nil), "labels")

	executionJob     = fieldOf((*orrerypb.ExecutionRecord)(nil), "job_name")
	executionDue     = fieldOf((*orrerypb.ExecutionRecord)(nil), "due_ns")
	executionCreated = fieldOf((*orrerypb.ExecutionRecord)(nil), "created_ns")
	executionState   = fieldOf((*orrerypb.ExecutionRecord)(nil), "state")
	executionOutcome = fieldOf((*orrerypb.ExecutionRecord)(nil), "outcome")
	executionStarted = fieldOf((*orrerypb.ExecutionRecord)(nil), "started_ns")
	executionClosed  = fieldOf((*orrerypb.ExecutionRecord)(nil), "closed_ns")
	executionTook    = fieldOf((*orrerypb.ExecutionRecord)(nil), "took_ns")
	executionSlots   = fieldOf((*orrerypb.ExecutionRecord)(nil), "slots")
	executionCause   = fieldOf((*orrerypb.ExecutionRecord)(nil), "cause")
	executionReason  = fieldOf((*orrerypb.ExecutionRecord)(nil), "reason")
	executionSkips   = fieldOf((*orrerypb.ExecutionRecord)(nil), "skips")
	executionScope   = fieldOf((*orrerypb.ExecutionRecord)(nil), "scope")
	slotN            = fieldOf((*orrerypb.SlotRecord)(nil), "n")
	slotAttempts     = fieldOf((*orrerypb.SlotRecord)(nil), "attempts")
	attemptMember    = fieldOf((*orrerypb.AttemptRecord)(nil), "member")

	executionProgress = fieldOf((*orrerypb.ExecutionRecord)(nil), "progress")
	executionRerun    = fieldOf((*orrerypb.ExecutionRecord)(nil), "rerun")
	executionCarried  = fieldOf((*orrerypb.ExecutionRecord)(nil), "carried")
	itemText          = fieldOf((*orrerypb.Item)(nil), "text")

	executionDate           = fieldOf((*orrerypb.ExecutionRecord)(nil), "date")
	executionBooking        = fieldOf((*orrerypb.ExecutionRecord)(nil), "booking")
	executionRepairsBooking = fieldOf((*orrerypb.ExecutionRecord)(nil), "repairs_booking")
	executionAuthor         = fieldOf((*orrerypb.ExecutionRecord)(nil), "author")
)

func fieldOf(m proto.Message, name protoreflect.Name) protowire.Number {
	return m.ProtoReflect().Descriptor().Fields().ByName(name).Number()
}

func fieldsOf(m proto.Message, names ...protoreflect.Name) (all []protowire.Number) {
	for _, name := range names {
		all = append(all, fieldOf(m, name))
	}
	return all
}

// The fields of a map entry.
const (
	entryKey   protowire.Number = 1
	entryValue protowire.Number = 2
)

// field is one field of a stored record: a number, or bytes that share the record's memory.
type field struct {
	at     protowire.Number
	number uint64
	bytes  string
}

// nextField splits the first field off a record written by encode.
func nextField(record string) (f field, rest string) {
	tag, record := varint(record)
	f.at = protowire.Number(tag >> 3)
	switch protowire.Type(tag & 7) {
	case protowire.VarintType:
		f.number, record = varint(record)
	case protowire.BytesType:
		var length uint64
		length, record = varint(record)
		f.bytes, record = record[:length], record[length:]
	case protowire.Fixed32Type: // unused today, but a later version may write it
		record = record[4:]
	case protowire.Fixed64Type:
		record = record[8:]
	default:
		panic("store: record has a field of a deprecated wire type")
	}
	return f, record
}

func varint(s string) (v uint64, rest string) {
	for i := range min(len(s), binary.MaxVarintLen64) {
		if v |= uint64(s[i]&0x7f) << (7 * uint(i) & 63); s[i] < 0x80 {
			return v, s[i+1:]
		}
	}
	panic("store: record has a malformed number")
}

// peekField returns the first occurrence of a field in a stored record, or the zero value.
func peekField(record string, at protowire.Number) field {
	for f := (field{}); record != ""; {
		if f, record = nextField(record); f.at == at {
			return f
		}
	}
	return field{}
}

// peekNumber returns a number in a stored record, or 0.
func peekNumber(record string, at protowire.Number) uint64 { return peekField(record, at).number }

// peekBytes returns a string or message in a stored record, or "".
func peekBytes(record string, at protowire.Number) string { return peekField(record, at).bytes }

// peekGreatest returns the greatest of the numbers from one field to another in a stored JobState, or 0. It stops at the
// first later field, as those of a JobState are stored in order.
func peekGreatest(state string, from, to protowire.Number) (greatest int64) {
	for f := (field{}); state != "" && f.at < to; {
		if f, state = nextField(state); from <= f.at && f.at <= to {
			greatest = max(greatest, int64(f.number))
		}
	}
	return greatest
}

// peekEntry returns the value for a key in a map of a stored record.
func peekEntry(record string, at protowire.Number, key string) (value string, ok bool) {
	for f := (field{}); record != ""; {
		if f, record = nextField(record); f.at == at && peekBytes(f.bytes, entryKey) == key {
			value, ok = peekBytes(f.bytes, entryValue), true
		}
	}
	return value, ok
}

// peekAny reports whether a text occurs in the last field of the path, in any of the messages
// that the path leads to.
func peekAny(record, text string, path ...protowire.Number) bool {
	for f := (field{}); record != ""; {
		f, record = nextField(record)
		switch {
		case f.at != path[0]:
		case len(path) == 1 && f.bytes == text, len(path) > 1 && peekAny(f.bytes, text, path[1:]...):
			return true
		}
	}
	return false
}

// peekMax returns the greatest value of a field in a list of messages.
func peekMax(record string, list, at protowire.Number) (most uint64) {
	for f := (field{}); record != ""; {
		if f, record = nextField(record); f.at == list {
			most = max(most, peekNumber(f.bytes, at))
		}
	}
	return most
}
