//go:build integration

package scenarios

import (
	"fmt"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
)

// hangUp ends the terminal of a command.
func (c *terminal) hangUp() {
	c.signals <- syscall.SIGHUP
	<-c.status
}

// writeNamed writes files that contain their names.
func (p *savingPool) writeNamed(names ...string) {
	for _, name := range names {
		p.must(os.WriteFile(name, []byte(name), 0o600))
	}
}

func (p *savingPool) restartSubmitter() {
	p.Kill(submitter)
	p.Restart(p.t, submitter)
	p.api = p.Agent(submitter).APIHandler()
	p.WaitMembers(p.t)
}

func TestRetrySendsFileThatWasMissing(t *testing.T) {
	inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
		p.writeNamed("here")
		c := p.open("map -in {}:state train ::: missing here")
		p.next("here").exit <- 0
		<-c.status

		p.wantSaid(1, "wait last", "missing")
		p.wantSaid(1, "retry -wait last", "-in: ")

		p.writeNamed("missing")
		p.run(0, "retry last")
		p.next("missing").exit <- 0
		p.run(0, "attach last")
	})
}

func TestRetryFinishesListOfClosedTerminal(t *testing.T) {
	for _, source := range []string{"::: a b c d", ":::: list"} {
		t.Run(source, func(t *testing.T) {
			inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
				p.writeNamed("a", "b", "c", "d")
				p.must(os.WriteFile("list", []byte("a\nb\nc\nd\n"), 0o600))
				p.must(os.WriteFile("shared", make([]byte, 1<<20), 0o600))

				// With -json and -halt, no task is sent ahead.
				c := p.open("map -k -j 1 -json -halt soon,fail=9 -in shared -in {}:state train {} " + source)
				p.next("a").exit <- 0
				p.next("b")
				c.hangUp()

				p.restartSubmitter()
				p.wantSaid(0, "status last", "1/4 done, 1 cancelled, 2 not submitted")
				if got := p.scagent("attach", "last"); got.status == 0 || !strings.Contains(got.stderr, "2 more inputs were never submitted") {
					t.Errorf("attach = %+v, want a failure that names the rest", got)
				}

				p.writeNamed("shared")
				p.run(0, "retry last")
				for _, input := range []string{"b", "c", "d"} {
					r := p.next(input)
					if n := len(r.read("shared")); n != 1<<20 {
						t.Errorf("the shared file of %s has %d bytes, want that of the submission", input, n)
					}
					r.exit <- 0
				}

				p.run(0, "attach -joblog log last")
				p.wantSaid(0, "status last", "4/4 done, 1 retry")
				p.wantSaid(0, "retry last", "nothing to retry")

				log, _ := os.ReadFile("log")
				if want := `\n1\t.* a\n2\t.* b\n3\t.* c\n4\t.* d\n$`; !regexp.MustCompile(want).Match(log) {
					t.Errorf("the joblog is %q, want %q", log, want)
				}
			})
		})
	}
}

func TestRetryReadsUnsentFilesOnlyForTheirPlace(t *testing.T) {
	for name, leave := range map[string]func(*savingPool){
		"directory": func(p *savingPool) { p.t.Chdir(p.t.TempDir()) },
		"user": func(p *savingPool) {
			own := p.api
			p.api = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				own.ServeHTTP(w, r.WithContext(api.WithUser(r.Context(), namedCaller("other"))))
			})
		},
	} {
		t.Run(name, func(t *testing.T) {
			inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
				p.run(1, "map -in {} train ::: private")

				id := regexp.MustCompile(`\w{26}`).FindString(p.run(0, "status last"))

				leave(p)
				p.writeNamed("private")
				for range 2 { // a retry does not make its user the submitter
					p.wantSaid(1, "retry -wait "+id, "its files weren't uploaded, so run scagent retry as")
				}
			})
		})
	}
}

type namedCaller string

func (c namedCaller) User() string { return string(c) }

