package vault

import (
	"testing"

	"github.com/orrery-scheduler/orrery/internal/option"
)

func TestResealKeepsTheValueOrTheError(t *testing.T) {
	cluster, worker := New([]byte("cluster")), New([]byte("worker"))
	sealed, _ := cluster.Seal("db", "hunter2")
	if value, err := worker.Open("db", cluster.Reseal(worker, "db", sealed)); value != "hunter2" {
		t.Errorf("%q, %v", value, err)
	}
	_, want := cluster.Open("other", sealed)
	_, err := worker.Open("other", cluster.Reseal(worker, "other", sealed))
	if err == nil || err.Error() != want.Error() {
		t.Errorf("%v, want %v", err, want)
	}
	if withheld := cluster.Reseal(worker, "db", []byte{}); len(withheld) > 0 {
		t.Errorf("a withheld secret became %q", withheld)
	}
}

func TestAWorkerHandsOverOnlyWhatItCanOpen(t *testing.T) {
	cluster := New([]byte("cluster"))
	worker := New([]byte("worker"))
	name := option.SealedName("pin")
	own, _ := SealResults(worker.ResultsKey(), map[string]string{"pin": "1"})
	if value, err := cluster.Open(name, worker.ResealResult(cluster, own["pin"])); value != "1" {
		t.Errorf("%q, %v", value, err)
	}
	result, _ := SealResults(cluster.ResultsKey(), map[string]string{"pin": "2"})
	param, _ := cluster.Seal(name, "3")
	for _, stolen := range [][]byte{result["pin"], param, {formatResult}, nil} {
		if value, err := cluster.Open(name, worker.ResealResult(cluster, stolen)); err == nil {
			t.Errorf("the cluster opens %q", value)
		}
	}
}
