//go:build integration

package scenarios

import (
	"context"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks/store/blob"
	"github.com/scagent/scagent/test/harness/suite"
)

// wantSaid checks that a command line ends with a status, and prints a text.
func (p *savingPool) wantSaid(status int, line, want string) {
	p.t.Helper()
	if said := p.run(status, "%s", line); !strings.Contains(said, want) {
		p.t.Errorf("scagent %s lacks %q:\n%s", line, want, said)
	}
}

func TestTaskThatFailsAfterItsProgramKeepsLastCheckpoint(t *testing.T) {
	for _, flags := range []string{"-out typo", "-out typo -out state"} {
		t.Run(flags, func(t *testing.T) {
			inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
				id := p.detach(flags)
				r := p.next("")
				r.save("last")
				r.exit <- 0
				p.scagent("wait", id)
				p.wantSaid(0, "status "+id, "scagent retry")

				p.run(0, "retry %s", id)
				r = p.next("last")
				r.save("done")
				r.write("typo", "")
				r.exit <- 0
				p.run(0, "wait %s", id)

				if status := p.run(0, "status %s", id); strings.Contains(status, "heckpoint") {
					t.Errorf("the status of a success has a checkpoint:\n%s", status)
				}
			})
		})
	}
}

func TestStatusNamesCheckpointPathWithoutFile(t *testing.T) {
	const want = `"typo" doesn't exist in the work directory`

	for _, line := range []string{
		"submit -q -detach -checkpoint-every 10s -checkpoint typo train",
		"submit -q -detach -checkpoint-every 10s -checkpoint typo -checkpoint state train",
		"map -q -detach -checkpoint-every 10s -checkpoint typo train ::: a b",
	} {
		for when, pass := range map[string]func(*trainer){
			"after an interval": func(*trainer) { awaitCopy() },
			"after a failure":   func(r *trainer) { r.exit <- 1; time.Sleep(time.Second) },
		} {
			t.Run(when+": "+line, func(t *testing.T) {
				inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
					id := p.run(0, "%s", line)
					r := p.next("")
					r.save("1")
					pass(r)
					p.wantSaid(0, "status "+id, want)
				})
			})
		}
	}
}

func TestStatusOfLostTaskWithCheckpointNamesRetry(t *testing.T) {
	inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
		id := p.detach("-attempts 1")
		r := p.next("")
		r.save("1")
		awaitCopy()
		if status := p.run(0, "status %s", id); strings.Contains(status, "scagent retry") {
			t.Errorf("the status of a running task names retry:\n%s", status)
		}

		p.Kill(r.node)
		p.run(125, "wait %s", id)
		p.wantSaid(0, "status "+id, "from the checkpoint with: scagent retry")
	})
}

func TestLinksOfCheckpointWorkInNextAttempt(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("symbolic links need a privilege on Windows")
	}

	for _, path := range []string{"runs", "runs/latest", "runs/latest/n"} {
		for _, kind := range []string{"relative", "absolute"} {
			t.Run(path+" "+kind, func(t *testing.T) {
				inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
					p.run(0, "submit -q -detach -retry 1 -checkpoint %s train", path)
					r := p.next("")

					step := filepath.Join(r.dir, "runs", "s1")
					p.must(os.MkdirAll(step, 0o755))
					r.write("runs/s1/n", "1")
					p.must(os.Symlink(map[string]string{"relative": "s1", "absolute": step}[kind], filepath.Join(r.dir, "runs", "latest")))
					r.exit <- 1

					r = p.next("")
					target, _ := os.Readlink(filepath.Join(r.dir, "runs", "latest"))
					if got := r.read("runs/latest/n"); target != "s1" || got != "1" {
						t.Errorf("latest is a link to %q, and has %q; want s1 and 1", target, got)
					}
				})
			})
		}
	}
}

func TestCheckpointSurvivesRestartOfWorkerWhileMasterIsAway(t *testing.T) {
	stop := func(p *savingPool, r *trainer) {
		ctx, cancel := context.WithTimeout(p.t.Context(), time.Second)
		defer cancel()
		p.must(p.Agent(r.node).Stop(ctx))
	}

	for name, end := range map[string]func(*savingPool, *trainer){
		"stopped": func(p *savingPool, r *trainer) {
			r.onStop <- func() { r.save("2") }
			stop(p, r)
		},
		"failed": func(p *savingPool, r *trainer) {
			r.save("2")
			r.exit <- 3
			time.Sleep(time.Second)
			stop(p, r)
		},
		"killed": func(p *savingPool, r *trainer) {
			r.save("2")
			awaitCopy()
			p.Kill(r.node)
		},
	} {
		t.Run(name, func(t *testing.T) {
			suite.ThoroughUnless(t, name == "killed")
			inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
				id := p.detach("-on n2 -retry 1")
				r := p.next("")
				r.save("1")
				awaitCopy()

				p.Kill(submitter)
				time.Sleep(time.Minute)
				end(p, r)
				p.Restart(t, r.node)
				time.Sleep(suite.Amount(2*blob.Grace, time.Hour)) // files that nobody holds are gone
				p.restartSubmitter()

				p.next("2").exit <- 0
				p.run(0, "wait %s", id)
				p.wantCopiesOn(r.node, 0)
			})
		})
	}
}

func TestAttemptThatLeftOnlyItsCheckpointIsListedAsLost(t *testing.T) {
	inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
		id := p.detach("-on n2")
		r := p.next("")

		p.Kill(submitter)
		time.Sleep(time.Minute)
		r.save("1")
		awaitCopy()

		p.Kill(r.node)
		p.Restart(t, r.node)
		p.restartSubmitter()
		p.next("1").exit <- 0
		p.run(0, "wait %s", id)

		if got := p.run(0, "status %s", id); !strings.Contains(got, "its agent was restarted") {
			t.Errorf("status = %q, want the lost attempt", got)
		}
	})
}

func TestRunningAttemptKeepsItsStartAfterRestartOfMaster(t *testing.T) {
	inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
		id := p.detach("-on n2")
		r := p.next("")
		began := time.Now()

		time.Sleep(time.Minute)
		p.Kill(submitter)
		p.restartSubmitter()
		time.Sleep(time.Minute)

		if got := p.status(id).StartedAt; got == nil || got.Sub(began).Abs() > time.Second {
			t.Errorf("status has the start %v, want %v", got, began)
		}
		r.exit <- 0
	})
}
