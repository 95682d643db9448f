//go:build integration && unix

package crossing

import (
	"context"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
)

// convert is the program "convert FROM TO". It prints and writes the script and its input, both in lowercase.
func (h host) convert(ctx context.Context, spec *process.Spec) tasks.Outcome {
	from, to := spec.Argv[1], spec.Argv[2]
	h.ledger.begin(&start{task: from})
	if from == h.ledger.unconvertible.Load() {
		return outcomeOf(ctx, &process.Exit{}, errPlanned)
	}

	made := converted(value(readTree(spec.Dir)), from)
	io.WriteString(spec.Stdout, made.String()+"\n")

	for _, variable := range spec.Env {
		if strings.HasPrefix(variable, "SCAGENT_INDEX=") {
			io.WriteString(spec.Stdout, variable+"\n")
		}
	}
	return outcomeOf(ctx, &process.Exit{Started: time.Now(), Finished: time.Now()}, tree{to: made}.write(spec.Dir))
}

func converted(files tree, from string) entry {
	return file(strings.ToLower(files["lib/script"].content + files[from].content))
}

// withUser runs a test with a pool, in an empty directory.
func withUser(t *testing.T, keepers int, test func(*testing.T, *world)) {
	t.Chdir(t.TempDir())
	synctest.Test(t, func(t *testing.T) {
		w := &world{job: newJob(scenario{Keepers: keepers}), dir: value(os.Getwd()), ledger: &ledger{}}
		w.pool = newPool(t, w.job, w.ledger)
		test(t, w)
	})
}

// typeLine runs a line that must succeed, and returns the programs that have run meanwhile.
func (w *world) typeLine(format string, args ...any) (a answer, ran []string) {
	w.pool.t.Helper()
	before := len(w.ledger.allStarts())

	a = w.scagent("", strings.Fields(fmt.Sprintf(format, args...))...)
	if a.status == 0 && a.has("-detach") && !a.has("-dry-run") {
		a = w.scagent("", "attach", idIn(a.stdout))
	}
	if a.status != 0 {
		w.pool.t.Fatalf("%s %s: %s", forShell(a.args), a.ending(), a.stderr)
	}

	for _, s := range w.ledger.allStarts()[before:] {
		ran = append(ran, s.task)
	}
	return a, slices.Sorted(slices.Values(ran))
}

func (w *world) wantRuns(want, format string, args ...any) answer {
	w.pool.t.Helper()
	a, ran := w.typeLine(format, args...)
	if got := strings.Join(ran, " "); got != want {
		w.pool.t.Fatalf("%s has run %q, want %q", forShell(a.args), got, want)
	}
	return a
}

// editor changes the files of a list between its runs.
type editor struct {
	*world
	random  *rand.Rand
	evicts  bool
	inputs  []string
	results map[[3]string]bool // of all runs: the input, its contents, and the script

	hasLostBulk bool // the agent may have results only without their files
}

func TestReuseRunsExactlyWhatHasChanged(t *testing.T) {
	for seed := *simFrom; seed < *simFrom+(*simSeeds+2)/3; seed++ {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			withUser(t, 3*(seed/2%2), func(t *testing.T, w *world) {
				e := &editor{world: w, random: rand.New(rand.NewPCG(uint64(seed), 1)), evicts: seed%2 == 0, results: map[[3]string]bool{}}
				e.inputs = []string{"a", "b", "c"}
				for _, name := range append(e.inputs, "lib/script") {
					e.write(name)
				}

				for range 10 {
					e.runAndCompare(t)
					for range e.random.IntN(5) {
						e.edit()
					}
				}
			})
		})
	}
}

// write draws from few contents, so that earlier ones return.
func (e *editor) write(name string) {
	size := pick(e.random, []int{20, 20, 100 * kib, mib + 1})
	must(file(content(fmt.Sprint(e.random.IntN(2)), size, false)).write(name))
}

func (e *editor) edit() {
	name := pick(e.random, e.inputs)
	later := time.Now().Add(time.Duration(e.random.Int64N(1e15)))

	pick(e.random, []func(){
		func() { e.write(name) },
		func() { e.write("lib/script") },
		func() { e.write(name + ".out") },
		func() { os.Remove(name + ".out") },
		func() { must(os.Chtimes(name, later, later)) },
		func() { must(os.Chtimes("lib/script", later, later)) },
		func() { slices.Reverse(e.inputs) },
		func() { e.inputs = e.inputs[min(1, len(e.inputs)-1):] },
		e.addInput,
		e.restartOwner,
		e.evict,
		e.loseBulk,
	})()
}

func (e *editor) addInput() {
	if name := string(rune('a' + e.random.IntN(8))); !slices.Contains(e.inputs, name) {
		e.write(name)
		e.inputs = append(e.inputs, name)
	}
}

