//go:build integration && linux

package scenarios

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/agent/home"
	"github.com/scagent/scagent/agent/port/memnet"
	"github.com/scagent/scagent/agent/secret"
	"github.com/scagent/scagent/command"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/environment"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/test/harness/suite"
)

// libraryBytes is the size of each file of the system. The other traffic of a job is far below it.
const libraryBytes = 512 << 10

// minePool is a savingPool whose submitter has a system with the libraries a to h.
type minePool struct {
	*savingPool
	system string
	cache  string       // of the user
	starts atomic.Int32 // of the program
}

func inMinePool(t *testing.T, keepers []string, test func(*testing.T, *minePool), options ...any) {
	p := &minePool{system: suite.DirForSnapshot(t), cache: t.TempDir()}
	configure := func(i int, cfg *agent.Config) {
		cfg.Network = loadingHost{cfg.Network.(trainingHost), p}
		if i > 3+len(keepers) {
			cfg.Roles = []membership.Role{membership.RoleWorker}
		}
	}

	inSavingPool(t, keepers, func(t *testing.T, saving *savingPool) {
		p.savingPool = saving
		p.adjustEnv = p.useSystem
		for name := range strings.FieldsSeq("a b c d e f g h") {
			p.install(name)
		}

		p.Delay(time.Millisecond)
		test(t, p)
	}, append([]any{configure}, options...)...)
}

func (p *minePool) useSystem(e *command.Env) {
	e.SystemDirs = []string{p.system}
	e.Getenv = func(name string) string { return map[string]string{"XDG_CACHE_HOME": p.cache}[name] }
	e.FindAgent = func(string) (*client.Client, error) { return p.connect() }
}

// connect returns a client of the submitter's agent. With client.ForHandler, commands would take the agent for a temporary one.
func (p *savingPool) connect() (*client.Client, error) {
	const addr = "127.0.0.1:80"

	loopback := memnet.New()
	listener, packets, err := loopback.Host("127.0.0.1").Listen(p.t.Context(), addr)
	if err != nil {
		return nil, err
	}
	packets.Close()

	server := &http.Server{Handler: p.api}
	go server.Serve(listener)
	p.t.Cleanup(func() { server.Close() })

	dial := func(ctx context.Context) (net.Conn, error) { return loopback.Host("127.0.0.2").Dial(ctx, addr) }
	return client.NewDial("unix:///agent.sock", dial), nil
}

// install gives a library a new content that cannot be compressed.
func (p *minePool) install(name string) {
	data := make([]byte, libraryBytes)
	rand.Read(data)

	path := filepath.Join(p.system, name)
	p.must(os.WriteFile(path+".new", data, 0o644))
	p.must(os.Rename(path+".new", path))
}

// loaded returns the output of the program for the present content of a library.
func (p *minePool) loaded(name string) string {
	data, err := os.ReadFile(filepath.Join(p.system, name))
	p.must(err)
	return digestOfLibrary(data)
}

func digestOfLibrary(data []byte) string { return fmt.Sprintf("<%.8x>", sha256.Sum256(data)) }

// loadingHost runs the program "load". Each argument is a time to sleep, or a library whose digest it prints.
type loadingHost struct {
	trainingHost
	mine *minePool
}

func (loadingHost) ReadsSnapshots() bool { return true }

func (h loadingHost) RunProgram(ctx context.Context, _ *execution.Attempt, spec *process.Spec) tasks.Outcome {
	h.mine.starts.Add(1)

	exit := &process.Exit{Started: time.Now()}
	for _, arg := range spec.Argv[1:] {
		if pause, err := time.ParseDuration(arg); err == nil {
			select {
			case <-time.After(pause):
			case <-ctx.Done():
			}
			continue
		}

		// Like many programs, it takes an error for a missing file, and succeeds.
		if data, err := environment.ViewOf(spec).ReadFile(ctx, filepath.Join(h.mine.system, arg)); err == nil {
			n, _ := fmt.Fprintln(spec.Stdout, digestOfLibrary(data)) // the test notices missing output
			exit.StdoutBytes += int64(n)
		}
	}

	exit.Finished = time.Now()
	if ctx.Err() != nil {
		exit.Stopped = process.Reason(ctx)
	}
	return exit.Outcome(ctx)
}

// wantText checks that the output of a command has some texts.
func (p *minePool) wantText(got string, texts ...string) {
	p.t.Helper()
	for _, text := range texts {
		if !strings.Contains(got, text) {
			p.t.Errorf("the output is %q, want %q in it", got, text)
		}
	}
}

