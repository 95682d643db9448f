//go:build integration && linux

package scenarios

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/agent/port"
	"github.com/scagent/scagent/agent/secret"
	"github.com/scagent/scagent/command"
	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/test/harness/suite"
)

// deliveryPool has three agents. n3 has only a worker token.
type deliveryPool struct {
	*agenttest.Cluster
	t *testing.T
}

func inDeliveryPool(t *testing.T, test func(p *deliveryPool)) {
	t.Chdir(t.TempDir())
	synctest.Test(t, func(t *testing.T) {
		p := &deliveryPool{t: t}
		whole := secret.Chain{{Secret: secret.New()}}

		p.Cluster = agenttest.New(t, 3, agenttest.KeepState(t), func(i int, cfg *agent.Config) {
			chain := whole
			if i == 3 {
				chain = whole.Tokens()
			}
			cfg.SecretFile = filepath.Join(t.TempDir(), "secret")
			p.must(chain.Save(cfg.SecretFile))
			cfg.Network = fileMaker{cfg.Network}
		})
		p.WaitMembers(t)
		test(p)
	})
}

// fileMaker runs a program whose arguments are steps: NAME makes a file with its name as content, NAME/ a directory, and
// NAME=TARGET a link. ?NAME fails unless the name exists.
type fileMaker struct{ port.Network }

func (fileMaker) RunProgram(_ context.Context, a *execution.Attempt, spec *process.Spec) tasks.Outcome {
	for _, step := range a.Task.Argv[1:] {
		if err := makeFile(spec.Dir, step); err != nil {
			return tasks.Outcome{Code: tasks.Exit, Exit: 1, Text: err.Error()}
		}
	}
	return tasks.Outcome{}
}

func makeFile(dir, step string) error {
	if name, isTest := strings.CutPrefix(step, "?"); isTest {
		_, err := os.Stat(dir + "/" + name)
		return err
	}

	name, target, isLink := strings.Cut(step, "=")
	at := dir + "/" + name
	if err := os.MkdirAll(filepath.Dir(at), 0o755); err != nil || strings.HasSuffix(name, "/") {
		return err
	}

	if isLink {
		return os.Symlink(target, at)
	}
	return os.WriteFile(at, []byte(name), 0o644)
}

func (p *deliveryPool) must(err error) {
	p.t.Helper()
	if err != nil {
		p.t.Fatal(err)
	}
}

// try runs a command line with the i-th agent, and returns its output.
func (p *deliveryPool) try(i int, line string) (string, error) {
	c := cmdtest.NewConsole("")
	c.FindAgent = func(string) (*client.Client, error) { return client.ForHandler(p.Agent(i).APIHandler()), nil }

	if status := command.Run(&c.Env, strings.Fields(line)); status != 0 {
		return "", fmt.Errorf("%q exits with %d: %s", line, status, &c.Err)
	}
	return strings.TrimSpace(c.Out.String()), nil
}

func (p *deliveryPool) run(line string) string {
	p.t.Helper()
	out, err := p.try(1, line)
	p.must(err)
	return out
}

// finish runs a detached job to its end, and returns its id.
func (p *deliveryPool) finish(line string) string {
	p.t.Helper()
	id := p.run(strings.Replace(line, " ", " -detach ", 1))
	p.try(1, "wait "+id) // the caller checks the results
	return id
}

// deliverer runs the steps of a fileMaker with some flags, and brings the files of a pattern here.
type deliverer func(flags, pattern, steps string) error

