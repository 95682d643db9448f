//go:build integration && linux

package scenarios

import (
	"os"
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