func (p *minePool) wantStarts(want int32) {
	p.t.Helper()
	if got := p.starts.Load(); got != want {
		p.t.Errorf("the program has started %d times, want %d", got, want)
	}
}

// detachLoad submits the program, and returns the id of the job once it runs.
func (p *minePool) detachLoad(flags, args string) string {
	p.t.Helper()
	id := p.run(0, "submit -q -detach -image mine %s load %s", flags, args)
	time.Sleep(time.Second)
	return id
}

func (p *minePool) receivedBy(node int) int { return p.Net.Traffic(p.Host(node)).Received.StreamBytes }
func (p *minePool) sentBy(node int) int     { return p.Net.Traffic(p.Host(node)).Sent.StreamBytes }

// runOn is run on the host of another agent.
func (p *minePool) runOn(node, status int, format string, a ...any) string {
	p.t.Helper()
	own := p.api
	defer func() { p.api = own }()

	p.api = p.Agent(node).APIHandler()
	return p.run(status, format, a...)
}

func TestWorkerReceivesOnlyFilesThatAreReadAndEachOnce(t *testing.T) {
	inMinePool(t, nil, func(t *testing.T, p *minePool) {
		for _, c := range []struct {
			args string
			new  int
		}{{"a b", 2}, {"a b", 0}, {"b c", 1}} {
			before := p.receivedBy(2)
			got := p.run(0, "submit -image mine -on n2 load %s", c.args)
			time.Sleep(3 * time.Minute) // the view closes

			p.wantText(got, p.loaded("b"))
			if received := p.receivedBy(2) - before; received/libraryBytes != c.new {
				t.Errorf("for load %s the worker has received %d bytes, want those of %d libraries", c.args, received, c.new)
			}
		}
	})
}

func TestSubmitterSendsFilesOnceForFourWorkers(t *testing.T) {
	inMinePool(t, nil, func(t *testing.T, p *minePool) {
		workers := []int{2, 3, p.Add(t), p.Add(t)}
		p.WaitMembers(t)
		time.Sleep(5 * time.Second)

		const needed = 4 * libraryBytes
		before := p.sentBy(submitter)
		got := p.run(0, "map -image mine -slots all load a b c d {} ::: 1s 1s 1s 1s")

		if sent := p.sentBy(submitter) - before; sent > needed*13/10 {
			t.Errorf("the submitter has sent %d bytes, want at most 1.3 times %d", sent, needed)
		}
		if count := strings.Count(got, p.loaded("d")); count != 4 {
			t.Errorf("%d tasks have read the last library, want 4: %s", count, got)
		}
		for _, node := range workers {
			if received := p.receivedBy(node); received < needed {
				t.Errorf("n%d has received %d bytes, want at least %d", node, received, needed)
			}
		}
	})
}

func TestWorkerFetchesAheadFilesThatOtherTasksHaveRead(t *testing.T) {
	inMinePool(t, nil, func(t *testing.T, p *minePool) {
		// The second task begins to read after the first has read all, and then pauses.
		p.run(0, "map -q -detach -image mine -slots all -N 2 load {1} a {2} b c 1m ::: 0s 0s 5s 1m")
		time.Sleep(10 * time.Second)

		p.wantStarts(2)
		for _, node := range []int{2, 3} {
			if received := p.receivedBy(node); received/libraryBytes != 3 {
				t.Errorf("n%d has received %d bytes, want those of 3 libraries", node, received)
			}
		}
	})
}

func TestReadWaitsThroughOutage(t *testing.T) {
	inMinePool(t, nil, func(t *testing.T, p *minePool) {
		id := p.detachLoad("-on n2 -attempts 1", "2s a")
		p.unplug(2)
		time.Sleep(16 * time.Second) // the read begins after 1 s
		p.Net.HealAll()

		p.run(0, "wait %s", id)
		p.wantText(p.run(0, "logs %s", id), p.loaded("a"))
		p.wantStarts(1)
	})
}

// spoilPacks applies a change to the large blobs of the submitter's agent, and returns their earlier contents.
func (p *minePool) spoilPacks(change func(path string, size int) error) (packs [][]byte) {
	for _, path := range p.copiesOn(submitter) {
		if data, err := os.ReadFile(path); err == nil && len(data) >= libraryBytes {
			packs = append(packs, data)
			p.must(change(path, len(data)))
		}
	}
	return packs
}

var packFaults = map[string]struct {
	change  func(path string, size int) error
	message string
}{
	"damaged": {
		func(path string, size int) error { return os.WriteFile(path, make([]byte, size), 0o600) },
		"the snapshot is damaged",
	},
	"missing": {
		func(path string, _ int) error { return os.Remove(path) },
		"n1 has no intact snapshot",
	},
}

