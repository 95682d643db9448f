//go:build integration && unix

package scenarios

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/command"
	"github.com/scagent/scagent/tasks"
)

// inCacheDir runs steps on n2 with the cache directory target, and checks what they print.
func (p *projectPool) inCacheDir(status int, flags, steps, want string) {
	p.t.Helper()
	p.says(status, "submit -on n2 -project -cache-dir target "+flags+" edit "+steps, want)
}

func TestCacheDirStaysOnWorker(t *testing.T) {
	for name, keepers := range map[string][]string{"here": nil, "keepers": {"n4"}} {
		t.Run(name, func(t *testing.T) {
			inProjectPoolWith(t, keepers, func(t *testing.T, p *projectPool) {
				p.edit("write,src,1 write,target/mine,local")

				p.inCacheDir(0, "", "list write,target/a,1 write,log,x", "[src=1 target/]")
				p.wantFiles("log=x src=1 target/mine=local")

				p.inCacheDir(1, "", "write,target/b,2 fail", "")
				p.runDetached("-on n2 -project -cache-dir target", "write,target/c,3")
				p.inCacheDir(0, "", "list", "[log=x src=1 target/a=1 target/b=2 target/c=3]")

				p.says(0, "submit -on n2 -project -exclude target edit list", "[log=x src=1 target/]")
				p.says(0, "cache -on n2", "/target")

				p.inCacheDir(0, "", "rm,target", "")
				p.inCacheDir(0, "", "list", "[log=x src=1 target/]")
				p.wantFiles("log=x src=1 target/mine=local")
			})
		})
	}
}

func TestOutBringsFilesFromCacheDir(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		for _, version := range []string{"1", "2"} {
			p.inCacheDir(0, "-out target/bin/app", "write,target/object,x write,target/bin/app,"+version, "")
			p.wantFiles("target/bin/app=" + version)
		}

		p.edit("rm,target")
		p.inCacheDir(1, "-out target/bin/app", "fail", "")
		p.wantFiles("")

		p.inCacheDir(0, "-out target/bin/app", "list", "[target/bin/app=2 target/object=x]")
		p.wantFiles("target/bin/app=2")
	})
}

func TestBuildInCacheDirSeesEveryEdit(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		p.edit("write,a,old write,b,old")
		p.meanwhile = func() { p.edit("write,a,new"); p.edit("") }
		p.build("-cache-dir target edit pause compile,a compile,b", "built a=old;built b=old;")

		p.build("-cache-dir target edit compile,a compile,b", "built a=new;kept b=old;")
		p.build("-cache-dir target edit compile,a compile,b", "kept a=new;kept b=old;")
	})
}

func TestOlderReleaseIsBuiltInCacheDir(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		for age, version := range []string{"2", "1"} {
			p.edit("write,a," + version)
			p.must(os.Chtimes("a", time.Time{}, time.Now().AddDate(0, -1-age, 0)))
			p.build("-cache-dir target edit compile,a", "built a="+version+";")
		}
		p.build("-cache-dir target edit compile,a", "kept a=1;")
	})
}

func TestCacheDirSurvivesCancellationButNotCacheClear(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		id := p.run(0, "submit -q -detach -on n2 -project -cache-dir target edit write,target/a,1 hang")
		time.Sleep(time.Minute)
		p.run(0, "cancel %s", id)
		p.line("wait %s", id)
		p.inCacheDir(0, "", "list", "[target/a=1]")

		time.Sleep(time.Hour)
		p.run(0, "cache -clear -on n2")
		p.inCacheDir(0, "", "list", "[target/]")
	})
}

func TestJobsTakeTurnsWithCacheDir(t *testing.T) {
	inProjectPoolConfigured(t, nil, func(cfg *agent.Config) { cfg.Slots = 4 }, func(t *testing.T, p *projectPool) {
		first := p.run(0, "submit -q -detach -on n2 -project -cache-dir target edit sleep,1m write,target/a,1")
		id, err := tasks.ParseID(first)
		p.must(err)
		time.Sleep(time.Second)

		got := p.run(0, "submit -on n2 -project -cache-dir target edit list")
		if !strings.Contains(got, "[target/a=1]") || !strings.Contains(got, "waiting for job "+id.Short()) {
			t.Errorf("the second job prints %q; want that it waits for %s", got, first)
		}
	})
}

