package dispatch_test

import (
	"reflect"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/attempts"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/members"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/placing"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/internal/placement"
)

// Imports hold the order of the packages. Within the two large packages, the order is that of the fields of Parts.
func TestEachPieceRefersOnlyToEarlierPieces(t *testing.T) {
	for _, parts := range []reflect.Type{reflect.TypeFor[attempts.Parts](), reflect.TypeFor[placing.Parts]()} {
		later := map[reflect.Type]bool{parts: true, reflect.PointerTo(parts): true}
		for i := parts.NumField() - 1; i >= 0; i-- {
			piece := parts.Field(i).Type
			for f := range piece.Elem().Fields() {
				if later[f.Type] {
					t.Errorf("%v refers to %v, which comes after it", piece, f.Type)
				}
			}
			later[piece] = true
		}
	}
}

// Each part keeps its own data about members, so each must be told when a member is dropped.
func TestNoPartKeepsADroppedMember(t *testing.T) {
	k := remoteHarness(t, job.Job{Tags: inBerlin, Triggers: []job.Trigger{{Kind: option.TriggerFile}}}, "w1")
	k.passing(2*time.Second, "m1", "w1")
	k.trigger()
	k.refuses("w1", execution.ReasonRefused)
	worker := k.member("w1")
	if paths := pathsTo(worker, k.d); len(paths) < 8 {
		t.Fatalf("only %v refer to the worker: this test no longer sees the parts", paths)
	}
	k.setWorker(placement.MemberLeft, actor.WorkerLife{})
	k.passing(2*k.d.Lead().Config.LostAfter, "m1")
	if paths := pathsTo(worker, k.d); len(paths) > 0 {
		t.Errorf("%v still refer to the worker", paths)
	}
}

// pathsTo returns the fields of a Dispatcher that point to a member. It does not look behind interfaces.
func pathsTo(m *members.Member, d *actors.Dispatcher) (paths []string) {
	seen := map[uintptr]bool{}
	var visit func(v reflect.Value, path string)
	visit = func(v reflect.Value, path string) {
		switch v.Kind() {
		case reflect.Pointer:
			if v.Pointer() == reflect.ValueOf(m).Pointer() {
				paths = append(paths, path)
			} else if !seen[v.Pointer()] {
				seen[v.Pointer()] = true
				visit(v.Elem(), path)
			}
		case reflect.Struct:
			for f, value := range v.Fields() {
				visit(value, path+"."+f.Name)
			}
		case reflect.Map, reflect.Slice:
			for key, value := range v.Seq2() {
				visit(key, path)
				visit(value, path)
			}
		}
	}
	visit(reflect.ValueOf(d), "d")
	return paths
}