func TestCompleteJobDropsItsList(t *testing.T) {
	inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
		c := p.open("map -j 1 train ::: a b")
		first := p.next("")
		p.wantCopiesOn(submitter, 1)

		first.exit <- 0
		p.next("").exit <- 0
		<-c.status
		p.wantCopiesOn(submitter, 0)
	})
}

func TestResumeContinuesFromCheckpointOfEqualTask(t *testing.T) {
	for name, c := range map[string]struct{ flags, file, from, said string }{
		"equal":          {flags: "-resume", file: "code", from: "half"},
		"other limit":    {flags: "-resume -timeout 1h", file: "code", from: "half"},
		"other variable": {flags: "-resume -env A=1", file: "code", said: "won't resume from their checkpoints"},
		"other file":     {flags: "-resume", file: "edit", said: "won't resume from their checkpoints"},
		"new joblog":     {file: "code"},
	} {
		t.Run(name, func(t *testing.T) {
			inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
				const line = "map -joblog log -in code -checkpoint state -checkpoint-every 10s %s train ::: a"

				p.writeNamed("code")
				first := p.open(fmt.Sprintf(line, ""))
				p.next("").write("state", "half")
				awaitCopy()
				first.hangUp()
				p.restartSubmitter()

				p.must(os.WriteFile("code", []byte(c.file), 0o600))
				second := p.open(fmt.Sprintf(line, c.flags))
				p.next(c.from)
				second.hangUp()
				if !strings.Contains(second.Err.String(), c.said) {
					t.Errorf("map says %q, want %q", &second.Err, c.said)
				}

				third := p.open(fmt.Sprintf(line, c.flags+" -resume"))
				p.next(c.from).exit <- 0
				<-third.status
			})
		})
	}
}

func TestMapWithKeyFollowsEarlierJob(t *testing.T) {
	inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
		const line = "map -key k train ::: a"

		first := p.open(line)
		p.next("")
		first.hangUp()
		p.run(130, "wait last")

		second := p.open(line)
		p.next("").exit <- 0
		<-second.status
		p.wantSaid(0, line, "has the same -key")
	})
}

func TestMapRunsFileForEachInput(t *testing.T) {
	inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
		p.must(os.WriteFile("work.sh", []byte("#!/bin/sh\n"), 0o700))
		p.wantSaid(0, "map -dry-run -file work.sh first ::: 1 b", "./work.sh first 1\n./work.sh first b")

		p.run(0, "map -detach -at +1h -file work.sh first ::: b")
		p.wantSaid(0, "status -json last", "work.sh first b")
	})
}

func TestRetryKeepsOrderOfItsJob(t *testing.T) {
	inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
		p.run(2, "map -k -in {} train ::: a b")
		p.writeNamed("a", "b")

		c := p.open("retry -wait last")
		both := []*trainer{p.next(""), p.next("")}
		slices.SortFunc(both, func(a, b *trainer) int { return b.index - a.index })
		for _, r := range both {
			fmt.Fprintln(r.stdout, r.index)
			r.exit <- 0
			time.Sleep(time.Second)
		}

		if status := <-c.status; status != 0 || c.Out.String() != "0\n1\n" {
			t.Errorf("retry = %d, %q; want the outputs in order", status, &c.Out)
		}
	})
}

// lateAnswer delays what a handler writes.
type lateAnswer struct{ http.ResponseWriter }

func (w lateAnswer) Unwrap() http.ResponseWriter { return w.ResponseWriter }

func (w lateAnswer) Write(b []byte) (int, error) {
	time.Sleep(time.Second)
	return w.ResponseWriter.Write(b)
}

func TestSignalCancelsMapWithKeyBeforeItsIDHasArrived(t *testing.T) {
	inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
		late := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { p.api.ServeHTTP(lateAnswer{w}, r) })
		console := p.console(submitter, "")
		console.FindAgent = func(string) (*client.Client, error) { return client.ForHandler(late), nil }

		c := openOn(console, "map -key k train ::: a")
		p.next("")
		c.hangUp()

		time.Sleep(time.Minute)
		p.wantSaid(0, "status last", "cancelled")
	})
}