// forEachWriter runs a test with each command that writes results.
func forEachWriter(t *testing.T, test func(*deliveryPool, deliverer)) {
	lines := map[string]func(p *deliveryPool, flags, pattern, steps string) string{
		"submit": func(_ *deliveryPool, flags, pattern, steps string) string {
			return fmt.Sprintf("submit %s -out %s make %s", flags, pattern, steps)
		},
		"map": func(_ *deliveryPool, flags, pattern, steps string) string {
			return fmt.Sprintf("map %s -out {}%s make %s ::: %s", flags, pattern[1:], steps, pattern[:1])
		},
		"fetch": func(p *deliveryPool, flags, pattern, steps string) string {
			return "fetch " + p.finish(fmt.Sprintf("submit %s -out %s make %s", flags, pattern, steps))
		},
		"retry": func(p *deliveryPool, flags, pattern, steps string) string {
			return "retry -wait " + p.finish(fmt.Sprintf("submit %s -out %s make ?none", flags, pattern)) + " -- make " + steps
		},
	}

	for name, line := range lines {
		t.Run(name, func(t *testing.T) {
			suite.ThoroughUnless(t, name == "submit" || name == "fetch")
			inDeliveryPool(t, func(p *deliveryPool) {
				test(p, func(flags, pattern, steps string) error {
					_, err := p.try(1, line(p, flags, pattern, steps))
					return err
				})
			})
		})
	}
}

// linkOutside makes a link to a new directory, and returns that directory.
func (p *deliveryPool) linkOutside(name string) string {
	outside := p.t.TempDir()
	p.must(os.MkdirAll(filepath.Dir(name), 0o755))
	p.must(os.Symlink(outside, name))
	return outside
}

func (p *deliveryPool) wantRefused(err error, outside string) {
	p.t.Helper()
	if written, _ := os.ReadDir(outside); !strings.Contains(fmt.Sprint(err), "points outside the output directory") || len(written) > 0 {
		p.t.Errorf("the error is %v, and the directory outside has %v; want a refusal", err, written)
	}
}

func TestResultsFollowLinksOfUser(t *testing.T) {
	forEachWriter(t, func(p *deliveryPool, deliver deliverer) {
		scratch := p.linkOutside("out/big")

		p.must(deliver("-on n2", "out", "out/big/a out/big/latest=a"))
		p.must(deliver("-on n1", "out/*/b", "out/big/b"))

		cmdtest.WantFiles(p.t, map[string]string{scratch + "/latest": "out/big/a", scratch + "/b": "out/big/b"})
	})
}

func TestReturnedLinkLeadsNoResultOutside(t *testing.T) {
	forEachWriter(t, func(p *deliveryPool, deliver deliverer) {
		cmdtest.WriteText(p.t, p.linkOutside("raw")+"/table", "original")

		p.must(deliver("", "clean", "raw/ clean=raw"))
		cmdtest.WantFiles(p.t, map[string]string{"clean/table": "original"})

		p.wantRefused(deliver("", "clean/new", "clean/new"), "clean/new")

		p.must(deliver("", "clean", "clean/table"))
		cmdtest.WantFiles(p.t, map[string]string{"raw/table": "original", "clean/table": "clean/table"})
	})
}

func TestNamedResultBelowReturnedLinkOnlyAddsFiles(t *testing.T) {
	forEachWriter(t, func(p *deliveryPool, deliver deliverer) {
		p.must(deliver("", "out", "out/v1/a out/latest=v1"))

		p.must(deliver("", "out/latest/a.gz", "out/latest/a.gz"))
		if err := deliver("", "out/latest/a", "out/latest/a"); !strings.Contains(fmt.Sprint(err), "touch -h out/latest") {
			p.t.Errorf("a result that replaces a file behind the link: %v; want a refusal with the remedy", err)
		}

		cmdtest.WantFiles(p.t, map[string]string{"out/latest/a": "out/v1/a", "out/v1/a.gz": "out/latest/a.gz"})
	})
}

func TestLinkOfUserThatComesBackIsStillFollowed(t *testing.T) {
	forEachWriter(t, func(p *deliveryPool, deliver deliverer) {
		p.must(errors.Join(os.MkdirAll("out/v1", 0o755), os.Symlink("v1", "out/current")))

		p.must(deliver("-in out", "out", "out/a"))
		p.must(deliver("", "out", "out/current/b"))

		cmdtest.WantFiles(p.t, map[string]string{"out/v1/b": "out/current/b"})
	})
}

func TestWorkerWithTokenCannotChooseLinkOfUser(t *testing.T) {
	forEachWriter(t, func(p *deliveryPool, deliver deliverer) {
		scratch := p.linkOutside("out/big")
		p.wantRefused(deliver("-on n3", "out", "out/big/a"), scratch)
	})
}

