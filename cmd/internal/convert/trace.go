package convert

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"

	"google.golang.org/protobuf/encoding/protodelim"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Effect is what an entry did in the release that wrote it.
type Effect struct {
	Hash    uint64 // of that release's state after the entry
	Answers []*orrerypb.Answer
	Events  []*orrerypb.Event

	// Runs has an element for each event. If that assigns an attempt, it has the fields Exclusive, Date and Params.
	Runs []*orrerypb.RunAttempt
}

// Trace returns the effect of each entry of the data. It fails like [Converter.Convert].
func Trace(ctx context.Context, data *Data) ([]Effect, error) {
	c := Start()
	defer c.Close()
	output, err := c.run(ctx, order{"trace", data}, func(report) {})
	effects, from := make([]Effect, len(data.Entries)), bytes.NewReader(output)
	for i := 0; i < len(effects) && err == nil; i++ {
		effects[i], err = readEffect(from)
	}
	if err != nil {
		return nil, fmt.Errorf("replay the log of an earlier release: %w", err)
	}
	return effects, nil
}

func readEffect(from *bytes.Reader) (effect Effect, err error) {
	var answers, events uint64
	for _, n := range []*uint64{&effect.Hash, &answers, &events} {
		if *n, err = binary.ReadUvarint(from); err != nil {
			return effect, err
		}
	}
	for ; answers > 0 && err == nil; answers-- {
		answer := new(orrerypb.Answer)
		err = protodelim.UnmarshalFrom(from, answer)
		effect.Answers = append(effect.Answers, answer)
	}
	for ; events > 0 && err == nil; events-- {
		event, run := new(orrerypb.Event), new(orrerypb.RunAttempt)
		err = errors.Join(protodelim.UnmarshalFrom(from, event), protodelim.UnmarshalFrom(from, run))
		effect.Events, effect.Runs = append(effect.Events, event), append(effect.Runs, run)
	}
	return effect, err
}
