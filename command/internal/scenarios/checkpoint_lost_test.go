//go:build integration

package scenarios

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/tasks/store/fulldisk"
)

func overwrite(path string) error {
	content, err := os.ReadFile(path)
	return errors.Join(err, os.WriteFile(path, make([]byte, len(content)), 0o600))
}

// failAfterFirstFrame submits a job that makes "1.png", saves, and fails. It returns the id.
func (p *savingPool) failAfterFirstFrame() string {
	id := p.detach("-out *.png")
	r := p.next("")
	r.write("1.png", "the first frame")
	r.save("1")
	r.exit <- 1

	p.run(1, "wait %s", id)
	return id
}

// harmBlobsWith calls harm for the blobs of all agents that contain a text.
func (p *savingPool) harmBlobsWith(text string, harm func(path string) error) {
	for _, path := range p.blobsWith("*", text) {
		p.must(harm(path))
	}
}

// blobsWith returns the blobs that contain a text, in the directories that match a pattern.
func (p *savingPool) blobsWith(dirs, text string) []string {
	paths, err := filepath.Glob(filepath.Join(p.dir, dirs, "blobs", "*"))
	p.must(err)

	return slices.DeleteFunc(paths, func(path string) bool {
		content, _ := os.ReadFile(path)
		return !strings.Contains(string(content), text)
	})
}

func (p *savingPool) wantFrames(want ...string) {
	p.t.Helper()
	if got, _ := filepath.Glob("*.png*"); !slices.Equal(got, want) {
		p.t.Errorf("the directory has %q, want %q", got, want)
	}
}

func TestCorrectedRetryKeepsEarlierFilesAndNamesThem(t *testing.T) {
	inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
		id := p.failAfterFirstFrame()

		p.run(0, "retry -env MENDED=1 %s", id)
		r := p.next("1")
		r.write("2.png", "")
		r.exit <- 0

		p.wantSaid(0, "attach -q "+id, `kept "1.png" from before`)
		p.wantFrames("1.png", "2.png")
	})
}

func TestTaskWhoseEarlierFileIsGoneFailsAndItsRetryStartsOver(t *testing.T) {
	submitterWorks := func(i int, cfg *agent.Config) {
		if i == submitter {
			cfg.Roles = append(cfg.Roles, membership.RoleWorker)
		}
	}

	for name, harm := range map[string]func(string) error{"deleted": os.Remove, "damaged": overwrite} {
		for _, worker := range []string{"n1", "n2"} {
			t.Run(name+" on "+worker, func(t *testing.T) {
				inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
					id := p.failAfterFirstFrame()
					p.harmBlobsWith("the first frame", harm)

					p.run(0, "retry -on %s %s", worker, id)
					r := p.next("1")
					r.write("2.png", "")
					r.exit <- 0

					p.wantSaid(1, "attach -q "+id, `lost "1.png" from earlier attempts`+"\nscagent: hint: run it again from the beginning with: scagent retry")
					p.wantFrames("2.png.failed")

					p.run(0, "retry %s", id)
					p.next("")
				}, submitterWorks)
			})
		}
	}
}

func TestOutputOfSeveralAttemptsGetsNoticeEvenIfQuiet(t *testing.T) {
	inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
		id := p.detach("-retry 1")
		r := p.next("")
		fmt.Fprintln(r.stdout, "row")
		r.save("1")
		r.exit <- 1

		r = p.next("1")
		fmt.Fprintln(r.stdout, "row")
		r.exit <- 0
		p.wantSaid(0, "attach -q "+id, "appear twice\nscagent: note: any output")
	})
}

// The worker discards its copies when the task succeeds, even one that the master has half fetched.
func TestCopyThatSuccessInterruptsDoesNotReplaceWholeOne(t *testing.T) {
	const delay = 100 * time.Millisecond

	for afterCopy := delay; afterCopy < 12*delay; afterCopy += 2 * delay {
		t.Run(afterCopy.String(), func(t *testing.T) {
			inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
				id := p.detach("-out *.png")
				r := p.next("")
				secondCopy := time.Now().Add(20 * time.Second)

				for _, frame := range []string{"1", "2"} {
					fmt.Fprintln(r.stdout, "row", frame)
					r.write(frame+".png", "frame "+frame)
					r.save(frame)
					if frame == "1" {
						awaitCopy()
					}
				}

				p.Delay(delay)
				p.Net.SetRate(p.Host(r.node), 100_000)
				time.Sleep(time.Until(secondCopy) + afterCopy)
				r.write("slow.png", string(noise(2<<20)))
				r.exit <- 0

				time.Sleep(5 * time.Second)
				if got := p.run(0, "status -json %s", id); strings.Contains(got, `"problem"`) {
					t.Errorf("status reports a problem:\n%s", got)
				}
				p.run(0, "cancel %s", id)
				p.run(130, "wait %s", id)

				p.run(0, "retry %s", id)
				r = <-p.started
				if r.read("state") == "1" {
					fmt.Fprintln(r.stdout, "row 2")
					r.write("2.png", "frame 2")
				}
				r.exit <- 0

				if got := p.scagent("attach", "-q", id); got.status != 0 || got.stdout != "row 1\nrow 2\n" {
					t.Errorf("attach = %+v, want both rows", got)
				}
				p.wantFrames("1.png", "2.png")
			})
		})
	}
}