func TestJobPrefersWorkerWithItsCacheDir(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		for _, host := range []string{"n2", "n3", "n2"} {
			p.run(0, "submit -on %s -project -cache-dir target edit write,target/host,%s", host, host)
			for range 5 {
				p.says(0, "submit -project -cache-dir target edit list", "[target/host="+host+"]")
			}
		}
	})
}

func TestBadCacheDirIsRefused(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		p.edit("write,src/main.c,x write,file,x")
		for _, args := range [][]string{{"init", "-q"}, {"add", "src"}} {
			p.must(exec.Command("git", args...).Run())
		}

		for flags, want := range map[string]string{
			"-cache-dir target":                    "needs -project",
			"-project -cache-dir src":              "git tracks src/main.c",
			"-project -cache-dir file":             "isn't a directory",
			"-project -cache-dir .":                "in which the task starts",
			"-project -cache-dir ../x":             "outside the project",
			"-project -cache-dir .git/x":           "git repository",
			"-project -cache-dir a -cache-dir a/b": "overlap",
		} {
			if got := p.line("submit %s edit", flags); got.status == 0 || !strings.Contains(got.stderr, want) {
				t.Errorf("%s gives %+v, want %q", flags, got, want)
			}
		}
	})
}

func TestWaitingJobsKeepTheirOrder(t *testing.T) {
	inProjectPoolConfigured(t, nil, func(cfg *agent.Config) { cfg.Slots = 8 }, func(t *testing.T, p *projectPool) {
		p.inCacheDir(0, "", "write,target/order", "")
		for n := range 6 {
			p.run(0, "submit -q -detach -on n2 -project -cache-dir target edit sleep,1m append,target/order,%d", n)
			time.Sleep(time.Second)
		}
		p.inCacheDir(0, "", "list", "[target/order=012345]")
	})
}

func TestLaterJobReplacesOutputFromCacheDir(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		var first sync.WaitGroup
		first.Go(func() {
			p.runOn("submit -on n2 -project -cache-dir target -out target/app edit sleep,1m write,target/app,1", func(*command.Env) {})
		})
		time.Sleep(time.Second)

		p.inCacheDir(0, "-out target/app", "sleep,1m write,target/app,2", "")
		first.Wait()
		p.wantFiles("target/app=2")
	})
}

func TestDroppedEditOutdatesCacheDir(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		const flags = "-cache-dir target -out target/a edit "

		p.edit("write,a,1 write,generated,old")
		p.build(flags+"compile,a write,generated,old", "built a=1;")
		p.build(flags+"compile,a write,generated,new", "kept a=1;")

		p.build(flags+"compile,a", "built a=1;")
		p.build(flags+"compile,a", "kept a=1;")
	})
}

func TestHintsKnowOfCacheDir(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		p.edit("write,source write,target/app")

		for _, steps := range []string{"lack,target/app fail", "lack,target/app fail target/app"} {
			got := p.says(1, "submit -project -cache-dir target edit "+steps, "target/app wasn't uploaded, because of -cache-dir")
			if strings.Contains(got, "-in ") {
				t.Errorf("the hint advises -in: %s", got)
			}
		}

		p.meanwhile = func() { p.edit("write,source,new"); p.edit("") }
		p.inCacheDir(0, "", "pause write,result", "to include them, run the job again")
	})
}

func TestParentsOfCacheDirAreNoChange(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		const submit = "submit -on n2 -project -cache-dir a/b/c -cache-dir a/d -cache-dir empty/e edit "

		p.edit("mkdir,empty")
		p.run(0, submit+"write,a/b/c/x,1")
		p.wantFiles("empty/")

		p.says(0, submit+"list write,a/result,2", "a/b/c/x=1")
		p.wantFiles("a/result=2 empty/")
	})
}

