package command_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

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

// removeBlobsWith deletes the blobs of all agents that contain a text.
func (p *savingPool) removeBlobsWith(text string) {
	paths, err := filepath.Glob(filepath.Join(p.dir, "*", "blobs", "*"))
	p.must(err)

	for _, path := range paths {
		if content, _ := os.ReadFile(path); strings.Contains(string(content), text) {
			p.must(os.Remove(path))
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

		p.wantSaid(0, "attach -q "+id, `keeps "1.png" from before`)
		p.wantFrames("1.png", "2.png")
	})
}

func TestTaskWhoseEarlierFileIsGoneFailsAndItsRetryStartsOver(t *testing.T) {
	inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
		id := p.failAfterFirstFrame()
		p.Kill(submitter)
		p.removeBlobsWith("the first frame")
		p.restartSubmitter()

		p.run(0, "retry -retry 1 %s", id)
		r := p.next("1")
		r.write("2.png", "")
		r.exit <- 0

		p.wantSaid(1, "attach "+id, `lacks "1.png" of earlier attempts; run it again from the beginning, by: scagent retry`)
		p.wantFrames("2.png.failed")

		p.run(0, "retry %s", id)
		p.next("")
	})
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
		p.wantSaid(0, "attach -q "+id, "appear twice")
	})
}
