package search

const (
	// silence cuts a member off from the leader, in one of the ways that a lease must survive.
	silence = "{partition that-member {¦|¦|>} rest|partition rest > that-member|partition that-member, leader ¦ rest|" +
		"clog rest > that-member|clog that-member > rest|{pause|crash|power-loss} that-member}"

	// aroundLostAfter is how long that lasts: a little less than lost_after, about as long, or much longer.
	aroundLostAfter = "for {12s..25s|24s..36s|35s..90s|35s..90s}"

	newLeader = "{crash leader for 1s..20s|transfer-leader|pause leader for 3s..40s|partition leader ¦ rest for 5s..50s}"
	shift     = "{ahead|behind} {1s..4s|5s..50s|1m..5m|1h..2d}"
	reboot    = "{crash|crash|power-loss}"
)

// leased are the reasons why the end of a lease must end a process. A job has one at a time, since each would hide a
// mistake in the others.
const leased = "{retries {1|1|2} backoff 1s|retries 1 backoff 1s|overlap {skip|queue|replace}|overlap allow max-parallel {1|2}|each 3 parallel 1}"

// troubles are the topics of what goes wrong. Any scenario with faults may also have some from [mutator.drawFault].
var troubles = []*topic{
	{
		name: "leases", weight: 7, worker: true,
		roles: []role{ // their attempts outlast a lease
			{"long", []string{"takes 55s..75s", "{|ignores term|ignores term}", "start-deadline 10s", leased}},
			{"long", []string{
				"takes {20s..30s|45s..70s}", "{|ignores term}", "start-deadline 10s", "{|" + leased + "|" + leased + "}",
				"{|on-lost {retry|fail|wait}}", "{||delivery at-least-once}",
			}},
		},
		plots: []template{
			{6, longJob, "at {1st starting|2nd starting|2nd assigning|3rd leasing|12th leasing|40th leasing} <job> " + silence + " " + aroundLostAfter},
			{3, longJob, "at {1st|2nd} starting <job> partition that-member ¦ rest for 50s..90s"},
			{
				3, longJob, // something else happens while the lease runs out
				"at starting <job> partition that-member {¦|>} rest " + aroundLostAfter + " // at {3s|12s|25s} after starting <job> {" +
					newLeader + "|" + newLeader + "|crash that-member for 1s..5s|jump {that-member|leader|all} " + shift + "|put <edited>|cancel <job>}",
			},
			{1, longJob, "at <now> put <edited> // at <soon> partition runner of <job> ¦ rest " + aroundLostAfter},
			{
				2, longJob, // grants arrive late, and then no more
				"at starting <job> clog rest > that-member for 5s..15s // at {1s|3s} after starting <job> partition that-member > rest for 35s..90s",
			},
			{
				2, longJob, // a lease outlasts the setting under which it was granted
				"at 5s put cluster lost-after 90s // at starting <job> partition that-member ¦ rest for 70s // " +
					"at 3s after starting <job> put cluster lost-after 25s{| // at 6s after starting <job> " + newLeader + "}",
			},
			{
				2, anyJob, // an edit gives a running attempt a reason to be leased
				"job edited every 25s takes 80s on server=false start-deadline 10s // " +
					"at 1s after starting edited put edited every 10s takes 80s start-deadline 10s " + leased +
					" // at {1050ms|5s|5s} after starting edited " + silence + " for 50s..70s",
			},
			{1, longJob, "at <now> {leave|namesake} runner of <job> for 5s..50s"},
			{1, longJob, "at <now> partition <last> ¦ rest for 90s // at <later> namesake <last> for 40s // about every 40s cancel <job>"},
		},
		faults: []template{
			{10, longJob, "at {1st|2nd} losing <job> {heal|" + newLeader + "}"},
			{15, longJob, "at {1st|2nd} losing <job> {repair <job>|repair <job> done|cancel <job>}"},
			{10, anyJob, "at 1s drift any {fast|slow} 0.1%"},
		},
	},
	{
		name: "clocks", percent: 8, weight: 3,
		roles: []role{{"often", []string{"misfire {skip|once|all}", "takes {1s|8s}"}}},
		faults: []template{
			{60, anyJob, "at <now> jump {all|all|majority} " + shift + " {|for 10s..1m}{| // at <soon> " + newLeader + "}"},
			{40, anyJob, "at <now> skew {leader|follower|any|runner} " + shift + " for 10s..1m{| // at <soon> " + newLeader + "}"},
			{20, anyJob, "at <now> " + reboot + " all for 16s..30s // at <soon> jump {all|server} " + shift},
			{20, timedJob, "at 30s jump all ahead 1m..3m for 20s..40s // at 110s rerun early <job>"},
			{15, anyJob, "at 2nd leading jump that-member " + shift + " for 30s // at <now> " + newLeader},
			{25, anyJob, "at <now>..<end> jump {all|majority} {ahead|behind} {20s|5m} for 2s..8s every 25s"},
		},
	},
	{
		name: "restarts", percent: 10, weight: 4,
		roles: []role{{"often", []string{"takes {4s|13s}", "{|retries 1 backoff 1s}"}}, {"boot", nil}},
		faults: []template{
			{60, localJob, "at {1st|2nd|4th} {assigning|starting|finishing} <job> " + reboot + " that-member for {100ms..2s|2s..20s}"},
			{40, localJob, "about every 30s " + reboot + " runner of <job> for 500ms..10s"},
			{30, anyJob, "at {|1s after} restarting {" + reboot + " that-member for 1s..5s|" + newLeader + "}"},
			{30, anyJob, "at <now> " + reboot + " {all|majority} for {2s..10s|20s..70s}"},
			{20, anyJob, "at <now> crash follower for 40s..70s // at 5s after restarting transfer-leader"},
			{20, anyJob, "about every 15s power-loss <last> for 1s..4s"},
		},
	},
	{
		name: "failovers", percent: 15, weight: 4,
		faults: []template{
			{60, anyJob, "about every {15s|40s} " + newLeader},
			{60, localJob, "at " + moment + " " + newLeader},
			{20, anyJob, "at {2nd|3rd} {leading|electing|snapshotting} {crash|pause} that-member for 1s..10s"},
			{10, anyJob, "at <now> {slow leader 12ms..20ms|disk-slow leader 150ms..400ms} for 20s..50s"},
			{
				25, anyJob, // an order is committed, but only the next leader can deliver it
				"job endless at 10s takes 10m deadline 9m // at <now> partition leader > runner of endless for 20s // " +
					"at <now> {cancel|delete} endless // at <soon> crash leader for 5s",
			},
		},
	},
	{
		name: "bad links", percent: 10, weight: 1,
		faults: []template{
			{60, anyJob, "sometimes drop {1%|5%} duplicate {1%|10%} {|delay 1ms..200ms}"},
			{50, localJob, "at {1st|3rd} {assigning|finishing} <job> {clog|partition} {that-member > rest|rest > that-member} for 1s..15s"},
		},
	},
	{ // More is open at once than the leader reads in one page.
		name: "crowds", weight: 1,
		lines:  []string{"job crowd at <time 0s> takes {100ms|1s} times 530 {|on role=web} start-deadline 1m"},
		faults: []template{{80, anyJob, "at {1st|100th} {firing|finishing} crowd " + newLeader}},
	},
	{
		name: "swarms", weight: 2,
		faults: []template{{100, anyJob, "about every {6s|15s} swarm"}},
	},
	{
		name: "clients", percent: 50,
		lines: []string{
			"clients {1|2} {get|run|put, get|put, delete, get|toggle, put|edit, put, run|run, cancel|list, clear|pause} rate {3|10|30}/m",
		},
	},
	{
		name: "divergence", percent: 5, weight: 1, excludes: []string{"restores"},
		faults: []template{{100, anyJob, "at <now> diverge {leader|follower}{| // at <soon> " + newLeader + "}"}},
	},
	{
		name: "restores", weight: 2, needs: []string{"bookings", "triggers"},
		excludes: []string{"remote workers"},
		roles:    []role{{"manual", []string{"takes 1s..4s", "params n=0"}}},
		faults: []template{
			{100, valuedJob, "about every 8s run <job> key r-* {|due <time 0s>} with n=*"},
			{100, anyJob, "at <now> save snapshot // at <later> {restore {||run-missed}|rebuild {||run-missed|keep-workers} for 1s..20s}"},
			{60, valuedJob, "about every 40s {release|discard} held <job>"},
		},
	},
}
