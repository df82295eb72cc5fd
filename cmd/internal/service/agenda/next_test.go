package agenda

import (
	"reflect"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
)

func TestNotesHavePiecesOnceOneNamesAnInstant(t *testing.T) {
	due := time.Date(2027, 1, 4, 22, 0, 0, 0, time.FixedZone("", 3600))
	o := api.Occurrence{Notes: []string{"moved"}}
	addNote(&o, nil)
	addNote(&o, plainNote("waits"))
	if o.NotePieces != nil {
		t.Errorf("plain notes have the pieces %v", o.NotePieces)
	}
	addNote(&o, []api.Piece{{Text: "until "}, clockTime(due.Add(3*time.Hour), due)})
	addNote(&o, plainNote("last"))
	want := api.Occurrence{
		Notes: []string{"moved", "waits", "until Tue 2027-01-05 01:00", "last"},
		NotePieces: [][]api.Piece{
			{{Text: "moved"}},
			{{Text: "waits"}},
			{{Text: "until "}, {Text: "Tue 2027-01-05 01:00", At: time.Date(2027, 1, 5, 0, 0, 0, 0, time.UTC)}},
			{{Text: "last"}},
		},
	}
	if !reflect.DeepEqual(o, want) {
		t.Errorf("got %v, want %v", o, want)
	}
}