func TestJobOfOtherOwnerAndGoDoNotFollowChosenLink(t *testing.T) {
	inDeliveryPool(t, func(p *deliveryPool) {
		scratch := p.linkOutside("out/big")
		job := p.finish("submit -on n1 -out out make out/big/a")

		_, err := p.try(2, "fetch "+job)
		p.wantRefused(err, scratch)

		id, _ := tasks.ParseID(job) // Fetch rejects the zero ID
		_, err = p.Agent(1).Jobs().Fetch(p.t.Context(), id, ".")
		p.wantRefused(err, scratch)
	})
}

func TestPatternWithoutMatchIsTriedAsName(t *testing.T) {
	forEachWriter(t, func(p *deliveryPool, deliver deliverer) {
		p.must(deliver("", "Talk[1].mp4", "Talk[1].mp4"))
		p.must(deliver("", "Part[1]/*", "Part[1]/a"))
		p.must(deliver("", "both[1]", "both[1] both1"))

		cmdtest.WantFiles(p.t, map[string]string{"Talk[1].mp4": "Talk[1].mp4", "Part[1]/a": "Part[1]/a", "both1": "both1"})
		if _, err := os.Stat("both[1]"); err == nil {
			p.t.Error("a pattern with a match was also taken as a name")
		}
	})
}

func TestOutputThatIsNoPatternIsName(t *testing.T) {
	inDeliveryPool(t, func(p *deliveryPool) {
		p.run("submit -out Talk[-a].mp4 make Talk[-a].mp4")
		p.run("fetch " + p.finish("submit -out d[1] make d[1]/a") + " d[1]")

		cmdtest.WantFiles(p.t, map[string]string{"Talk[-a].mp4": "Talk[-a].mp4", "d[1]/a": "d[1]/a"})
	})
}

func TestNameThatIsNotUTF8Arrives(t *testing.T) {
	forEachWriter(t, func(p *deliveryPool, deliver deliverer) {
		p.must(deliver("", "caf\xe9", "caf\xe9"))
		cmdtest.WantFiles(p.t, map[string]string{"caf\xe9": "caf\xe9"})
	})
}

func TestNamesOfStoredJobsAreBytes(t *testing.T) {
	const one, two = "M\xfcller", "M\xf6ller"
	inDeliveryPool(t, func(p *deliveryPool) {
		job := p.finish("map -out-dir \xe4 -out {}:{}.out make ?{} ::: " + one + " " + two)
		p.run("wait " + p.run("retry "+job+" -- make {}"))
		p.run("map -after " + job + " -in " + job + ":{} make ?{} ::: " + one)

		p.run("fetch " + job)

		cmdtest.WantFiles(p.t, map[string]string{"\xe4/" + one + ".out": one, "\xe4/" + two + ".out": two})
	})
}

func TestFetchKnowsOutDirOfEachKindOfOutput(t *testing.T) {
	inDeliveryPool(t, func(p *deliveryPool) {
		p.run("fetch " + p.finish("map -out-dir d -out-temp {}.tmp -out {}.l* make {}.tmp {}.log ::: a") + " *")

		cmdtest.WantFiles(p.t, map[string]string{"d/a.tmp": "a.tmp", "d/a.log": "a.log"})
	})
}

func TestLaterJobGetsEmptyDirectories(t *testing.T) {
	inDeliveryPool(t, func(p *deliveryPool) {
		for first, steps := range map[string]string{
			"submit -out out make out/":                    "?out",
			"submit -out out make out/a out/x/empty/":      "?out/a ?out/x/empty",
			"map -out out make out/empty/ out/{} ::: a b":  "?out/a ?out/b ?out/empty",
			"map -out out make out/empty/ out/log ::: a b": "?1/out/log ?1/out/empty ?2/out/empty",
		} {
			job := p.finish(first)
			p.run("submit -after " + job + " -in " + job + ":out make " + steps)
		}
	})
}
