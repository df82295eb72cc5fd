package store

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

var exemptions = map[apply.Exemption]string{
	0:                   "audited",
	apply.Internal:      "not audited: internal",
	apply.WritesOwnRows: "writes its own rows",
	apply.Routine:       "not audited: routine",
}

// Every command of the protocol has a row. What the rows say is kept as text, so that a change is reviewed.
func TestEveryCommandIsDeclared_golden(t *testing.T) {
	var text strings.Builder
	fields := (*orrerypb.Command)(nil).ProtoReflect().Descriptor().Oneofs().ByName("body").Fields()
	for i := range fields.Len() {
		field, command := fields.Get(i), new(orrerypb.Command)
		command.ProtoReflect().Mutable(field)
		if !commands.Declares(command) {
			t.Errorf("%s has no row: declare it with apply.Declare, and add it to commands", field.Name())
			continue
		}
		row, _ := commands.Find(command)
		sender := pick.If(row.AdminOnly, "admin", "by role")
		fmt.Fprintf(&text, "%-20s %-9s %s\n", field.Name(), sender, exemptions[row.NoAudit])
	}
	const path = "testdata/commands.golden"
	if *update {
		if err := os.WriteFile(path, []byte(text.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(string(want), text.String()); diff != "" {
		t.Errorf("the rows differ from %s; review them, and run the test with -update:\n%s", path, diff)
	}
}

// applyUnchecked applies the body of a command within a transaction, whatever its author's rights and the version.
func applyUnchecked(tx *txn.Tx, body proto.Message) *orrerypb.Answer {
	command := new(orrerypb.Command)
	kinds := command.ProtoReflect().Descriptor().Oneofs().ByName("body").Fields()
	for i := range kinds.Len() {
		if kinds.Get(i).Message() == body.ProtoReflect().Descriptor() {
			command.ProtoReflect().Set(kinds.Get(i), protoreflect.ValueOfMessage(body.ProtoReflect()))
		}
	}
	row, _ := commands.Find(command)
	return row.Apply(tx, body)
}
