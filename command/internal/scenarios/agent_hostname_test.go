//go:build integration

package scenarios

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/tasks/aspect/ownership"
	"github.com/scagent/scagent/test/harness/suite"
)

// roamingPool is a pool in which the submitter, and each agent after n4, takes the name of its host.
type roamingPool struct {
	*savingPool
	hostname string
}

func inRoamingPool(t *testing.T, keepers []string, test func(*testing.T, *roamingPool)) {
	p := &roamingPool{hostname: "book"}
	ownership.Hostname = func() (string, error) { return p.hostname, nil }
	defer func() { ownership.Hostname = os.Hostname }()

	withoutName := func(i int, cfg *agent.Config) {
		if i == submitter || i > 4 {
			cfg.Name = ""
		}
	}
	inSavingPool(t, keepers, func(t *testing.T, saving *savingPool) {
		p.savingPool = saving
		test(t, p)
	}, withoutName)
}

func (p *roamingPool) restartAs(hostname string) {
	p.hostname = hostname
	p.restartSubmitter()
	time.Sleep(time.Minute) // it finds the keepers
}

// wantMine checks whether the lists of -mine have the job with a name.
func (p *roamingPool) wantMine(name string, want bool, forms ...string) {
	p.t.Helper()
	for _, form := range append(forms, "", "-json") {
		if list := p.run(0, "tasks -mine %s", form); strings.Contains(list, name) != want {
			p.t.Errorf("tasks -mine %s has the job %s: %t, want %t\n%s", form, name, !want, want, list)
		}
	}
}

// renamings are the ways in which the submitter gets another host name.
var renamings = map[string]func(*roamingPool){
	"running agent": func(p *roamingPool) { p.hostname = "campus" },
	"restarts": func(p *roamingPool) {
		p.restartAs("train")
		p.restartAs("campus")
	},
	"state of release 6": func(p *roamingPool) {
		p.must(os.RemoveAll(filepath.Join(p.stateDir(submitter), "names.json")))
		p.restartAs("campus")
	},
}

func TestRenamedHostKeepsJobsAndResults(t *testing.T) {
	for way, rename := range renamings {
		for place, keepers := range map[string][]string{"agent": nil, "keepers": {"n4"}} {
			t.Run(way+"/"+place, func(t *testing.T) {
				suite.ThoroughUnless(t, keepers == nil)
				inRoamingPool(t, keepers, func(t *testing.T, p *roamingPool) {
					const sweep = "map -q -detach -reuse -name sweep train ::: a"
					p.run(0, sweep)
					p.next("").exit <- 0
					p.run(0, "wait sweep")
					nightly := p.run(0, "submit -q -at +9h -name nightly train")

					rename(p)
					p.wantMeaning("last", nightly)
					p.wantMine("sweep", true)
					p.wantMine("nightly", true, "-pool")
					p.wantSaid(0, "cancel -mine", "cancelled 1 task")

					p.run(0, sweep)
					time.Sleep(time.Minute)
					p.wantSaid(0, "status -json last", `"reused":true`)
				})
			})
		}
	}
}

func TestRenamedHostResumesCheckpointAndSendsFiles(t *testing.T) {
	for way, rename := range renamings {
		t.Run(way, func(t *testing.T) {
			inRoamingPool(t, nil, func(t *testing.T, p *roamingPool) {
				const train = "map -joblog log -resume-failed -checkpoint state train ::: a"
				c := p.open(train)
				first := p.next("")
				p.must(os.WriteFile(filepath.Join(first.dir, "state"), []byte("half"), 0o600))
				first.exit <- 1
				<-c.status
				p.run(1, "map -name list -in {}:state train ::: missing")

				rename(p)
				c = p.open(train)
				p.next("half").exit <- 0
				<-c.status

				p.writeNamed("missing")
				p.run(0, "retry list")
				p.next("missing").exit <- 0
			})
		})
	}
}

func TestRenamedHostFetchesThroughItsOwnLinks(t *testing.T) {
	inRoamingPool(t, []string{"n4"}, func(t *testing.T, p *roamingPool) {
		id := p.run(0, "submit -q -detach -out */made train")
		r := p.next("")
		p.must(os.Mkdir(filepath.Join(r.dir, "far"), 0o700))
		p.must(os.WriteFile(filepath.Join(r.dir, "far", "made"), nil, 0o600))
		r.exit <- 0
		p.run(0, "wait %s", id)

		far := t.TempDir()
		p.must(os.Symlink(far, "far"))
		p.restartAs("campus")
		p.run(0, "fetch %s", id)

		_, err := os.Stat(filepath.Join(far, "made"))
		p.must(err)
	})
}

func TestHostThatTakesOldNameGetsNoJobs(t *testing.T) {
	inRoamingPool(t, []string{"n4"}, func(t *testing.T, p *roamingPool) {
		p.run(0, "submit -at +9h -name nightly train")
		p.run(0, "map -at +9h -name dropped train ::: a b")
		time.Sleep(time.Second) // a task that is cancelled before it is loaded appears only in its run
		p.run(0, "cancel dropped")
		p.restartAs("campus")

		p.hostname = "book"
		p.typeOn(p.Add(t))
		time.Sleep(time.Minute)
		p.run(0, "submit -at +9h -name foreign train")
		p.wantMine("nightly", false, "-pool")
		p.wantMine("dropped", false)

		p.typeOn(submitter)
		p.wantMine("foreign", false, "-pool")
		p.wantMine("dropped", true)

		p.run(0, "submit -at +9h train")
		p.wantSaid(0, "status last", "@campus")
		p.wantSaid(0, "status nightly", "@book")
	})
}

func TestCloneDoesNotInheritNames(t *testing.T) {
	inRoamingPool(t, []string{"n4"}, func(t *testing.T, p *roamingPool) {
		p.run(0, "submit -at +9h -name nightly train")
		p.Kill(submitter)
		p.must(os.CopyFS(p.stateDir(5), os.DirFS(p.stateDir(submitter))))

		p.hostname = "clone"
		p.typeOn(p.Add(t))
		time.Sleep(time.Minute)

		p.wantSaid(0, "tasks", "nightly")
		p.wantMine("nightly", false, "-pool")
	})
}
