package sheet

import (
	"strings"
	"testing"

	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
)

func TestTextIsNoFormula(t *testing.T) {
	for text, want := range map[string]string{
		"": "", "a-b=c": "a-b=c", "ann@example.org": "ann@example.org", "one; two": "one; two",
		"=1+1": "'=1+1", "+49 30": "'+49 30", "-5": "'-5", "@SUM(A1)": "'@SUM(A1)", "＝1": "'＝1",
		" =1": "' =1", "\r=1": "'\r'=1", "\t=1": "'\t'=1", "a;=1;=2": "a;'=1;'=2", "a\t=1": "a\t'=1",
		"a\n=1": "a\n'=1", "a\r@b": "a\r'@b", "a\r\n\n  +1\n-2": "a\r\n\n'  +1\n'-2", "a\n\"=1": "a\n'\"=1",
		"a\u2028=1": "a\u2028'=1", "a;\u00a0=1": "a;'\u00a0=1", "\x00=1": "'\x00=1", "a\n\ufeff=1": "a\n'\ufeff=1",
		"a\nb=1\n": "a\nb=1\n", "1,-2": "1,-2", "0042": "0042",
	} {
		if got := plainText(text); got != want {
			t.Errorf("%q becomes %q, want %q", text, got, want)
		}
	}
}

func TestExcelKeepsText(t *testing.T) {
	longest := strings.Repeat("1", maxExcelString)
	for _, text := range []string{
		"0042", "1E5", "12345678901234567890", "17.10", "1,50", "3/4", "SEPT2", "2027-03-01", "12:30 PM", "5%", "$5",
		"(5)", " 7", "-5", "-1e5", "+49 30 1234", "true", "#N/A", "４２", longest,
	} {
		if got, want := excelText(text), `="`+text+`"`; got != want {
			t.Errorf("%q becomes %q, want %q", text, got, want)
		}
	}
	for text, want := range map[string]string{
		"": "", "billing": "billing", "=1+1": "'=1+1", "+SUM(A1)": "'+SUM(A1)", `1"&A1&"`: `1"&A1&"`,
		"1\n=2": "1\n'=2", "1;-2": "1;'-2", longest + "1": "'" + longest + "1", longest + "x": longest + "x",
	} {
		if got := excelText(text); got != want {
			t.Errorf("%q becomes %q, want %q", text, got, want)
		}
	}
}
