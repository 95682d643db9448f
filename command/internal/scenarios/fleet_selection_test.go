//go:build integration

package scenarios

import (
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/scagent/scagent/agent"
)

// fleet is a savingPool whose programs all succeed.
type fleet struct {
	*savingPool

	mu  sync.Mutex
	ran []int // the nodes on which programs have started
}

// inFleet runs a test with two workers that have the given names.
func inFleet(t *testing.T, second, third string, test func(*testing.T, *fleet), options ...any) {
	rename := func(i int, cfg *agent.Config) {
		cfg.Name = []string{"n1", second, third}[i-1]
		cfg.KeepSettings = true
	}

	inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
		f := &fleet{savingPool: p}
		p.serve(func(r *trainer) (time.Duration, int) {
			f.mu.Lock()
			defer f.mu.Unlock()
			f.ran = append(f.ran, r.node)
			return time.Second, 0
		})
		test(t, f)
	}, append([]any{rename}, options...)...)
}

// wantRun runs a command, checks its status and the nodes on which it started programs, and returns its standard error.
func (f *fleet) wantRun(status int, nodes []int, args ...string) string {
	f.t.Helper()
	got := f.scagent(args...)

	f.mu.Lock()
	defer f.mu.Unlock()
	slices.Sort(f.ran)
	if got.status != status || !slices.Equal(f.ran, nodes) {
		f.t.Errorf("scagent %q = %+v on the nodes %v, want the status %d on %v", args, got, f.ran, status, nodes)
	}
	f.ran = nil
	return got.stderr
}

func wantText(t *testing.T, got, want string) {
	t.Helper()
	if !strings.Contains(got, want) || want == "" && got != "" {
		t.Errorf("the command says %q, want %q", got, want)
	}
}

func TestExceptMatchesFirstLabelButOnDoesNot(t *testing.T) {
	inFleet(t, "web1", "db1.example.com", func(t *testing.T, f *fleet) {
		wantText(t, f.wantRun(0, []int{2}, "submit", "-all", "-except", "db1", "train"), "")
		wantText(t, f.wantRun(0, []int{2, 2}, "map", "-except", "db[1-3]", "train", ":::", "a", "b"), "")
		wantText(t, f.wantRun(125, nil, "submit", "-on", "db1", "train"), "did you mean db1.example.com?")

		f.wantSaid(1, "cache -on db1", "did you mean db1.example.com?")
		f.wantSaid(1, "event -on db1 hello", "did you mean db1.example.com?")
	})
}

func TestExceptWarnsIfExactNameExcludesFurtherHosts(t *testing.T) {
	inFleet(t, "web", "web.staging", func(t *testing.T, f *fleet) {
		const warning = "-except web also excludes web.staging"
		for _, command := range []string{
			"submit -q -all -wait-workers 1s -except web train",
			"map -q -wait-workers 1s -except web train ::: a",
			"event -q -except web hello",
			"retry -q -except web last",
		} {
			if got := f.scagent(strings.Fields(command)...); strings.Count(got.stderr, warning) != 1 {
				t.Errorf("%s says %q, want %q once", command, got.stderr, warning)
			}
		}
		if len(f.ran) > 0 {
			t.Errorf("programs ran on the nodes %v, want both workers excluded", f.ran)
		}

		// None of these excludes a host by surprise.
		for _, names := range []string{"web,web.staging", "web,*.staging", "web*", "we?", "web.staging"} {
			wantText(t, f.scagent("event", "-q", "-except", names, "hello").stderr, "")
		}
	})
}

func TestHostsComeFromWhiteSpaceAndFiles(t *testing.T) {
	inFleet(t, "web1", "web2", func(t *testing.T, f *fleet) {
		f.must(os.WriteFile("both", []byte("\ufeff# web, all of it\r\nweb1 # first\r\n\r\nweb2\r\n"), 0o644))
		f.must(os.WriteFile("none", []byte("# nothing yet\n"), 0o644))

		f.wantRun(0, []int{2, 3}, "submit", "-on", "@both", "train")
		f.wantRun(0, []int{2, 3}, "submit", "-on", "web1 web2", "-except", "@none", "train")
		f.wantRun(0, []int{3}, "submit", "-all", "-except", "n1\nweb1", "train")
		f.wantRun(0, []int{3}, "submit", "-on", "@both,retired", "-except", "web1 retired", "train")
		f.run(0, "event -on @both hello")
		f.wantSaid(0, "cache -on @both", "web2: the cache contains")

		wantText(t, f.wantRun(125, nil, "submit", "-on", "@none", "train"), "contains no names")
		wantText(t, f.wantRun(125, nil, "submit", "-all", "-except", "@missing", "train"), "missing")

		f.must(os.WriteFile("job.json", []byte(`{"on": []}`), 0o644))
		wantText(t, f.wantRun(125, nil, "submit", "-options", "job.json", "train"), "at least one")
	})
}

