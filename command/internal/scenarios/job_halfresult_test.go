//go:build integration

package scenarios

import (
	"math"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/command"
	"github.com/scagent/scagent/test/harness/suite"
)

// endNext lets the next program write a file, unless its name is empty, and exit.
func (p *savingPool) endNext(name string, status int) {
	r := p.next("")
	if name != "" {
		r.write(name, "result")
	}
	r.exit <- status
}

func TestLogsAndFetchSayHowMuchOfListIsMissing(t *testing.T) {
	inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
		c := p.open("map -j 1 -out {} train ::: a b c d")
		p.endNext("a", 0)
		p.next("")
		p.wantSaid(0, "logs -q last", "3 of 4 results")

		c.hangUp()
		time.Sleep(time.Minute)
		for _, line := range []string{"logs -q last", "logs -f last", "fetch -q last"} {
			p.wantSaid(0, line, "missing 3 of 4 results, because tasks were cancelled")
		}
	})
}

func TestRetryWaitWritesUnreceivedFilesButOverNoNewerOne(t *testing.T) {
	inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
		p.writeNamed("older", "newer")
		p.must(os.Chtimes("older", time.Time{}, time.Unix(1, 0)))
		p.must(os.Chtimes("newer", time.Time{}, time.Unix(math.MaxInt32, 0)))

		p.run(0, "map -detach -j 1 -out {} train ::: absent older newer failed")
		for _, name := range []string{"absent", "older", "newer"} {
			p.endNext(name, 0)
		}
		p.endNext("", 1)
		p.run(1, "wait last")

		go p.succeed(1, "failed")
		p.wantSaid(0, "retry -q -wait last", "kept newer")
		p.wantFiles(map[string]string{"absent": "result", "older": "result", "newer": "newer", "failed": "result"})
	})
}

func TestOutDirOfRetryGetsOnlyItsRound(t *testing.T) {
	inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
		p.run(0, "map -detach -j 1 -out {} train ::: earlier failed")
		p.endNext("earlier", 0)
		p.endNext("", 1)
		p.run(1, "wait last")

		go p.succeed(1, "failed")
		p.wantSaid(0, "retry -q -wait -out-dir r last", "1 earlier task with: scagent fetch -out-dir r")
		if files, _ := os.ReadDir("r"); len(files) != 1 || files[0].Name() != "failed" {
			t.Errorf("-out-dir has %v, want only the file of the round", files)
		}
	})
}

func TestRetryWaitDoesNotWriteReceivedFilesAgain(t *testing.T) {
	for _, flags := range []string{"", "-detach"} {
		t.Run(flags, func(t *testing.T) {
			inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
				c := p.open("map -j 1 -out {} " + flags + " train ::: used failed")
				p.endNext("used", 0)
				p.endNext("", 1)
				<-c.status
				if flags != "" {
					p.run(1, "attach last")
				}
				p.must(os.Remove("used"))

				go p.succeed(1, "failed")
				p.run(0, "retry -wait last")
				p.must(os.Remove("failed"))

				p.run(0, "retry -wait last")
				p.wantFiles(nil)
			})
		})
	}
}

func TestSuccessOfPipeOutlastsItsAgent(t *testing.T) {
	retain := suite.Amount(5*time.Minute, time.Hour)

	inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
		go p.succeed(2)
		c := p.console(submitter, "a\nb\n")
		if status := command.Run(&c.Env, strings.Fields("map -pipe -N 1 train")); status != 0 {
			t.Fatalf("map ends with %d: %s", status, c.Err.String())
		}

		p.restartSubmitter()
		p.run(0, "wait last")
		p.wantSaid(0, "status last", "2/2 done")
		p.wantSaid(1, "logs last", "didn't keep the results")
		p.wantSaid(125, "attach last", "didn't keep the results")

		time.Sleep(2 * retain)
		p.restartSubmitter()
		p.run(1, "status last")
	}, func(_ int, cfg *agent.Config) { cfg.Retain = retain })
}

func TestRetryWaitAndFetchFailIfUnreceivedFileIsGone(t *testing.T) {
	inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
		p.run(0, "map -detach -j 1 -out {} train ::: large failed")
		r := p.next("")
		r.write("large", strings.Repeat("precious", 1<<14))
		r.exit <- 0
		p.endNext("", 1)
		p.run(1, "wait last")
		p.harmBlobsWith("precious", os.Remove)

		go p.succeed(1, "failed")
		p.wantSaid(125, "retry -wait last", "no longer has the files of 1 task")
		p.wantSaid(1, "fetch last", "no longer has the files of 1 task")
	})
}
