package proto

import (
	"math"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"pgregory.net/rapid"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/pause"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// wire encodes and decodes m, which turns empty maps into nil.
func wire[T any, M interface {
	*T
	proto.Message
}](t interface{ Fatal(...any) }, m M) M {
	back := M(new(T))
	if err := proto.Unmarshal(Marshal(m), back); err != nil {
		t.Fatal(err)
	}
	return back
}

// fill sets every field under v to a value that is neither zero nor any other field's.
func fill(v reflect.Value, next *int64) {
	*next++
	switch v.Interface().(type) {
	case time.Time:
		v.Set(reflect.ValueOf(time.Unix(0, *next).UTC()))
		return
	case *schedule.Calendars: // not a part of the settings on the wire
		return
	case []byte:
		v.SetBytes([]byte{byte(*next)})
		return
	}
	switch v.Kind() {
	case reflect.Struct:
		for _, field := range v.Fields() {
			fill(field, next)
		}
	case reflect.Map:
		key, value := reflect.New(v.Type().Key()).Elem(), reflect.New(v.Type().Elem()).Elem()
		fill(key, next)
		fill(value, next)
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(key, value)
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 2, 2))
		fill(v.Index(0), next)
		fill(v.Index(1), next)
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fill(v.Elem(), next)
	case reflect.String:
		v.SetString("value " + time.Duration(*next).String())
	case reflect.Bool:
		v.SetBool(true)
	case reflect.Int, reflect.Int32, reflect.Int64:
		v.SetInt(*next)
	case reflect.Uint32, reflect.Uint64:
		v.SetUint(uint64(*next))
	case reflect.Uint8:
		v.SetUint(uint64(*next%255 + 1))
	default:
		panic("fill: no rule for " + v.Type().String())
	}
}

func filled[T any]() (v T) {
	var next int64
	fill(reflect.ValueOf(&v).Elem(), &next)
	return v
}

// empties names the fields of m, at any depth, that nothing has set.
func empties(m protoreflect.Message, path string) (names []string) {
	fields := m.Descriptor().Fields()
	for i := range fields.Len() {
		field := fields.Get(i)
		name := path + "." + string(field.Name())
		switch {
		case !m.Has(field):
			names = append(names, name)
		case field.IsMap():
		case field.Message() != nil && field.IsList():
			names = append(names, empties(m.Get(field).List().Get(0).Message(), name)...)
		case field.Message() != nil:
			names = append(names, empties(m.Get(field).Message(), name)...)
		}
	}
	return names
}

func TestConversionsCoverEveryField(t *testing.T) {
	for name, test := range map[string]struct {
		word  any
		there proto.Message
		back  func() any
	}{
		"job": {filled[job.Job](), FromJob(filled[job.Job]()),
			func() any { return ToJob(wire(t, FromJob(filled[job.Job]()))) }},
		"config": {filled[job.ClusterConfig](), FromConfig(filled[job.ClusterConfig]()),
			func() any { return ToConfig(wire(t, FromConfig(filled[job.ClusterConfig]()))) }},
		"pause": {filled[pause.Pause](), FromPause(filled[pause.Pause]()).Pause,
			func() any { return ToPause(wire(t, FromPause(filled[pause.Pause]()))) }},
		"result": {filled[execution.Result](), FromResult(filled[execution.Result]()),
			func() any { return ToResult(wire(t, FromResult(filled[execution.Result]()))) }},
		"attempt": {filled[attempt](), filled[attempt]().from(),
			func() any { return toAttempt(wire(t, filled[attempt]().from())) }},
	} {
		t.Run(name, func(t *testing.T) {
			if diff := cmp.Diff(test.word, test.back()); diff != "" {
				t.Errorf("not the same after the wire (- before, + after):\n%s", diff)
			}
			if unset := empties(test.there.ProtoReflect(), name); len(unset) > 0 {
				t.Errorf("fields of the wire that the conversion leaves out: %s", strings.Join(unset, ", "))
			}
		})
	}
}

// attempt is what FromAttempt takes, as one value.
type attempt struct {
	ID    execution.AttemptID
	Fence execution.Fence
}

func (a attempt) from() *orrerypb.AttemptRef { return FromAttempt(a.ID, a.Fence) }

func toAttempt(w *orrerypb.AttemptRef) attempt {
	id, fence := ToAttempt(w)
	return attempt{id, fence}
}

// The wire has no difference between an empty collection and none.
var sameWord = cmpopts.EquateEmpty()

// anyTime is any instant except the Unix epoch, which the wire reads as none.
var anyTime = rapid.Custom(func(t *rapid.T) time.Time { return Time(rapid.Int64().Draw(t, "ns")) })