func TestExactNameWinsOverListAndFile(t *testing.T) {
	inFleet(t, "my laptop", "@home", func(t *testing.T, f *fleet) {
		f.wantRun(0, []int{2}, "submit", "-on", "my laptop", "train")
		f.wantRun(0, []int{3}, "submit", "-on", "@home", "train")
	})
}

func TestSelectorWithoutEffectWarnsDespiteQuiet(t *testing.T) {
	inFleet(t, "web1", "web2", func(t *testing.T, f *fleet) {
		wantText(t, f.wantRun(0, []int{2, 3}, "submit", "-q", "-all", "-except", "wbe1", "train"), "-except: no host matches wbe1")
		wantText(t, f.wantRun(0, []int{2}, "submit", "-q", "-on", "web1,db*", "train"), "-on: no host matches db*")
		wantText(t, f.wantRun(0, []int{2}, "map", "-q", "-on", "web1,db1", "train", ":::", "a"), "-on: no host matches db1")
		f.wantSaid(0, "event -q -on web* -except gone hello", "-except: no host matches gone")

		wantText(t, f.wantRun(0, []int{2, 3}, "submit", "-q", "-n", "1", "-n", "2", "train"), "-n was given more than once")
	})
}

func TestExpectAppliesToEverySelection(t *testing.T) {
	inFleet(t, "web1", "web2", func(t *testing.T, f *fleet) {
		f.Kill(3)
		time.Sleep(time.Minute)

		const tooFew, down = "expected 2 matching workers, but found 1", "web2 is down"
		for _, c := range []struct{ flags, want string }{
			{"-on web* -expect 2", tooFew},
			{"-on web* -expect all", down},
			{"-n 1 -expect all", down},
			{"-detach -on web1,web2 -expect 2", tooFew},
		} {
			wantText(t, f.wantRun(125, nil, strings.Fields("submit "+c.flags+" train")...), c.want)
		}
		f.wantRun(0, []int{2}, "submit", "-on", "web*", "-except", "web2", "-expect", "all", "train")
	})
}

func TestHostHomeIsAdvisedOnlyForAnEmptyHomeOnChosenHosts(t *testing.T) {
	inFleet(t, "web1", "web2", func(t *testing.T, f *fleet) {
		const line = "rm -f ~/old.log"
		f.must(os.WriteFile("old.log", nil, 0o644))

		if said := f.wantRun(0, []int{2, 3}, "submit", "-all", "-shell", line); strings.Count(said, "-host-home") != 1 {
			t.Errorf("submit says %q, want the advice once", said)
		}
		wantText(t, f.wantRun(0, []int{2}, "submit", "-on", "web1", "sh", "-c", "ls $HOME"), "-host-home")
		wantText(t, f.wantRun(0, []int{2}, "map", "-on", "{}", "-shell", line, ":::", "web1"), "-host-home")

		wantText(t, f.wantRun(0, []int{2}, "submit", "-on", "web1", "-host-home", "-shell", line), "")
		wantText(t, f.wantRun(0, []int{2}, "submit", "-on", "web1", "-in", "old.log", "-shell", line), "")
		wantText(t, f.wantRun(0, []int{2}, "submit", "-on", "web1", "-shell", `echo '~' HEAD~1`), "")
	})
}

func TestSelectionNeverFailsOpen(t *testing.T) {
	inFleet(t, "web1", "web2", func(t *testing.T, f *fleet) {
		f.wantRun(0, []int{3}, "submit", "-where", `name == "web2"`, "-where", "slots > 0", "train")

		address := f.Agent(2).Info().Addr
		for _, except := range []string{"WEB1", "me@web1", "web1:22", address, "me@" + address} {
			if said := f.wantRun(0, []int{3}, "submit", "-all", "-except", except, "train"); strings.Contains(said, "no host matches") {
				t.Errorf("-except %s says %q", except, said)
			}
		}

		wantText(t, f.wantRun(125, nil, "submit", "-where", `version(facts.release) >= version("2.35-0ubuntu0.10")`, "train"), `compare only "2.35-0"`)
	})
}
