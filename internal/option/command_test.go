package option

import (
	"strings"
	"testing"

	"pgregory.net/rapid"

	_ "github.com/orrery-scheduler/orrery/internal/fixedseed"
)

func TestNeedsShell(t *testing.T) {
	tests := map[string]string{ // the operator; "": none
		// Commands that need a shell.
		"cp a b > /dev/null 2>&1":                  ">",
		"cp a b 2>/dev/null":                       ">",
		"backup.sh >>/var/log/backup.log":          ">",
		"mysql shop <dump.sql":                     "<",
		"cat <<EOF\nx\nEOF":                        "<",
		"ps aux | grep x":                          "|",
		"ps aux|wc -l":                             "|",
		"curl -s http://localhost/install.sh|sh":   "|",
		"pgrep x || x &":                           "|",
		"nohup server &":                           "&",
		"nohup server&":                            "&",
		"make && make install":                     "&",
		"run &>/dev/null":                          "&",
		"echo a; echo b":                           ";",
		"echo a;echo b":                            ";",
		"echo a\necho b":                           "newline",
		"# nightly\nbackup":                        "#",
		"backup # nightly":                         "#",
		"tar czf b-$(date +%F).tgz /data":          "$(",
		`tar czf "b-$(date +%F).tgz" /data`:        "$(",
		"echo `hostname`":                          "`",
		"ls $HOME":                                 "$HOME",
		`ls "${dir}/x"`:                            "${",
		"ls $dir/x":                                "$dir",
		"ls ~/backup":                              "~",
		"ls ~backup/x":                             "~",
		"rm -f /tmp/cache/*":                       "*",
		"rm -f *.log":                              "*",
		"sudo -n rm -f *.log":                      "*",
		"cat part-?":                               "?",
		"gzip /var/log/app.[0-9]":                  "[0-9]",
		"run-parts /etc/*/daily":                   "*",
		"cd /srv/app":                              "cd",
		"exit 1":                                   "exit",
		"PGPASSWORD=secret pg_dump shop":           "PGPASSWORD=",
		"(sleep 1)":                                "(",
		"if true; then echo yes; fi":               "if",
		"grep -c error /var/log/syslog > /tmp/n":   ">",
		"sed -i s/a/b/ f;ls":                       ";",
		"find / -exec ls {} ; ; ls":                ";",
		"grep $USER /etc/passwd":                   "$USER",
		"find /tmp -name *.tmp -delete > /tmp/log": ">",

		`sh -c "ls $HOME" > /tmp/list`: ">",
		`python3 x.py "$HOME"`:         "$HOME",

		// Arguments that the program interprets itself.
		`bash -c "for f in $HOME/*; do ls $f; done"`:       "",
		`sudo -u bob /bin/bash -lc "echo $(whoami)"`:       "",
		`docker exec web sh -c "echo $PATH"`:               "",
		`su - bob -c "cd $HOME && ./run"`:                  "",
		`ssh host "df -h $HOME | tail -1"`:                 "",
		"node -e \"console.log(`${process.pid}`)\"":        "",
		"python3.11 -c \"print('$HOME')\"":                 "",
		"date":                                             "",
		"":                                                 "",
		"echo 'a > b | c & d; $HOME `x` * ~'":              "",
		`echo "a > b | c & d; * ~ 5 $"`:                    "",
		`echo a \> b \| c \& d \; \$HOME \* \~`:            "",
		"curl http://localhost/?a=1&b=2;c=3":               "",
		"curl http://localhost/*/[1-5]?x":                  "",
		"curl -H Accept:*/* http://localhost/?a=1&b=2":     "",
		"curl -d a=1&b=2 localhost":                        "",
		"curl -H Accept:text/html;q=0.9 localhost":         "",
		"find /tmp -mtime +7 -exec rm {} ;":                "",
		`find /tmp -mtime +7 -exec rm {} \;`:               "",
		"find /var/log -name *.log -delete":                "",
		"find . ( -name a -o -name b )":                    "",
		"aws s3 sync . s3://b --exclude * --include *.jpg": "",
		"rsync -a --exclude=/proc/* / /backup":             "",
		"grep -E error|warn /var/log/syslog":               "",
		"sed -i s/a/b/;s/c/d/ file":                        "",
		"awk /x/&&$1>5 file":                               "",
		"expr 2 * 3":                                       "",
		"pip install requests>=2.0":                        "",
		"git commit --author=Bob<bob@example.org>":         "",
		"notify #ops done":                                 "",
		"git show HEAD~1":                                  "",
		"mysql -ppa$word -e \"DELETE FROM `user`\"":        "",
		"mongosh --eval db.x.find({a:{$gt:1}})":            "",
		"echo costs $5":                                    "",
		"docker run \\\n--rm image":                        "",
		"docker run\n  --rm\n  image\n":                    "",
		"docker run\n--rm":                                 "",
		"date\r\n":                                         "",
		"\n date \n":                                       "",
		"echo it's open":                                   "",
		"cp x{,.bak}":                                      "",
	}
	for command, want := range tests {
		if got, ok := NeedsShell(command); got != want || ok != (want != "") {
			t.Errorf("%q: got %q, %v; want %q", command, got, ok, want)
		}
	}
}

// Text in single quotes never needs a shell.
func TestQuotesNeedNoShell(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		text := strings.ReplaceAll(rapid.String().Draw(t, "text"), "'", "")
		if operator, ok := NeedsShell("echo '" + text + "'"); ok {
			t.Fatalf("%q needs a shell for %q", text, operator)
		}
	})
}