func (e *editor) restartOwner() {
	owner := submitter
	if e.Keepers > 0 {
		owner = e.pool.leader()
	}

	e.pool.kill(owner)
	e.pool.restart(owner)
	time.Sleep(2 * settlingTime)
}

// loseBulk lets the agent remove the files of its results.
func (e *editor) loseBulk() {
	if e.Keepers == 0 {
		e.hasLostBulk = true
		e.setRoom(mib / 2)
		e.setRoom(0)
	}
}

// setRoom sets -retain-bytes at the submitter; 0 is the default.
func (w *world) setRoom(bytes int64) {
	must(w.pool.agent(submitter).SetRetain(24*time.Hour, 100_000, bytes))
}

// evict clears the results, or damages their files.
func (e *editor) evict() {
	switch {
	case !e.evicts:
	case e.Keepers > 0 || e.random.IntN(2) == 0:
		e.typeLine("cache -clear -all")
	default:
		synctest.Wait() // the agent may still be removing blobs

		blobs := filepath.Join(e.pool.dir, submitter, "blobs")
		for name, was := range value(readTree(blobs)) {
			if len(was.content) > 64*kib {
				os.Remove(filepath.Join(blobs, name))
				must(file(was.content[1:] + "!").write(filepath.Join(blobs, name)))
			}
		}
	}
}

func (e *editor) runAndCompare(t *testing.T) {
	want := value(readTree(e.dir))
	right := map[string]fs.FileInfo{}
	var changed []string
	var printed, listed string

	renews := e.random.IntN(6) == 0
	isCertain := !e.evicts

	for _, name := range e.inputs {
		key := [3]string{name, want[name].content, want["lib/script"].content}
		if !e.results[key] || renews {
			changed = append(changed, name)
			listed += fmt.Sprintf("convert %s %[1]s.out\n", name)
		} else if want[name+".out"] == converted(want, name) {
			right[name] = value(os.Stat(name + ".out"))
		} else if e.hasLostBulk {
			isCertain = false
		}

		e.results[key] = true
		want[name+".out"] = converted(want, name)
		printed += want[name+".out"].String() + "\n"
	}

	line := "-k -reuse -in lib -in {} -out {}.out convert {} {}.out ::: " + strings.Join(e.inputs, " ")
	if e.Keepers > 0 || e.random.IntN(3) == 0 {
		line = "-detach " + line
	}
	if renews {
		line = "-renew " + line
	}

	if dry := e.wantRuns("", "map -dry-run %s", line); isCertain && dry.stdout != listed {
		t.Fatalf("the dry run prints %q, want %q", dry.stdout, listed)
	}

	a, ran := e.typeLine("map %s", line)
	if wrong := compareTrees(wrongFile, "", value(readTree(e.dir)), want); len(wrong) > 0 || a.stdout != printed {
		t.Fatalf("%v; the output is %q, want %q", wrong, a.stdout, printed)
	}
	if slices.Sort(changed); isCertain && !slices.Equal(ran, changed) {
		t.Fatalf("%v have run, want %v", ran, changed)
	}

	for name, before := range right {
		if slices.Contains(ran, name) && !e.evicts {
			t.Errorf("%s has run, although its result is here", name)
		}
		if !slices.Contains(ran, name) && !os.SameFile(before, value(os.Stat(name+".out"))) {
			t.Errorf("%s.out was right, and has been replaced", name)
		}
	}
}

func TestEqualResultOfFirstStepRunsNoLaterStep(t *testing.T) {
	for _, out := range []string{"-out", "-out-temp"} {
		withUser(t, 0, func(t *testing.T, w *world) {
			for _, edit := range [][2]string{{"text", "a b c"}, {"TEXT", "a"}, {"other", "a b c"}, {"other", ""}} {
				must(file(edit[0]).write("a"))
				before := len(w.ledger.allStarts())

				first := idIn(w.scagent("", "submit", "-detach", "-reuse", "-in", "a", out, "b", "convert", "a", "b").stdout)
				w.typeLine("submit -reuse -after %s -in %[1]s:b -out c convert b c", first)
				w.typeLine("submit -reuse -in c -out d convert c d")

				ran := len(w.ledger.allStarts()) - before
				if got := string(value(os.ReadFile("d"))); ran != len(strings.Fields(edit[1])) || got != strings.ToLower(edit[0]) {
					t.Errorf("%s, %q: %d steps have run and made %q", out, edit, ran, got)
				}
			}
		})
	}
}

func TestLaterJobThatMayBeReusedDoesNotClaimToWaitForWorker(t *testing.T) {
	withUser(t, 0, func(t *testing.T, w *world) {
		a := w.scagent("", strings.Fields(`submit -reuse -at +1h -one -where name=="n9" convert a x`)...)
		if !strings.Contains(a.stderr, "unless its results can be reused, the job will wait for a worker") || strings.Contains(a.stderr, "waiting") {
			t.Errorf("submit %s: %s", a.ending(), a.stderr)
		}
	})
}