func TestUnreadFileLosesSingleAttemptAlthoughProgramSucceeds(t *testing.T) {
	for name, fault := range packFaults {
		t.Run(name, func(t *testing.T) {
			inMinePool(t, nil, func(t *testing.T, p *minePool) {
				id := p.detachLoad("-attempts 1", "5s a")
				p.spoilPacks(fault.change)

				got := p.scagent("wait", id)
				if state := p.status(id).State; got.status == 0 || state != tasks.StateLost {
					t.Errorf("wait = %+v, and the task is %s; want it lost", got, state)
				}
				p.wantText(got.stderr, "can't download a file from the image", fault.message)
				p.wantStarts(1)

				// The next job freezes the damaged files again.
				p.wantText(p.run(0, "submit -image mine load a"), p.loaded("a"))
			})
		})
	}
}

func TestTaskRunsAgainAfterUnreadFile(t *testing.T) {
	for name, fault := range packFaults {
		t.Run(name, func(t *testing.T) {
			inMinePool(t, nil, func(t *testing.T, p *minePool) {
				id := p.detachLoad("-attempts 2", "20s a")
				packs := p.spoilPacks(fault.change)
				time.Sleep(25 * time.Second)
				p.wantStarts(2)

				// The agent gets the packs again before the second attempt reads.
				c, err := p.connect()
				p.must(err)
				defer c.Close()
				for _, pack := range packs {
					_, err := c.PutLayer(t.Context(), bytes.NewReader(pack), int64(len(pack)))
					p.must(err)
				}

				p.run(0, "wait %s", id)
				p.wantText(p.run(0, "logs %s", id), p.loaded("a"))
			})
		})
	}
}

func TestDetachedTaskWaitsForFileWhileMasterIsOff(t *testing.T) {
	inMinePool(t, nil, func(t *testing.T, p *minePool) {
		id := p.detachLoad("-on n2", "5s a")
		p.Kill(submitter)
		time.Sleep(10 * time.Minute)

		p.wantText(p.runOn(2, 0, "tasks -here"), "waiting")
		p.wantText(p.runOn(2, 1, "status %s", id), "it needs a file of -image mine from n1, which is unreachable")

		p.restartSubmitter()
		p.run(0, "wait %s", id)
		p.wantText(p.run(0, "logs %s", id), p.loaded("a"))
		p.wantStarts(1)
	})
}

func TestUpgradeDuringJobHasNoEffectOnIt(t *testing.T) {
	inMinePool(t, nil, func(t *testing.T, p *minePool) {
		oldA, oldB := p.loaded("a"), p.loaded("b")
		id := p.detachLoad("", "15m a b")

		// The next job replaces the packs of the frozen copy.
		p.install("a")
		p.must(os.Remove(filepath.Join(p.system, "b")))
		p.wantText(p.run(0, "submit -image mine load a"), p.loaded("a"))

		p.run(0, "wait %s", id)
		p.wantText(p.run(0, "logs %s", id), oldA, oldB)
	})
}

func TestKeepersSupplySnapshotAfterSubmitterHasGone(t *testing.T) {
	for name, losesLeader := range map[string]bool{"same leader": false, "new leader": true} {
		t.Run(name, func(t *testing.T) {
			suite.ThoroughUnless(t, !losesLeader)
			inMinePool(t, []string{"n4", "n5", "n6"}, func(t *testing.T, p *minePool) {
				id := p.detachLoad("", "1m a")
				if losesLeader {
					p.replaceOwner()
				}
				p.Kill(submitter)
				time.Sleep(2 * time.Minute)

				p.runOn(2, 0, "wait %s", id)
				p.wantText(p.runOn(2, 0, "logs %s", id), p.loaded("a"))
				p.wantStarts(1)
			})
		})
	}
}

func TestRetryKeepsSnapshot(t *testing.T) {
	for name, keepers := range map[string][]string{"here": nil, "keepers": {"n4"}} {
		t.Run(name, func(t *testing.T) {
			suite.ThoroughUnless(t, keepers == nil)
			inMinePool(t, keepers, func(t *testing.T, p *minePool) {
				old := p.loaded("a")
				id := p.detachLoad("", "5s a")
				p.run(0, "cancel %s", id)

				p.install("a")
				time.Sleep(15 * time.Minute) // longer than the agent keeps unused packs
				p.run(0, "cache -clear")

				p.wantText(p.run(0, "retry -wait %s", id), old)
			})
		})
	}
}

