package recording

import (
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
)

// This file lists what a masked recording may show. Any other text is masked, so a new field is safe until somebody lists
// it. Fields go by their names, in lower case and without underscores, for both protobuf messages and Go structs.
// testdata/shown.txt has the result, field by field.

// treatment says what happens to the texts in a field. Those in the fields of a nested message follow their own names.
type treatment uint8

const (
	substituted treatment = iota // the keys of a map too: see [Mask.substitute]
	shown
	byName    // a map whose keys are shown, and whose values are substituted
	blanked   // see [blank]
	asOptions // a map whose keys are shown, and whose values are blanked unless they are among publicOptions
	asLabels  // like byName, but the values of Orrery's own labels that decide something are shown
	asEntry   // an encoded entry of the log
	asRecords // encoded attempts
)

// treatments has the fields by their names. "Type.field" overrides that for one type.
var treatments = byField(map[treatment]string{
	shown: "" +
		// The names of jobs, pauses, calendars, resources, parameters and secrets, and what refers to them.
		`name names firstname to job jobs jobname jobsadded memberof culprit behind path unmeasured dependents waitsfor awaited
		pause pauses pausedby skippedpause failurepause endedpauses heldby only except dates resource uses has used resources
		leaked slots slotsof from secret secrets slashparams withheld partial defaulted wanted walk ref fills of restored.changed ` +
		// Members, their tags and their users.
		`member members frommember tomember leader previousleader active server worker workers led successor chosen reached
		cutoff byname heardearly leftns leasesleftns ranon seenby prefers absent home away expected previous reportedaway
		bothsides groups silent copies tags avoids executor executors formerexecutors runas onlysu user ` +
		// People, scopes and tokens. A hash is that of a random key.
		`scope scopes notifies who person way by group aliases addresses pipelines readtokens revokeby tokenname quotas
		hash keyhash uuidhash uuid withoutmark ` +
		// Schedules.
		`schedule timezone zone zones finishby ` +
		// Words of Orrery's own.
		`actor fromactor toactor replyto kind kinds reason reasons skippedreason cancelling code action actions state status sort
		attention cause held trouble reach severity pair counts addressing sse ` +
		// Ids, and the keys and files of bookings. They are part of the state's keys.
		`id requestid request cluster clusters formerclusters boot bootid recordedbootid start starts news noted asked key otherkey
		afterkey booking repairsbooking pattern remembered receiver receivers lines settled toldto toldreceivers incident ended
		ending after prefix searched computedfor queues shape shapes full writer next lastfile remove renew release`,
	byName: `params plain values results sealed sealedresults later changed claims problems watchproblems byjob reported
		runattempt.secrets notification.secrets watchedtrigger.secrets`,
	blanked:   `url payload notify host hosts calls host.name issuer output stdout excerpt content`,
	asOptions: `executorconfig config processors options headers`,
	asLabels:  `labels metadata`,
	asEntry:   `committed.entry`,
	asRecords: `executorboot.records`,

	substituted: `author.from pingrequest.from pipelinerun.actor pipelinerun.id`,
})

func byField(lists map[treatment]string) map[string]treatment {
	all := map[string]treatment{}
	for t, names := range lists {
		for name := range strings.FieldsSeq(names) {
			all[name] = t
		}
	}
	return all
}

// treatmentOf returns the treatment of a field of a type, whose name may begin with its package.
func treatmentOf(in, field string) treatment {
	field = strings.ToLower(strings.ReplaceAll(field, "_", ""))
	if t, isListed := treatments[strings.ToLower(in[strings.LastIndexByte(in, '.')+1:])+"."+field]; isListed {
		return t
	}
	return treatments[field]
}

// publicLabels decide what a job may do.
var publicLabels = []string{job.ScopeKey}

// publicOptions control how a job runs, not what it does. Masking would make them invalid. A pattern of files is
// matched against paths, which are shown.
var publicOptions = listPublicOptions()

func listPublicOptions() map[string]bool {
	all := map[string]bool{option.TriggerFile: true, "su": true, "mem_limit_kb": true}
	for _, set := range slices.Concat(option.ExecutorSets(), option.ProcessorSets(), option.TriggerSets()) {
		for _, o := range set.Options {
			switch o.Kind {
			case option.KindSwitch, option.KindShell, option.KindDuration, option.KindSize, option.KindNumber,
				option.KindWord, option.KindMethod, option.KindCodes, option.KindStatuses:
				all[o.Name] = true
			}
		}
	}
	return all
}
