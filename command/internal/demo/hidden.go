package demo

import (
	"context"
	"crypto/ed25519"
	"fmt"
	"net/http"
	"os/exec"
	"runtime"

	"github.com/scagent/scagent/agent/secret"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/membership/tracker"
)

// workersReady waits until the workers accept tasks, so it has to run before the tour.
var workersReady = newCheck("wait for the workers", command{
	line: `scagent submit -dry-run -expect 3 -all -func demo.words '"x"'`,
	want: `NAME .*\nw1 +yes .*\nw2 +yes .*\nw3 +yes .*`,
})

// hiddenChecks returns the checks that the tour doesn't show. Some use files that earlier ones create.
func hiddenChecks(goos string) []check {
	pick := chooser(goos)

	return []check{
		newCheck("run map in copies of a project", command{
			dir:  "project",
			line: `scagent map -project -shell ` + pick(`'cp page.txt {}.txt'`, `'copy page.txt {}.txt >nul'`) + ` ::: a b`,
		}),
		newCheck("upload a project's new files with the next job", command{
			dir:  "project",
			line: `scagent submit -project ` + pick(`ls`, `-shell 'dir /b'`),
			want: `a.txt\nb.txt\npage.txt`,
		}),
		newCheck("return the exit status of a failed command", command{
			line:   `scagent submit -on w2 -shell ` + pick(`'echo out; echo err >&2; exit 7'`, `'echo out& echo err>&2& exit 7'`),
			status: 7,
			want:   `out`,
		}),
		newCheck("stop a command that times out", command{
			line: pick(
				`scagent submit -timeout 300ms -shell 'echo started; exec sleep 60'`,
				`scagent submit -timeout 5s -shell 'echo started& ping -n 60 127.0.0.1 >nul'`),
			status: cmdutil.ExitTimeout,
			want:   `started`,
		}),
		newCheck("upload a file and download a result", command{
			line: `scagent submit -in DIR/in.txt -out out.txt -out-dir DIR -shell ` +
				pick(`'tr a-z A-Z < in.txt > out.txt'`, `'type in.txt > out.txt'`),
		}),
		newCheck("pass the downloaded result as standard input", command{
			line:  `scagent submit -stdin ` + pick(`-- cat`, `-shell 'find "work"'`),
			stdin: "out.txt",
			want:  pick(`SPREAD THE WORK`, `spread the work`),
		}),
		newCheck("run a setup once and give each task a copy", command{
			line: `scagent map -j 1 -on w1 ` + pick(
				`-setup 'echo prepared > notes' -shell 'echo {} >> notes; echo $(cat notes)' ::: a b`,
				`-setup 'echo prepared>notes' -shell 'echo {}>>notes& type notes' ::: a b`),
			want: pick(`prepared a\nprepared b`, `a\nb\nprepared\nprepared`),
		}),
		newCheck("fail if no worker matches a query", command{
			line:   `scagent submit -wait-workers 0s -where 'data.gpu == "h100"' -- true`,
			status: cmdutil.ExitOwn,
		}),
		newCheck("call a Go function on one worker", command{
			line: `scagent submit -func demo.words '"many hands make light work"'`,
			want: `5`,
		}),
		newCheck("call a Go function on all workers", command{
			line: `scagent submit -all -func demo.words '"one two three"'`,
			want: `w1: 3\nw2: 3\nw3: 3`,
		}),
		newCheck("fail if a Go function returns an error", command{
			line:   `scagent submit -func demo.words '""'`,
			status: 1,
		}),
		newCheck("run a script", command{
			line: `scagent submit -on w1 -file ` + pick(`DIR/greet.sh you`, `DIR/greet.bat you`),
			want: `hello you, says a file on w1`,
		}),
		newCheck("call a JavaScript function", command{
			line: `scagent submit -js 'function(a, b) { console.log("Hello %s!", a); return b }' '"distributed world"' '"hmm"'`,
			want: `"hmm"\nHello distributed world!`,
		}),
	}
}

// gitCommand returns the command that uses the repository from makeRepository.
func gitCommand(goos string) command {
	return command{
		line: `scagent submit -on w3 -git ` + chooser(goos)(
			`file://DIR/repository -ref v1.1 -- sh hello.sh git`,
			`DIR/repository -ref v1.1 -- ./hello.bat git`),
		want: `hello git, this is 1.1`,
	}
}

func (d *demo) runHiddenChecks(ctx context.Context) {
	for _, c := range hiddenChecks(runtime.GOOS) {
		d.runCheck(ctx, c, hidden)
	}
	d.checkGit(ctx)
	d.verify(ctx, "get the tracker's list of hosts over HTTP", func() error { return d.listTracker(ctx) })
}

func (d *demo) checkGit(ctx context.Context) {
	const name = "run a command in a git repository"
	if _, err := exec.LookPath("git"); err != nil {
		d.results.skip(name, "git isn't installed")
		return
	}

	d.verify(ctx, name, func() error {
		if err := makeRepository(ctx, d.dir); err != nil {
			return err
		}
		_, err := d.execute(ctx, d.pool, gitCommand(runtime.GOOS), hidden)
		return err
	})
}

func (d *demo) listTracker(ctx context.Context) error {
	chain, err := secret.Load(d.pool.secretFile())
	if err != nil {
		return err
	}
	_, key, _ := ed25519.GenerateKey(nil) // never fails
	keys, err := secret.NewKeyring(secret.Config{Chain: chain, Key: key})
	if err != nil {
		return err
	}

	client := &http.Client{Transport: &http.Transport{TLSClientConfig: keys.Client("http/1.1", ""), DisableKeepAlives: true}}
	hosts, err := tracker.List(ctx, client, "https://"+d.pool.agents[0].Self().AddrPort.String())
	if err == nil && (len(hosts.Workers) != 3 || len(hosts.Masters) != 1) {
		err = fmt.Errorf("expected 1 master and 3 workers, got %d and %d", len(hosts.Masters), len(hosts.Workers))
	}
	return err
}