func TestReuseNeedsNoWorkerUntilCacheIsCleared(t *testing.T) {
	for _, keepers := range []int{0, 3} {
		withUser(t, keepers, func(t *testing.T, w *world) {
			lines := []string{"submit -reuse convert a x", "submit -reuse -on n2 convert a x", "map -detach -reuse convert {} y ::: a"}
			for _, line := range lines {
				w.wantRuns("a", "%s", line)
			}

			for _, worker := range workers {
				w.pool.setAvailable(worker, false)
			}
			time.Sleep(settlingTime)

			for _, line := range lines {
				if a := w.wantRuns("", "%s", line); !a.says("1 reused, 0 ran") || a.says("waiting") {
					t.Errorf("%s says %q", line, a.stderr)
				}
			}

			if a, _ := w.typeLine("cache -all"); !strings.Contains(a.stdout, "results for -reuse") {
				t.Errorf("cache prints %q", a.stdout)
			}
			w.typeLine("cache -clear -all")
			w.pool.setAvailable("n2", true)
			for _, line := range lines {
				w.wantRuns("a", "%s", line)
			}
		})
	}
}

func TestEqualTasksCountByOccurrenceAndArraysByIndex(t *testing.T) {
	withUser(t, 0, func(t *testing.T, w *world) {
		w.wantRuns("a a b", "map -reuse convert {} x ::: a b a")
		w.wantRuns("a", "map -reuse convert {} x ::: b a a a")

		w.wantRuns("c c", "map -reuse -array 1-2 convert c x")
		if a := w.wantRuns("c", "map -reuse -array 2-3 convert c x"); !strings.Contains(a.stdout, "INDEX=2") || !strings.Contains(a.stdout, "INDEX=3") {
			t.Errorf("the output is %q, want both indexes", a.stdout)
		}
	})
}

func TestReuseContinuesOnlyFromCheckpointOfItsKey(t *testing.T) {
	withUser(t, 0, func(t *testing.T, w *world) {
		const line = "-reuse -checkpoint state work 1"
		w.program.savesState = true

		interrupt := func(flags string) (id string) {
			id = idIn(w.scagent("", strings.Fields("submit -detach "+flags+line)...).stdout)
			time.Sleep(midway)
			w.typeLine("cancel %s", id)
			time.Sleep(settlingTime)
			return id
		}
		wantSaved := func(want int, line string) {
			t.Helper()
			w.wantRuns("1", "%s", line)
			if all := w.ledger.allStarts(); all[len(all)-1].savedSteps != want {
				t.Errorf("%s starts after step %d, want %d", line, all[len(all)-1].savedSteps, want)
			}
		}

		interrupt("")
		wantSaved(0, "submit -env A=1 "+line)
		wantSaved(2, "submit "+line)
		w.wantRuns("", "submit %s", line)

		wantSaved(2, "retry -wait -env A=3 "+interrupt("-env A=2 "))
		wantSaved(0, "submit -env A=3 "+line)
	})
}

func TestRestoredFileGetsPresentTime(t *testing.T) {
	withUser(t, 0, func(t *testing.T, w *world) {
		const line = "submit -reuse -out b convert a b"
		w.wantRuns("a", line)
		must(os.Remove("b"))
		time.Sleep(time.Minute)

		must(os.WriteFile("before", nil, 0o600)) // shows the file system's clock
		w.wantRuns("", line)
		if age := value(os.Stat("before")).ModTime().Sub(value(os.Stat("b")).ModTime()); age > 0 {
			t.Errorf("the file is %v old, want it new", age)
		}
	})
}

// readerFunc is an empty input that calls a function when it is read.
type readerFunc func()

func (f readerFunc) Read([]byte) (int, error) {
	f()
	return 0, io.EOF
}

func TestMapMixesNoVersionsOfSharedFile(t *testing.T) {
	withUser(t, 0, func(t *testing.T, w *world) {
		const line = "map -reuse -in lib convert {} x"
		editBetween := func(before, after string) answer {
			must(file("old").write("lib/script"))
			edit := func() {
				time.Sleep(time.Second)
				must(file("new").write("lib/script"))
			}
			return w.runCommand(io.MultiReader(strings.NewReader(before), readerFunc(edit), strings.NewReader(after)), strings.Fields(line))
		}

		editBetween("known\n", "")
		if a := editBetween("known\n", "other\n"); a.status == 0 || !a.says("two versions") {
			t.Errorf("after a reused task, map %s: %s", a.ending(), a.stderr)
		}
		if a := editBetween("", "other\nknown\n"); a.status != 0 || !a.says("0 reused, 2 ran") {
			t.Errorf("before any task, map %s: %s", a.ending(), a.stderr)
		}
	})
}