func TestReuseIgnoresTimesOfProgramsButNotUpgrades(t *testing.T) {
	inMinePool(t, nil, func(t *testing.T, p *minePool) {
		const line = "submit -reuse -image mine load a"
		p.run(0, line)

		p.must(os.Chtimes(filepath.Join(p.system, "a"), time.Now(), time.Now()))
		p.wantText(p.run(0, line), p.loaded("a"))
		p.wantStarts(1)

		p.install("a")
		p.wantText(p.run(0, line), p.loaded("a"))
		p.wantStarts(2)
	})
}

func TestDryRunListsDirectoriesAndStoresNothing(t *testing.T) {
	inMinePool(t, nil, func(t *testing.T, p *minePool) {
		for _, line := range []string{"submit %s load a", "map %s load ::: a"} {
			p.wantText(p.run(0, line, "-dry-run -image mine"), "4.2 MB  "+p.system, "-image-exclude")
		}

		if files, err := os.ReadDir(p.cache); err != nil || len(files) > 0 {
			t.Errorf("the cache directory has %v, %v; want nothing", files, err)
		}
		p.wantCopiesOn(submitter, 0)
		p.wantStarts(0)
	})
}

func TestCacheListsAndClearsFrozenCopy(t *testing.T) {
	for name, hasAgent := range map[string]bool{"with an agent": true, "without an agent": false} {
		t.Run(name, func(t *testing.T) {
			inMinePool(t, nil, func(t *testing.T, p *minePool) {
				p.run(0, "submit -image mine load a")
				if !hasAgent {
					p.adjustEnv = func(e *command.Env) {
						p.useSystem(e)
						e.FindAgent = func(string) (*client.Client, error) { return nil, home.ErrNoAgent }
					}
				}

				p.wantText(p.run(0, "cache"), "snapshot", "-image mine: ")
				p.run(0, "cache -clear")

				if files, _ := filepath.Glob(filepath.Join(p.cache, "scagent", "mine", "*", "*")); len(files) > 0 {
					t.Errorf("the frozen copy still has %q", files)
				}
			})
		})
	}
}

func TestSnapshotLeavesOutWorkerWithToken(t *testing.T) {
	whole := secret.Chain{{Secret: secret.New()}}
	giveToken := func(i int, cfg *agent.Config) {
		chain := whole
		if i == 2 {
			chain = whole.Tokens()
		}

		cfg.SecretFile = filepath.Join(t.TempDir(), "secret")
		if err := chain.Save(cfg.SecretFile); err != nil {
			t.Error(err)
		}
	}

	inMinePool(t, nil, func(t *testing.T, p *minePool) {
		// The master learns of the token with its first link to that worker.
		p.wantText(p.run(125, "submit -on n2 -image mine load a"), "only a worker token")

		p.wantText(p.run(0, "submit -all -image mine load a"), "n2 is untrusted, with only a worker token", p.loaded("a"))
		p.wantStarts(1)
	}, giveToken)
}

func TestChoiceOfFilesNeedsImageMine(t *testing.T) {
	inMinePool(t, nil, func(t *testing.T, p *minePool) {
		for _, flag := range []string{"-image-in", "-image-exclude"} {
			for _, line := range []string{"submit %s . load", "submit -image debian %s . load", "map %s . load ::: a"} {
				p.wantText(p.run(125, line, flag), flag+" needs -image mine")
			}
		}
	})
}

func TestCommandSaysWhatASnapshotIncludesAndWithholds(t *testing.T) {
	tool := suite.DirForSnapshot(t)

	inMinePool(t, nil, func(t *testing.T, p *minePool) {
		for name, mode := range map[string]os.FileMode{"bin/load": 0o755, "lib/token": 0o600} {
			path := filepath.Join(tool, name)
			p.must(os.MkdirAll(filepath.Dir(path), 0o755))
			p.must(os.WriteFile(path, []byte("text"), mode))
		}

		p.wantText(p.run(0, "submit -dry-run -image mine %s/bin/load", tool), "these paths are private", tool+"/lib/token")

		got := p.run(0, "submit -image mine %s/bin/load", tool)
		p.wantText(got, "now includes "+tool+" (4 B)")
		if strings.Contains(got, "no worker") {
			t.Errorf("the output is %q, want nothing about the workers", got)
		}
	})
}

func TestFreezeSaysThatNoWorkerRunsImagesAndJobWaits(t *testing.T) {
	withoutImages := func(_ int, cfg *agent.Config) { cfg.Network = cfg.Network.(loadingHost).trainingHost }

	inMinePool(t, nil, func(t *testing.T, p *minePool) {
		got := p.run(0, "map -detach -image mine -on n3 load ::: a")
		p.wantText(got, "no worker can run -image mine yet", "n3 is not running images", `"scagent doctor" on n3`)
	}, withoutImages)
}