func TestStateIsSavedAlthoughMasterHasLostEarlierFile(t *testing.T) {
	inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
		id := p.detach("-out *.png")
		r := p.next("")
		r.write("1.png", "the first frame")
		r.save("1")
		awaitCopy()

		p.harmBlobsWith("the first frame", os.Remove)
		r.save("2")
		r.exit <- 1
		p.run(1, "wait %s", id)

		p.run(0, "retry %s", id)
		p.next("2")
	})
}

func TestStateIsSavedAlthoughMasterHasGivenUpEarlierCopy(t *testing.T) {
	inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
		id := p.detach("-out *.png")
		r := p.next("")
		r.write("1.png", "the first frame")
		r.save("the first state")
		awaitCopy()

		p.harmBlobsWith("the first", os.Remove)
		p.run(1, "fetch %s", id) // makes the master notice the loss
		r.save("2")
		r.exit <- 1
		p.run(1, "wait %s", id)

		p.run(0, "retry %s", id)
		p.next("2")
	})
}

func TestCheckpointMakesRoomForResultOnlyIfThatIsEnough(t *testing.T) {
	const stateBytes = 1 << 20

	for resultBytes, wantsKept := range map[int]bool{stateBytes / 2: false, 2 * stateBytes: true} {
		t.Run(fmt.Sprint(resultBytes), func(t *testing.T) {
			inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
				id := p.detach("-out *.png")
				r := p.next("")
				fmt.Fprintln(r.stdout, "row")
				r.save(string(noise(stateBytes)))
				awaitCopy()

				full := filepath.Join(p.stateDir(submitter), "blobs")
				fulldisk.Fill(full)
				defer fulldisk.Free(full)

				r.write("1.png", string(noise(resultBytes)))
				r.exit <- 0
				time.Sleep(time.Minute)

				if got := p.status(id).Checkpoint; (got != nil) != wantsKept {
					t.Errorf("while the result waits for room, the checkpoint is %+v", got)
				}
			})
		})
	}
}

var threeKeepers = []string{"n4", "n5", "n6"}

// keeperNodes returns the numbers of those of threeKeepers that are, or are not, the leader.
func (p *savingPool) keeperNodes(lead bool) (nodes []int) {
	for i, k := range p.Agent(submitter).Keepers(p.t.Context()).Keepers {
		if (k.State == api.KeeperLeader) == lead {
			nodes = append(nodes, 4+i)
		}
	}
	return nodes
}

func TestCheckpointStaysIfResultWouldNotFitOnOtherKeepers(t *testing.T) {
	inSavingPool(t, threeKeepers, func(t *testing.T, p *savingPool) {
		id := p.detach("-out *.png")
		r := p.next("")
		fmt.Fprintln(r.stdout, "row")
		r.save("1")
		awaitCopy()

		for _, node := range p.keeperNodes(false) {
			full := filepath.Join(p.stateDir(node), "pool", "blobs")
			fulldisk.Fill(full)
			defer fulldisk.Free(full)
		}

		r.write("1.png", string(noise(1<<20)))
		r.exit <- 0
		time.Sleep(time.Minute)

		p.run(0, "cancel %s", id)
		p.run(130, "wait %s", id)
		p.run(0, "retry %s", id)
		p.next("1")
	})
}

// A task's result files may be waiting for that space.
func TestNewLeaderFreesSpaceOfCheckpointAtOnce(t *testing.T) {
	inSavingPool(t, threeKeepers, func(t *testing.T, p *savingPool) {
		id := p.detach("")
		r := p.next("")
		r.save("the only state")
		awaitCopy()

		leader := p.keeperNodes(true)[0]
		p.Kill(leader)
		p.must(os.RemoveAll(p.stateDir(leader)))
		time.Sleep(time.Minute)

		r.exit <- 0
		p.run(0, "wait %s", id)
		time.Sleep(time.Minute)

		if left := p.blobsWith("*/pool", "the only state"); len(left) > 0 {
			t.Errorf("the keepers still have %q", left)
		}
	})
}
