package execution

import "testing"

// TestMixNeverChanges: servers of two versions must agree.
func TestMixNeverChanges(t *testing.T) {
	if got, want := Mix(0), uint64(0xe220a8397b1dcdaf); got != want { // the first number of splitmix64 seeded with 0
		t.Errorf("mix(0) = %#x, want %#x", got, want)
	}
	if got, want := MixText(1, ""), Mix(Mix(1)^0xcbf29ce484222325); got != want {
		t.Errorf(`mixText(1, "") = %#x, want %#x`, got, want)
	}
	if got, want := MixText(1, "foobar"), Mix(Mix(1)^0x85944171f73967e8); got != want { // from the FNV page
		t.Errorf(`mixText(1, "foobar") = %#x, want %#x`, got, want)
	}
}
