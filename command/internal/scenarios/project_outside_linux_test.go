//go:build integration

package scenarios

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// The workers of a projectPool can't mount, so they never see a file beside the project.
func TestFileOutsideTheProjectFailsTheJob(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		p.must(os.MkdirAll("../lib", 0o755))
		p.says(125, "submit -project edit ../lib", "upload it too with -project-root ..")

		p.must(os.WriteFile("go.mod", []byte("module shop\nreplace lib => ../lib\n"), 0o644))
		p.says(125, "submit -project edit list", "which go.mod refers to")

		p.must(os.Remove("go.mod"))
		p.run(0, "retry -wait -project last")
	})
}

func TestJobNeedsItsActivatedEnvironment(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		dir := t.TempDir()
		p.activate(t, dir, "VIRTUAL_ENV", dir)
		p.must(os.WriteFile(filepath.Join(dir, "bin", "edit"), nil, 0o755))

		later := p.run(0, "submit -q -detach -at %s -project edit list", time.Now().Add(time.Minute).Format(time.RFC3339))
		p.must(os.Rename(filepath.Join(dir, "bin"), filepath.Join(dir, "away")))
		time.Sleep(10 * time.Minute)
		p.says(0, "status "+later, "is missing (on n2, n3)")

		p.must(os.Rename(filepath.Join(dir, "away"), filepath.Join(dir, "bin")))
		p.run(0, "wait %s", later)

		// An editable install needs the project at its own path.
		site := filepath.Join(dir, "lib/python3.12/site-packages")
		p.must(os.MkdirAll(site, 0o755))
		p.must(os.WriteFile(filepath.Join(site, "shop.pth"), []byte(p.top), 0o644))
		p.says(125, "submit -project edit list", "refers to the project's absolute path")
	})
}

func TestProjectRootOfDotLeavesTheRestToTheWorker(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		p.must(os.MkdirAll("../lib", 0o755))
		p.must(os.WriteFile("go.mod", []byte("module shop\nreplace lib => ../lib\n"), 0o644))

		p.says(1, "submit -project-root . edit append,missing/a", "open missing/a")
		p.says(1, "retry -wait -project last", "open missing/a")
		p.says(125, "submit -project edit list", "which go.mod refers to")
		p.says(125, "retry -wait -project last", "which go.mod refers to")
	})
}

func TestSkippedVirtualenvCountsAsOutside(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		dir := filepath.Join(p.top, ".venv")
		p.activate(t, dir, "VIRTUAL_ENV", dir)
		p.must(os.WriteFile(filepath.Join(dir, "bin", "edit"), nil, 0o755))

		later := p.run(0, "submit -q -detach -at %s -project -exclude .venv edit list", time.Now().Add(time.Minute).Format(time.RFC3339))
		p.must(os.RemoveAll(dir))
		time.Sleep(10 * time.Minute)
		p.says(0, "status "+strings.Fields(later)[len(strings.Fields(later))-1], ".venv is missing")
	})
}
