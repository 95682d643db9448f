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

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/membership"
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
	paths, err := filepath.Glob(filepath.Join(p.dir, "*", "blobs", "*"))
	p.must(err)

	for _, path := range paths {
		if content, _ := os.ReadFile(path); strings.Contains(string(content), text) {
			p.must(harm(path))
		}
	}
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
