//go:build integration && linux

package scenarios

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func TestFilesThatChangedDuringTheJobAreNamed(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		p.edit("write,data,old write,log write,source")
		log := p.holdOpen("log", forAppending)
		p.meanwhile = func() {
			p.edit("write,d/report,old write,.swap")
			log.WriteString("more")
		}

		p.says(0, "submit -q -project edit write,data,new pause", `later local changes to "d/report"`+"\nscagent: hint: if you use a tool like make, touch")
		p.saysNothing("submit -q -project edit pause") // it has no results
		p.saysNothing("submit -q -project edit write,data,newer")
	})
}

func TestResultsOfOtherJobsAreNamedAsChanged(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		first := p.runDetached("-project", "write,a,1")
		p.edit("")
		p.saysNothing("submit -q -project edit write,b,2")
		p.says(0, "attach -q "+first, `later local changes to "b"`+"\n")
	})
}

func TestOlderJobReplacesNoResultOfNewerOneInCache(t *testing.T) {
	for _, flags := range []string{"-project", "-out target/lib"} {
		inProjectPool(t, func(t *testing.T, p *projectPool) {
			p.edit("write,target/CACHEDIR.TAG write,target/lib,0")
			older := p.runDetached(flags, "write,target/lib,1")
			p.edit("")
			time.Sleep(time.Second)
			newer := p.runDetached(flags, "write,target/lib,2")

			p.run(0, "attach %s", newer)
			p.says(0, "attach -q "+older, `kept cache files from a newer job: "target/lib"`)

			if text, _ := os.ReadFile("target/lib"); string(text) != "2" {
				t.Errorf("with %s, the cache has the result %q, want 2", flags, text)
			}
		})
	}
}

func modTimeOf(t *testing.T, name string) time.Time {
	t.Helper()
	info, err := os.Stat(name)
	if err != nil {
		t.Fatal(err)
	}
	return info.ModTime()
}

// wantTimesInOrder checks that each of the named files is newer than the one before it.
func wantTimesInOrder(t *testing.T, names ...string) {
	t.Helper()
	for i, name := range names[1:] {
		if before, got := modTimeOf(t, names[i]), modTimeOf(t, name); !got.After(before) {
			t.Errorf("%s has the time %v, want one after %v, the time of %s", name, got, before, names[i])
		}
	}
}

// ninjaLog returns a log in which the outputs were built at the given time.
func ninjaLog(built time.Time, outputs ...string) []byte {
	log := []byte("# ninja log v5\n")
	for _, output := range outputs {
		log = fmt.Appendf(log, "0\t1\t%d\t%s\tabc\n", built.UnixNano(), output)
	}
	return log
}

func TestSourcesEditedDuringNinjaBuildAreTouched(t *testing.T) {
	for name, lead := range map[string]time.Duration{"same clock": 0, "worker's clock is ahead": time.Minute} {
		t.Run(name, func(t *testing.T) {
			inProjectPool(t, func(t *testing.T, p *projectPool) {
				p.edit("write,build/build.ninja write,schema write,unchanged write,release/build.ninja")
				p.must(os.WriteFile("release/.ninja_log", ninjaLog(time.Unix(1e9, 0), "app"), 0o644))
				log := filepath.Join(p.dir, "log")

				var built time.Time
				untouched := map[string]time.Time{}
				p.meanwhile = func() {
					p.edit("write,schema,new write,build/schema write,generated write,absolute write,release/app")
					p.edit("write,later")
					for _, name := range []string{"unchanged", "build/schema", "generated", "absolute", "release/app"} {
						untouched[name] = modTimeOf(t, name)
					}

					p.edit("")
					built = p.timeOnDisk().Add(lead)
					p.must(os.WriteFile(log, ninjaLog(built, "schema", "../generated", p.top+"/absolute"), 0o644))
				}
				said := p.says(0, "submit -q -project edit pause copy,build/.ninja_log,"+log, "if any of them are build products")

				if strings.Contains(said, "touch") {
					t.Errorf("the user is still asked to touch files: %s", said)
				}
				if got := modTimeOf(t, "schema"); !got.After(built) {
					t.Errorf("the edited source has the time %v, want one after %v", got, built)
				}
				wantTimesInOrder(t, "schema", "later")
				for name, want := range untouched {
					if got := modTimeOf(t, name); !got.Equal(want) {
						t.Errorf("%s was touched", name)
					}
				}
			})
		})
	}
}

func TestNothingIsTouchedUnlessJobReturnsNinjaLog(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		p.edit("write,.ninja_log write,source")
		p.meanwhile = func() { p.edit("write,source,new"); p.edit("write,.mark") }

		p.says(0, "submit -q -project edit pause write,result", "touch the changed sources")
		wantTimesInOrder(t, "source", ".mark")
	})
}
