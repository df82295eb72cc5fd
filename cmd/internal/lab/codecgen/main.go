// Codecgen is the protoc plugin that writes the generated code of internal/codec. `make proto` runs it.
//
// It knows only the kinds of fields that the hot messages have, and panics on any other. vtprotobuf would generate
// similar code, but that neither sorts maps nor checks UTF-8, and adds methods to public types.
package main

import (
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/compiler/protogen"
	"google.golang.org/protobuf/types/pluginpb"
)

// hot lists the messages of orrery.proto that each execution or write of a job passes: those of the log, of the
// state, and between members. Each adds some KiB to the program, so the others are left to the library.
var hot = strings.Fields(`
	Entry Ticket Command Author Answer PutJob JobBase Fire FireItem Decision FireTime Place
	Assign AssignItem SlotAssignment Finish FinishItem AttemptRef Result Cost

	StateMeta ClusterConfig ConfiguredSettings HistoryCut Job Retry Notify JobRecord JobState Spans FiredSpan
	ExecutionRecord SlotRecord AttemptRecord Progress Watch Values DayCount RequestRecord AuditRecord Event
	ArchiveState ArchiveLocation ArchiveIdentity ArchiveFile ArchiveRow

	Envelope Heartbeat HeldAttempt HeartbeatGranted OfferAttempts OfferAccepted RunAttempt AttemptStarted
	AttemptDone AttemptDoneAck NotedAttempt ClientRequest Request PutJobRequest ClientReply Response JobView
`)

const (
	module = "github.com/orrery-scheduler/orrery"

	codecPackage protogen.GoImportPath = module + "/internal/codec"
	fieldPackage protogen.GoImportPath = module + "/internal/codec/field"
	protoPackage protogen.GoImportPath = "google.golang.org/protobuf/proto"
	wirePackage  protogen.GoImportPath = "google.golang.org/protobuf/encoding/protowire"
)

func main() {
	protogen.Options{}.Run(func(plugin *protogen.Plugin) error {
		plugin.SupportedFeatures = uint64(pluginpb.CodeGeneratorResponse_FEATURE_PROTO3_OPTIONAL)
		for _, source := range plugin.Files {
			switch {
			case !source.Generate:
			case source.GoPackageName == "orrerypb":
				f := &file{path: codecPackage, messages: hotMessages(source)}
				f.write(plugin, source)
				f.writeDispatch()
			case source.GoPackageName == "supervisorpb":
				f := &file{path: source.GoImportPath, messages: source.Messages}
				f.write(plugin, source)
			}
		}
		return nil
	})
}

func hotMessages(source *protogen.File) (messages []*protogen.Message) {
	for _, name := range hot {
		i := slices.IndexFunc(source.Messages, func(m *protogen.Message) bool { return m.GoIdent.GoName == name })
		if i < 0 {
			panic(fmt.Sprintf("codecgen: %s has no message %s", source.Desc.Path(), name))
		}
		messages = append(messages, source.Messages[i])
	}
	return messages
}
