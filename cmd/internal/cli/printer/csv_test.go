package printer

import "testing"

func TestTextIsNoFormula(t *testing.T) {
	for text, want := range map[string]string{
		"": "", "a-b=c": "a-b=c", "ann@example.org": "ann@example.org", "one; two": "one; two",
		"=1+1": "'=1+1", "+49 30": "'+49 30", "-5": "'-5", "@SUM(A1)": "'@SUM(A1)", "＝1": "'＝1",
		" =1": "' =1", "\r=1": "'\r=1", "\t=1": "'\t'=1", "a;=1;=2": "a;'=1;'=2", "a\t=1": "a\t'=1",
	} {
		if got := CSVText(text); got != want {
			t.Errorf("%q becomes %q, want %q", text, got, want)
		}
	}
}
