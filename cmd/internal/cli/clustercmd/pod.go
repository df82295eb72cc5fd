package clustercmd

import (
	"context"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/command"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/output"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/prompt"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/pod"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/pod/sweep"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/kube"
)

// PodCommand returns `orrery pod`, whose subcommands talk to Kubernetes and not to a member.
func PodCommand() *cobra.Command {
	return command.Group("pod", "List and delete the Kubernetes pods of jobs", podListCommand(), podDeleteCommand())
}

// podFlags holds the flags that say how to reach Kubernetes, and which pods to select.
type podFlags struct {
	namespace, kubeconfig string
	sweep.Selection
}

func (f *podFlags) addFlags(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.StringVar(&f.namespace, "namespace", "", "the namespace of the pods, as in the key kubernetes-namespace")
	flags.StringVar(&f.kubeconfig, "kubeconfig", "", "kubeconfig file (default: use this pod's service account)")
	flags.StringVar(&f.Cluster, "cluster", "", "only the pods of the Orrery cluster with this id, as pod list shows it")
	flags.StringVar(&f.Member, "member", "", "only the pods of this member")
	flags.StringArrayVar(&f.StatefulSets, "statefulset", nil,
		"only the pods of the members in this StatefulSet, as NAMESPACE/NAME; may be repeated")
}

var statefulSetForm = regexp.MustCompile(`^[a-z0-9-]+/[a-z0-9.-]+$`)

// connect checks the flags, reads the credentials for Kubernetes, and returns the selected namespace. The caller must
// close its Client.
func (f *podFlags) connect() (pod.Namespace, error) {
	if err := kube.CheckNamespace(f.namespace); err != nil {
		return pod.Namespace{}, exit.Usagef("--namespace %q: %v", f.namespace, err)
	}
	for _, set := range f.StatefulSets {
		if !statefulSetForm.MatchString(set) {
			return pod.Namespace{}, exit.Usagef("--statefulset %q: expected NAMESPACE/NAME, such as ops/orrery", set)
		}
	}
	client, err := kube.Connect(f.kubeconfig)
	if err != nil {
		return pod.Namespace{}, fmt.Errorf("--kubeconfig: %w", err)
	}
	return pod.Namespace{Client: client, Name: f.namespace}, nil
}

// podRow is a pod as the command line shows it.
type podRow struct {
	Name     string `json:"name"`
	Job      string `json:"job"`
	Attempt  string `json:"attempt"`
	State    string `json:"state"`
	ExitCode *int   `json:"exit_code,omitempty"`
	Member   string `json:"member"`
	Cluster  string `json:"cluster"`
}

func podRowOf(p *pod.Pod) podRow {
	owner, _ := p.Owner()
	row := podRow{
		Name: p.Metadata.Name, Job: owner.Job, Attempt: owner.Attempt.String(),
		Member: owner.Member, Cluster: owner.Cluster,
	}
	switch {
	case p.Ended():
		row.State = p.Outcome()
	case p.Deleted():
		row.State = "stopping"
	case p.Gated():
		row.State = "gated"
	default:
		row.State = strings.ToLower(p.Status.Phase)
	}
	if code, exited := p.ExitCode(); exited {
		row.ExitCode = &code
	}
	return row
}

func (r podRow) exitCell() string {
	if r.ExitCode == nil {
		return "-"
	}
	return strconv.Itoa(*r.ExitCode)
}

func podTable(rows []podRow) printer.Table {
	t := printer.Table{Columns: []string{"NAME", "JOB", "ATTEMPT", "STATE", "EXIT", "MEMBER", "CLUSTER"}}
	for _, r := range rows {
		t.Add(r.Name, r.Job, r.Attempt, r.State, r.exitCell(), r.Member, r.Cluster)
	}
	return t
}

func podListCommand() *cobra.Command {
	var f podFlags
	var out output.Flags
	cmd := &cobra.Command{
		Use:   "list",
		Short: "List the pods of jobs in a namespace",
		Long: "List the pods of jobs in a namespace. The command queries Kubernetes directly, so it also shows exit codes\n" +
			"that a failed member has not reported.",
		Example: "  orrery pod list --namespace jobs --kubeconfig ~/.kube/config",
		Args:    command.CheckArgs(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			namespace, err := f.connect()
			if err != nil {
				return err
			}
			defer namespace.Client.Close()
			return output.Show(cmd, out, func(ctx context.Context) (rows []podRow, err error) {
				pods, err := f.List(ctx, namespace)
				for _, p := range pods {
					rows = append(rows, podRowOf(p))
				}
				return rows, err
			}, podTable)
		},
	}
	f.addFlags(cmd)
	out.AddTo(cmd, true)
	return cmd
}

func podDeleteCommand() *cobra.Command {
	var f podFlags
	var settle time.Duration
	var yes bool
	cmd := &cobra.Command{
		Use:   "delete",
		Short: "Delete the pods of a cluster that is gone",
		Long: "Delete the pods of an Orrery cluster that is gone, and remove their finalizers. Running pods are stopped,\n" +
			"and no result is recorded. --cluster or --statefulset is required, since installations may share a\n" +
			"namespace. `pod list` with the same flags shows which pods would be deleted.\n\n" +
			"A running cluster deletes its own pods. If one of its members will not return, use `member delete`.",
		Example: "  orrery pod delete --namespace jobs --kubeconfig ~/.kube/config --statefulset ops/orrery",
		Args:    command.CheckArgs(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if f.Cluster == "" && len(f.StatefulSets) == 0 {
				return exit.Usagef(
					"no Orrery cluster is selected: expected --cluster with an id from pod list, or --statefulset",
				)
			}
			if settle < 0 {
				return exit.Usagef("--settle %s: expected 0 or more", settle)
			}
			namespace, err := f.connect()
			if err != nil {
				return err
			}
			defer namespace.Client.Close()
			question := "Delete the selected pods in " + f.namespace + ", including running ones?"
			if err := prompt.Confirm(cmd, yes, question); err != nil {
				return err
			}
			return purgePods(cmd, sweep.Purge{Pods: namespace, Selection: f.Selection, Settle: settle})
		},
	}
	f.addFlags(cmd)
	cmd.Flags().DurationVar(&settle, "settle", 0, "keep deleting until no pod has appeared for this long, in case members are still stopping")
	prompt.AddYesFlag(cmd, &yes)
	return cmd
}

// purgePods deletes the selected pods. It prints the exit code of each, because no cluster is left to record the
// results.
func purgePods(cmd *cobra.Command, purge sweep.Purge) error {
	deleted := 0
	purge.Removed = func(p *pod.Pod) {
		deleted++
		row := podRowOf(p)
		state := row.State
		if row.ExitCode != nil {
			state = "exit code " + row.exitCell()
		}
		fmt.Fprintf(cmd.OutOrStdout(), "deleted %s (attempt %s, %s)\n", row.Name, row.Attempt, state)
	}
	err := purge.Run(cmd.Context())
	if err == nil && deleted == 0 {
		fmt.Fprintf(cmd.ErrOrStderr(), "nothing to delete: the namespace %s has no matching pod\n", purge.Pods.Name)
	}
	return err
}
