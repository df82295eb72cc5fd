package config

import (
	"regexp"
	"strings"
	"testing"
)

// The help of a key, and with it orrery.yml, names every value that its error offers.
func TestHelpNamesAllChoices(t *testing.T) {
	choices := regexp.MustCompile(`"nonsense": expected ((?:[a-z-]+, )*[a-z-]+) or ([a-z-]+)(?: \(|$)`)
	checked := 0
	for _, k := range keys {
		if k.kind != kindText && k.kind != kindList {
			continue
		}
		_, _, err := load(t, "encrypt: "+secret+"\n"+k.name+": nonsense\n", nil)
		if err == nil {
			continue
		}
		offered := choices.FindStringSubmatch(err.Error())
		if offered == nil {
			continue
		}
		checked++
		for _, value := range append(strings.Split(offered[1], ", "), offered[2]) {
			if !regexp.MustCompile(`\b` + value + `\b`).MatchString(k.help) {
				t.Errorf("the help of %s omits %s", k.name, value)
			}
		}
	}
	if checked < 5 {
		t.Errorf("only %d keys offer choices: this test no longer sees them", checked)
	}
}
