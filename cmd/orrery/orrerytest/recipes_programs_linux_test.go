package orrerytest

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/network/networktest"
)

// These tests follow the pages on other programs: Python, Vault and SSH.

// script writes a shell script in which DIR stands for the recipe's directory.
func (r *recipe) script(name, text string) {
	r.write(name+".txt", "#!/bin/sh\n"+strings.ReplaceAll(text, "DIR", r.dir)+"\n")
	r.shell(fmt.Sprintf("install %[1]s.txt %[1]s", name)) // a file that this process wrote may be busy in its children
}

func TestRecipeRunsPython_long(t *testing.T) {
	longtest.Only(t)
	const python = "/usr/bin/python3"
	if _, err := os.Stat(python); err != nil {
		longtest.Missing(t, "python", err)
	}
	r := followText(t, repoFile(t, "docs/jobs/python.md"))
	r.start(keysOf(t, "tags: {app: report}"))
	r.shell(python + " -m venv --without-pip venv")
	_, script := r.next("python")
	r.write("report.py", script)
	r.save("/srv/report", r.dir)
	r.enter(`report of \d{4}-\d\d-\d\d for globex`, `rows\W+42`)

	_, handler := r.next("python")
	r.write("report.py", handler+`
import time
try:
    print("working")
    time.sleep(600)
finally:
    open("cleaned", "w").write("yes")
`)
	id := r.id("job run report")
	r.until("execution logs "+id, "working")
	r.do("execution cancel " + id)
	r.untilFile("cleaned", "yes")
}

func TestRecipeReadsVault_long(t *testing.T) {
	longtest.Only(t)
	r := followText(t, repoFile(t, "docs/jobs/vault.md"))
	r.start(nil)
	r.script("vault", `[ "$VAULT_TOKEN" = token-of-vault ] && cat DIR/password`)
	r.script("pg_dump", `echo "with:$PGPASSWORD" | tee -a DIR/dumps`)
	r.text = strings.NewReplacer("vault kv", r.dir+"/vault kv", "pg_dump", r.dir+"/pg_dump").Replace(r.text)
	r.env = append(r.env, "VAULT_TOKEN=token-of-vault")

	r.write("password", "first-password")
	r.save()
	r.enter()
	r.pipe("", "secret set shop-db", exit.Usage, "empty")
	if output := r.do("job run backup --wait", "with:"); strings.Contains(output, "first-password") {
		t.Errorf("the copied secret is not masked: %s", output)
	}

	r.write("password", "second-password")
	r.write("vault-token", "token-of-vault\n")
	r.save("retries: 3", "retries: 0")
	r.enter("with:second-password")

	r.remove("password")
	r.pipe("", "job run backup --wait", exit.Failed)
	r.untilFile("dumps", "with:first-password", "with:first-password", "with:second-password")
}

func TestRecipeRunsOverSSH_long(t *testing.T) {
	longtest.Only(t)
	longtest.NeedRoot(t)
	r := followText(t, repoFile(t, "docs/jobs/ssh.md"))
	r.start(keysOf(t, "tags: {reaches: db1}"))
	here := []string{"ssh ", "ssh -F " + r.startSSH() + " ", "/usr/local/bin", r.dir, "/run/lock/", r.dir + "/lock-"}
	r.script("vacuum", "echo start >>DIR/log; while [ -e DIR/busy ]; do sleep 0.1; done; echo end >>DIR/log")
	r.save(here...)
	r.enter()

	// The command outlives its execution, and only the lock prevents a second one.
	r.write("busy", "")
	id := r.id("job run vacuum")
	r.untilFile("log", "start", "end", "start")
	r.do("execution cancel " + id)
	r.latest("vacuum", "cancelled")
	r.pipe("", "job run vacuum --wait", exit.Failed, "failed to get lock")
	r.remove("busy")
	r.untilFile("log", "start", "end", "start", "end")

	r.script("purge", `echo "purged <$1>"`)
	r.save(here...)
	r.enter("purged <O'Neil; Sons>")
}

// startSSH starts an SSH server on loopback, and returns the path of a client's configuration that calls it db1.
func (r *recipe) startSSH() string {
	const sshd = "/usr/sbin/sshd"
	if _, err := os.Stat(sshd); err != nil {
		longtest.Missing(r, "sshd", err)
	}
	address := networktest.Address(r)
	host, port, _ := net.SplitHostPort(address)
	r.shell(`mkdir -p /run/sshd; ssh-keygen -q -t ed25519 -N '' -f key; echo "* $(cat key.pub)" >known_hosts`)
	r.write("sshd_config", fmt.Sprintf(`ListenAddress %s
HostKey %[2]s/key
AuthorizedKeysFile %[2]s/key.pub
AuthenticationMethods publickey
StrictModes no
PidFile none
SetEnv HOME=%[2]s
`, address, r.dir))
	r.write("ssh_config", fmt.Sprintf(`HostName %s
Port %s
IdentityFile %[3]s/key
UserKnownHostsFile %[3]s/known_hosts
`, host, port, r.dir))
	server := exec.CommandContext(r.Context(), sshd, "-D", "-f", r.dir+"/sshd_config")
	if err := server.Start(); err != nil {
		r.Fatal(err)
	}
	r.Cleanup(func() { _ = server.Wait() })
	config := r.dir + "/ssh_config"
	r.poll(func() error { return exec.Command("ssh", "-F", config, "-o", "BatchMode=yes", "db1", "true").Run() })
	return config
}