// anySlot draws counts that travel in 32 bits.
var anySlot = rapid.IntRange(0, math.MaxUint32)

func anyWord[T any]() *rapid.Generator[T] {
	return rapid.MakeCustom[T](rapid.MakeConfig{
		Types: map[reflect.Type]*rapid.Generator[any]{
			reflect.TypeFor[time.Time]():           anyTime.AsAny(),
			reflect.TypeFor[*schedule.Calendars](): rapid.Just[*schedule.Calendars](nil).AsAny(),
		},
		Fields: map[reflect.Type]map[string]*rapid.Generator[any]{
			reflect.TypeFor[execution.AttemptID](): {"Slot": anySlot.AsAny(), "N": anySlot.AsAny()},
			reflect.TypeFor[job.Approval]():        {"Required": rapid.Just(true).AsAny()}, // the wire has no other with settings
		},
	})
}

func TestConversionsRoundTrip(t *testing.T) {
	t.Run("job", rapid.MakeCheck(func(t *rapid.T) {
		survives(t, anyWord[job.Job](), func(j job.Job) job.Job { return ToJob(wire(t, FromJob(j))) })
	}))
	t.Run("config", rapid.MakeCheck(func(t *rapid.T) {
		survives(t, anyWord[job.ClusterConfig](), func(c job.ClusterConfig) job.ClusterConfig {
			return ToConfig(wire(t, FromConfig(c)))
		})
	}))
	t.Run("calendar", rapid.MakeCheck(func(t *rapid.T) {
		survives(t, anyWord[schedule.Calendar](), func(c schedule.Calendar) schedule.Calendar {
			return ToCalendar(wire(t, FromCalendar(c)))
		})
	}))
	t.Run("result", rapid.MakeCheck(func(t *rapid.T) {
		survives(t, anyWord[execution.Result](), func(r execution.Result) execution.Result {
			return ToResult(wire(t, FromResult(r)))
		})
	}))
	t.Run("attempt", rapid.MakeCheck(func(t *rapid.T) {
		survives(t, anyWord[attempt](), func(a attempt) attempt { return toAttempt(wire(t, a.from())) })
	}))
	t.Run("time", rapid.MakeCheck(func(t *rapid.T) {
		survives(t, anyTime, func(at time.Time) time.Time { return Time(Nanos(at)) })
	}))
}

func survives[T any](t *rapid.T, words *rapid.Generator[T], roundTrip func(T) T) {
	word := words.Draw(t, "word")
	if diff := cmp.Diff(word, roundTrip(word), sameWord); diff != "" {
		t.Fatalf("not the same after the wire (- before, + after):\n%s", diff)
	}
}

func TestConversionsAcceptAnyMessage(t *testing.T) {
	for name, test := range map[string]struct{ got, want any }{
		"no job is the zero job":         {ToJob(nil), job.Job{}},
		"no config is the zero config":   {ToConfig(nil), job.ClusterConfig{}},
		"no result is the zero result":   {ToResult(nil), execution.Result{}},
		"no attempt is the zero attempt": {toAttempt(nil), attempt{}},
		"the zero time is 0":             {Nanos(time.Time{}), int64(0)},
		"an instant comes back in UTC": {
			Time(Nanos(time.Unix(5, 6).In(time.FixedZone("", 3600)))), time.Unix(5, 6).UTC(),
		},
		"a job without retry carries none": {FromJob(job.Job{}).Retry == nil, true},
		"an unknown enumeration stays":     {ToJob(&orrerypb.Job{Overlap: 77}).Overlap, job.Overlap(77)},
		"one beyond a byte stays unknown":  {ToJob(&orrerypb.Job{Overlap: 256}).Overlap, job.Overlap(255)},
		"also in a retry": {
			ToJob(&orrerypb.Job{Retry: &orrerypb.Retry{On: 1 << 20}}).Retry.On, job.RetryOn(255),
		},
		"and in a need": {
			ToJob(&orrerypb.Job{Needs: []*orrerypb.Need{{On: 512}}}).Needs[0].On, job.NeedOn(255),
		},
		"a processor without config stays": {
			len(ToJob(&orrerypb.Job{Processors: map[string]*orrerypb.Processor{"log": nil}}).Processors), 1,
		},
		"a need without a job is one still": {len(ToJob(&orrerypb.Job{Needs: []*orrerypb.Need{nil}}).Needs), 1},
	} {
		t.Run(name, func(t *testing.T) {
			if diff := cmp.Diff(test.want, test.got); diff != "" {
				t.Errorf("(- want, + got):\n%s", diff)
			}
		})
	}
}