func TestListsHaveNoCacheDirs(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		p.edit(`write,options,{"cache-dir":["target"]}`)
		for _, flags := range []string{"-options options", "-cache-dir target"} {
			if got := p.line("map -project %s edit ::: list", flags); got.status == 0 || !strings.Contains(got.stderr, "no cache directories") {
				t.Errorf("map %s gives %+v, want a refusal", flags, got)
			}
		}
		p.says(0, "submit -project -options options edit list", " target/]")

		_, err := p.Agent(submitter).Jobs().SubmitBatch(t.Context(), specWithCacheDir("list"), make([]agent.BatchItem, 2))
		if !errors.Is(err, tasks.ErrBadTask) {
			t.Errorf("SubmitBatch = %v, want ErrBadTask", err)
		}

		status, body := p.post("/v1/batches", `{"detached":true,"tasks":[`+p.taskWithCacheDir("list")+"]}")
		if status != http.StatusBadRequest || !strings.Contains(body, "no cache directories") {
			t.Errorf("a batch by HTTP gives %d %s, want a refusal", status, body)
		}
	})
}

func specWithCacheDir(steps string) agent.JobSpec {
	return agent.JobSpec{
		Task:    tasks.Task{Argv: strings.Fields("edit " + steps)},
		Target:  tasks.Target{On: []string{"n2"}},
		Project: &agent.Project{CacheDirs: []string{"target"}},
	}
}

// taskWithCacheDir returns a task in JSON.
func (p *projectPool) taskWithCacheDir(step string) string {
	return fmt.Sprintf(`{"kind":"command","argv":["edit",%q],"project":{"path":%q,"cache_dirs":["target"]}}`, step, p.top)
}

func (p *projectPool) post(path, body string) (status int, answer string) {
	request := httptest.NewRequest(http.MethodPost, path, strings.NewReader(body))
	request.Host = "agent"
	request.Header.Set("Content-Type", "application/json")

	recorder := httptest.NewRecorder()
	p.api.ServeHTTP(recorder, request)
	return recorder.Code, recorder.Body.String()
}

func TestGoAndHTTPShareCacheDirWithCommand(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		p.edit("write,target/local")
		jobs := p.Agent(submitter).Jobs()

		job, err := jobs.Submit(t.Context(), specWithCacheDir("write,target/go,1 write,result,2"))
		p.must(err)
		_, err = jobs.Wait(t.Context(), job.Run)
		p.must(err)
		_, err = jobs.Fetch(t.Context(), job.Run, p.top)
		p.must(err)
		p.wantFiles("result=2 target/local=")

		status, body := p.post("/v1/tasks", `{"target":{"on":["n2"]},"task":`+p.taskWithCacheDir("write,target/http,3")+"}")
		if status >= http.StatusBadRequest {
			t.Fatalf("a task by HTTP gives %d %s", status, body)
		}
		time.Sleep(time.Minute)

		p.inCacheDir(0, "", "list", "[result=2 target/go=1 target/http=3]")
	})
}

func TestRetryKeepsCacheDir(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		p.inCacheDir(1, "", "list write,target/a,1 append,missing", "[target/]")

		p.edit("write,missing")
		p.says(0, "retry -wait -project last", "[missing= target/a=1]")
	})
}

func TestCacheListsCacheDir(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		p.inCacheDir(0, "", "large,target/a,xxx", "")
		time.Sleep(time.Minute)

		row := regexp.MustCompile(`cache-dir .*3(\.\d)? MiB.*/target\n`)
		if got := p.run(0, "cache -on n2") + "\n"; !row.MatchString(got) {
			t.Errorf("cache prints %q, want the directory with its kind and size", got)
		}
	})
}

func TestLocalHardLinkToAnUnchangedResultIsNoEdit(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		p.edit("write,app,1 hardlink,twin,app")
		p.edit("")

		if said := p.run(0, "submit -on n2 -project edit write,app,1 write,other,x"); strings.Contains(said, "twin") {
			t.Errorf("the job has said: %s", said)
		}
	})
}
