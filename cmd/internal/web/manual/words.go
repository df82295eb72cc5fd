package manual

import (
	"regexp"
	"slices"
	"strings"

	"github.com/kljensen/snowball/english"
)

// word matches a word, or a key such as finish_by.
var word = regexp.MustCompile(`[\pL\d_]+`)

// meaningful are the stop words of English that tell questions about a scheduler apart.
var meaningful = []string{"after", "again", "before", "down", "each", "not", "once", "same", "why"}

// fillers are common in questions, but too rare in the manual to count little by themselves.
var fillers = []string{"get", "give", "happens", "make", "please", "see", "tell", "want", "way"}

// termOf returns the form in which a word is indexed, or "" if it says nothing.
func termOf(word string) string {
	word = strings.ToLower(word)
	if len(word) < 2 || slices.Contains(fillers, word) || (english.IsStopWord(word) && !slices.Contains(meaningful, word)) {
		return ""
	}
	return english.Stem(word, true)
}

// phrases unifies what has several spellings, and spells out negations.
var phrases = strings.NewReplacer(
	"back up", "backup", "log in ", "login ", "sign in ", "login ", "timezone", "time zone", "e-mail", "email",
	"daylight savings", "dst", "daylight saving", "dst", "summer time", "dst", "clock change", "dst",
	"no leader", "leaderless leader", "exit status", "exit code",
	"can't", "not", "cannot", "not", "won't", "not", "n't", " not", "n’t", " not",
)

// termsOf returns the terms of a text. A key also counts as its parts.
func termsOf(text string) (terms []string) {
	for _, one := range word.FindAllString(phrases.Replace(strings.ToLower(text)+" "), -1) {
		terms = append(terms, termOf(one))
		if strings.Contains(one, "_") {
			terms = append(terms, termsOf(strings.ReplaceAll(one, "_", " "))...)
		}
	}
	return slices.DeleteFunc(terms, func(term string) bool { return term == "" })
}

// pairsOf returns a term for each two neighbors, in either order: "cancel a job" matches "the job is cancelled".
func pairsOf(terms []string) (pairs []string) {
	for i := 1; i < len(terms); i++ {
		pairs = append(pairs, " "+min(terms[i-1], terms[i])+" "+max(terms[i-1], terms[i]))
	}
	return pairs
}

// synonyms has, on each line, words that users take for one another.
const synonyms = `
execution run
job task cronjob
scope team tenant namespace
member node machine server worker agent
hang stuck hung frozen freeze forever
cancel kill abort stop terminate
pause suspend maintenance blackout stop
notification notify alert receiver
email mail smtp
secret password credential
chain dependency dag workflow downstream upstream
repair rerun again redo
backfill rerun reprocess
business working
fail failure error broken
crash die dead down lost outage
lost lose forgot forgotten
overlap concurrency concurrent parallel simultaneous
lock mutex semaphore resource
output log stdout stderr
parameter param argument input
env environment variable
timeout limit
finish_by sla deadline late
misfire missed catchup
history retention
keep kept retain
delete remove
create add new
upgrade update
move migrate import convert
login sso oidc authentication
role permission rights rbac
tls https ssl certificate
container docker podman
kubernetes k8s helm kubectl pod
metric prometheus grafana monitoring
web ui gui browser dashboard
prevent forbid avoid
label metadata
cpu memory ram
settings configuration config
`

// synonymsByTerm returns all terms on the lines of each term.
func synonymsByTerm() map[string][]string {
	all := map[string][]string{}
	for line := range strings.Lines(synonyms) {
		for one := range strings.FieldsSeq(line) {
			for other := range strings.FieldsSeq(line) {
				all[termOf(one)] = append(all[termOf(one)], termOf(other))
			}
		}
	}
	return all
}
