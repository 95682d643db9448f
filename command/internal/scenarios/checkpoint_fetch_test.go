//go:build integration

package scenarios

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestFetchOfCheckpointKeepsFileOfUser(t *testing.T) {
	inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
		p.must(os.WriteFile("state", []byte("mine"), 0o644))
		id := p.detach("-in state -out state")
		r := p.next("mine")
		r.save("bad")
		r.exit <- 1
		p.run(1, "wait %s", id)

		aside := "checkpoint-" + p.status(id).ID.Short()
		said := p.run(0, "fetch %s", id)
		p.wantFiles(map[string]string{"state": "mine", "state.failed": "bad", aside + "/state": "bad"})

		if !strings.Contains(said, "kept the existing state, and wrote the checkpoint to "+aside) || !strings.Contains(said, "2 files from 1 task") {
			t.Errorf("fetch does not name the checkpoint's directory and one task:\n%s", said)
		}
	})
}

func TestFetchReplacesEarlierCheckpointWholeUnlessItWasEdited(t *testing.T) {
	inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
		id := p.detach("-checkpoint d")
		r := p.next("")
		p.must(os.Mkdir(filepath.Join(r.dir, "d"), 0o755))
		r.write("d/s1", "1")
		r.save("1")
		awaitCopy()
		p.run(0, "fetch %s", id)
		p.wantFiles(map[string]string{"d/s1": "1", "state": "1"})

		r.exit <- 1
		p.run(1, "wait %s", id)
		p.run(0, "retry %s", id)
		r = p.next("1")

		p.must(os.Remove(filepath.Join(r.dir, "state")))
		p.must(os.Rename(filepath.Join(r.dir, "d/s1"), filepath.Join(r.dir, "d/s2")))
		awaitCopy()
		p.run(0, "fetch %s", id)
		p.wantFiles(map[string]string{"d/s2": "1"})

		p.must(os.WriteFile("d/notes", []byte("mine"), 0o644))
		p.run(0, "fetch %s", id)
		aside, _ := filepath.Glob("checkpoint-*")
		p.wantFiles(map[string]string{"d/s2": "1", "d/notes": "mine", strings.Join(aside, "") + "/d/s2": "1"})
	})
}

func TestFetchSelectsFilesOfCheckpointByPattern(t *testing.T) {
	inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
		id := p.detach("-checkpoint log")
		r := p.next("")
		r.save("1")
		r.write("log", "text")
		awaitCopy()

		p.run(0, "fetch %s log", id)
		p.wantFiles(map[string]string{"log": "text"})
		p.run(0, "fetch %s state", id)
		p.wantFiles(map[string]string{"log": "text", "state": "1"})
	})
}

func TestFetchInGoWritesCheckpoint(t *testing.T) {
	inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
		id := p.detach("")
		p.next("").save("1")
		awaitCopy()

		paths, err := p.Agent(2).Jobs().Fetch(t.Context(), p.status(id).Run, ".")
		if err != nil || strings.Join(paths, " ") != "state" {
			t.Errorf("Fetch = %q, %v; want the path of the checkpoint", paths, err)
		}
		p.wantFiles(map[string]string{"state": "1"})
	})
}
