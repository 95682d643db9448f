//go:build integration && linux

package endtoend

import (
	"crypto/rand"
	"fmt"
	"image/png"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/test/harness/suite"
)

// uninstalledPool is three plain agents on hosts of their own, and a fourth host with a program that they lack.
type uninstalledPool struct {
	workers []*agent
	caller  *host
	command []string // starts the program in the cluster of the workers
}

func newUninstalledPool(t *testing.T, pkg string) *uninstalledPool {
	t.Helper()
	l := newLab(t)
	path := filepath.Join(t.TempDir(), "program") // the user of the tasks cannot read this directory
	build := exec.Command("go", "build", "-o", path, pkg)
	build.Env = append(os.Environ(), "CGO_ENABLED=0")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("go build %s: %v\n%s", pkg, err, out)
	}
	hs, cluster := l.hosts(4), "test-"+rand.Text()
	p := &uninstalledPool{caller: hs[3], command: []string{path, "-cluster", cluster}}
	for i, h := range hs[:3] {
		name := fmt.Sprint("w", i+1)
		p.workers = append(p.workers, h.agent("-name", name, "-cluster", cluster, "-state-dir", filepath.Join(l.dir, name)))
	}
	assemble(t, patience, p.workers...)
	return p
}

func (p *uninstalledPool) start(t *testing.T, args ...string) *process {
	t.Helper()
	return start(t, p.caller.Command(append(p.command, args...)...))
}

// The program itself fails on a wrong result, and on a second result of a call.
func TestMillionShippedCallsSurviveKilledAgent(t *testing.T) {
	suite.Long(t)
	const calls = 1_000_000
	pool := newUninstalledPool(t, "../measure/million")
	p := pool.start(t, "-calls", fmt.Sprint(calls), "-state-dir", t.TempDir())
	const hung = 30 * time.Minute // a busy machine needs more than patience
	eventually(t, hung, "the program prints a line", func() (bool, any) {
		return strings.Contains(p.err.String(), "\n"), p.err
	})
	p.err.await(t, "all workers have answered")
	pool.workers[1].kill()
	select {
	case <-p.done:
	case <-time.After(hung):
	}
	r := p.await()
	got := decode[struct {
		Results, Repeated int
		ByWorker          map[string]int
	}](t, r.ok(t))
	if got.Results != calls || got.Repeated == 0 || len(got.ByWorker) != 3 {
		t.Errorf("totals = %+v, want %d results from 3 workers, some from a second attempt", got, calls)
	}
	took(t, fmt.Sprintf("%+v", got), r.took)
}

func TestRenderOnPlainAgents(t *testing.T) {
	suite.Long(t)
	file := filepath.Join(t.TempDir(), "set.png")
	r := newUninstalledPool(t, "../../docs/examples/render").start(t, "-size", "1200", "-steps", "2000", "-o", file).await()
	rows := 0
	for line := range strings.Lines(r.ok(t)) {
		var worker, n int
		if _, err := fmt.Sscanf(line, "w%d drew %d rows", &worker, &n); err != nil {
			t.Fatalf("line %q: %v", line, err)
		}
		rows += n
	}
	f, err := os.Open(file)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	picture, err := png.Decode(f)
	if err != nil {
		t.Fatal(err)
	}
	origin, _, _, _ := picture.At(900, 600).RGBA()
	corner, _, _, _ := picture.At(1199, 1199).RGBA()
	if rows != 1200 || origin != 0 || corner == 0 {
		t.Errorf("%d rows, brightness %d at the origin and %d in the corner; want 1200, 0 and more than 0", rows, origin, corner)
	}
	took(t, r.stdout, r.took)
}
