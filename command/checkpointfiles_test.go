package command_test

import (
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"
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
	const want = `no file at "typo"`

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
		p.wantSaid(0, "status "+id, "from the checkpoint, by: scagent retry")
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
