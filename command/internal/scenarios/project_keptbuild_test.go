//go:build integration && unix

package scenarios

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks/exec/process"
)

// makeInCache imitates make with a build directory in ~/.cache. It copies a source there if that is newer than its
// copy, and prints the copy.
func makeInCache(spec *process.Spec, name string) error {
	var product string
	for _, entry := range spec.Env {
		if home, found := strings.CutPrefix(entry, "HOME="); found {
			product = filepath.Join(home, ".cache", "build", name)
		}
	}

	return makeProduct(spec, name, product)
}

func makeProduct(spec *process.Spec, name, product string) error {
	source := filepath.Join(spec.Dir, name)
	sourceInfo, err := os.Stat(source)
	if err != nil {
		return err
	}

	verb := "kept"
	if productInfo, err := os.Stat(product); err != nil || sourceInfo.ModTime().After(productInfo.ModTime()) {
		verb = "built"
		text, _ := os.ReadFile(source)
		if err := applyWrite(product, text); err != nil {
			return err
		}
	}

	text, err := os.ReadFile(product)
	fmt.Fprintf(spec.Stdout, "%s %s=%s;", verb, name, text)
	return err
}

// build runs a line on one worker, in a later tick of the disk's clock, and checks what makeInCache prints.
func (p *projectPool) build(line, want string) {
	p.t.Helper()

	p.edit("")
	flags, steps, _ := strings.Cut(line, "edit ")
	got := p.line("submit -q -on n2 -project %s edit %s", flags, steps)
	if got.status != 0 || strings.TrimSpace(got.stdout) != want {
		p.t.Errorf("%s gives %+v, want %q", line, got, want)
	}
}

func TestKeptBuildSeesEditDuringJob(t *testing.T) {
	for name, ballast := range map[string]string{"small": "", "laid out": "large,data,xxxx"} {
		t.Run(name, func(t *testing.T) {
			inProjectPool(t, func(t *testing.T, p *projectPool) {
				p.edit("write,a,old write,b,old " + ballast)
				p.meanwhile = func() { p.edit("write,a,new"); p.edit("") }
				p.build("edit pause make,a make,b", "built a=old;built b=old;")

				p.build("edit make,b", "kept b=old;") // the edit must still count after a job that hasn't built it
				p.build("edit make,a make,b", "built a=new;kept b=old;")
				p.build("edit make,a make,b", "kept a=new;kept b=old;")
			})
		})
	}
}

func TestKeptBuildSeesEditWithOldTime(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		save := func(text string) {
			p.edit("write,a," + text)
			p.must(os.Chtimes("a", time.Time{}, time.Unix(1e9, 0)))
		}

		save("old")
		p.edit("write,b,old")
		p.build("edit make,a make,b", "built a=old;built b=old;")

		save("new")
		p.build("edit make,a make,b", "built a=new;kept b=old;")
		p.build("edit make,a make,b", "kept a=new;kept b=old;")
	})
}

func TestKeptBuildSeesEditsOfTasks(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		p.meanwhile = func() { p.edit("") }
		p.edit("write,a,old")

		p.build("edit write,generated,1 make,generated make,a pause write,a,formatted", "built generated=1;built a=old;")
		p.build("edit make,generated make,a", "kept generated=1;built a=formatted;")
	})
}

func TestKeptBuildSeesEditAfterRestartOfWorker(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		p.edit("write,a,old write,b,old")
		p.meanwhile = func() { p.edit("write,a,new"); p.edit("") }
		p.build("edit pause make,a make,b", "built a=old;built b=old;")

		p.Kill(2)
		p.Restart(t, 2)
		p.WaitMembers(t)
		p.build("edit make,a make,b", "built a=new;kept b=old;")
	})
}

func TestKeptBuildInRealHomeSeesEditDuringJob(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		p.edit("write,a,old")
		p.meanwhile = func() { p.edit("write,a,new"); p.edit("") }
		p.build("-host-home edit pause make,a", "built a=old;")
		p.build("-host-home edit make,a", "built a=new;")
	})
}
