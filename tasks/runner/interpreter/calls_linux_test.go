package interpreter_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/environment"
	"github.com/scagent/scagent/tasks/execution"
)

func TestCallsShareAProcessAndKeepTheirOwnOutputAndVariables(t *testing.T) {
	inBothLanguages(t, func(t *testing.T, r *rig) {
		r.want("1", "count")
		got := r.shell(`cat; echo $SCAGENT_ATTEMPT $X; echo e >&2`, func(a *execution.Attempt) {
			a.Task.Env = map[string]string{"X": "a=é"}
			a.Task.Callee.OwnEnv = []string{"X"}
		})
		if got.stdout != "2 a=é\n" || got.stderr != "e\n" {
			t.Errorf("output = %q and %q", got.stdout, got.stderr)
		}

		got = r.want("null", "run", r.code(`print("x" * 999999)`, `console.log("x".repeat(999999))`))
		if len(got.stdout) != 1e6 || got.StdoutBytes != 1e6 {
			t.Errorf("got %d of %d bytes, want a million", len(got.stdout), got.StdoutBytes)
		}

		r.want("null", "run", r.code(`os.chdir("/")`, `process.chdir("/")`))
		r.shell(`test -z "$X" && test -e loaded && ! test -e /dev/fd/6`)

		large := strings.Repeat("é", 300_000)
		r.want(`"`+large+`b"`, "later", argument(large), argument("b"))
		r.want("2", "count")
	})
}

func TestOutputOfCArrivesWithItsCall(t *testing.T) {
	if got := newRig(t, tasks.Python).want("2", "run", argument(`__import__("ctypes").CDLL(None).printf(b"hi")`)); got.stdout != "hi" {
		t.Errorf("stdout = %q, want hi", got.stdout)
	}
}

func TestCallThatClosesItsOutputDoesNotHarmTheNext(t *testing.T) {
	r := newRig(t, tasks.Python)
	r.want("null", "run", argument("sys.stdout.close()"))
	if got := r.want("null", "run", argument("print(1)")); got.stdout != "1\n" {
		t.Errorf("stdout = %q, want 1", got.stdout)
	}
}

func TestOutputLimitAppliesToEachCall(t *testing.T) {
	r := newRig(t, tasks.Python, func(c *environment.Config) { c.Work.Limits.Output = 4 })
	r.shell("echo abc")
	r.shell("echo abc")
	if got := r.wantFailure(tasks.Failed, "limit", "shell", argument("echo abcdef")); got.stdout != "abcd" {
		t.Errorf("stdout = %q, want abcd", got.stdout)
	}
}

func TestFailuresHaveOneLineAndKeepTheProcess(t *testing.T) {
	inBothLanguages(t, func(t *testing.T, r *rig) {
		r.want("1", "count")
		if got := r.wantFailure(tasks.Failed, "TypeError: no luck", "fail"); !strings.Contains(got.stderr, files[r.kind]) {
			t.Errorf("stderr = %q, want a traceback", got.stderr)
		}

		r.wantFailure(tasks.Failed, "no function absent", "absent")
		r.wantFailure(tasks.Failed, "the result is not JSON", "run", r.code("{1}", "1n"))
		r.wantFailure(tasks.Failed, "the result is not JSON", "run", r.code("[{1}]", "[new Set([1])]"))
		r.wantFailure(tasks.Failed, "upload it with -in", "run", r.code(`__import__("absent")`, `require("absent")`))
		r.wantFailure(tasks.Failed, "absent: no such file", "f", func(a *execution.Attempt) { a.Task.Callee.File = "absent" })
		r.wantFailure(tasks.Failed, "SyntaxError", "f", module("bad"+files[r.kind], "("))
		r.want("2", "count")
	})
}

func TestUnfitInterpreterIsAFaultOfTheWorker(t *testing.T) {
	inBothLanguages(t, func(t *testing.T, r *rig) {
		for text, e := range map[string]edit{
			" is ":                 func(a *execution.Attempt) { a.Task.Callee.Version = "3.1" },
			"absent was not found": func(a *execution.Attempt) { a.Task.Interpreter = "absent" },
			"false did not start":  func(a *execution.Attempt) { a.Task.Interpreter = "false" },
			"-setup or -env PATH": func(a *execution.Attempt) {
				a.Task.Interpreter, a.Env = "absent", map[string]string{"SCAGENT_RESOURCE_GPU": "0"}
			},
		} {
			if got := r.wantFailure(tasks.SetupFailed, text, "count", e); got.Fault != tasks.FaultStart {
				t.Errorf("%s: the fault is %v", got.Text, got.Fault)
			}
		}
	})
}

// onWrite calls a function for each write.
type onWrite func()

func (f onWrite) Write(b []byte) (int, error) {
	f()
	return len(b), nil
}

func TestCrashOrHangCostsOneCall(t *testing.T) {
	inBothLanguages(t, func(t *testing.T, r *rig) {
		r.wantFailure(tasks.Exit, "exit status 3", "run", r.code("os._exit(3)", "process.exit(3)"))
		r.wantFailure(tasks.Failed, "before the function returned", "run", r.code("sys.exit()", "process.exit()"))
		r.wantFailure(tasks.Signalled, "SIGKILL", "shell", argument("kill -9 $PPID"))
		r.want("1", "count")

		ctx, stop := context.WithCancelCause(t.Context())
		defer stop(nil)
		a := r.attempt("shell", argument("echo >saved; echo; sleep 1000"), outputs("saved"))
		a.Stdout = onWrite(func() { stop(&tasks.StopError{Reason: tasks.StopTimeout}) })
		if out := r.Run(ctx, a); out.Code != tasks.Timeout || len(out.Outputs) != 1 {
			t.Errorf("Run = %+v, want a timeout with the saved file", out)
		}
		r.want("1", "count")
	})
}

func TestNodeReportsLostPromisesAndLateExceptions(t *testing.T) {
	r := newRig(t, tasks.Node)
	r.wantFailure(tasks.Failed, "will never settle", "run", argument("new Promise(() => {})"))
	r.wantFailure(tasks.Failed, "Error: lost", "run", argument("Promise.reject(Error('lost')); 1"))
	r.wantFailure(tasks.Failed, "Error: late", "run", argument("new Promise(() => setImmediate(() => { throw Error('late') }))"))
	r.want("1", "count")
}

func TestNodeLoadsBothKindsOfModule(t *testing.T) {
	r := newRig(t, tasks.Node)
	esm := module("m.mjs", "const n = await 7; export default () => n; export const kind = () => typeof require")
	r.want("7", "", esm)
	r.want(`"undefined"`, "kind", esm)
	r.want("8", "", module("lib/m.js", "module.exports = () => 8"))
}

func TestPythonFindsModulesBesideTheFile(t *testing.T) {
	r := newRig(t, tasks.Python)
	r.base = shared("lib/other.py", "def f(): return 7")
	r.want("7", "f", module("lib/json.py", "from other import f"))
	r.want("7", "f", module("lib/m.py", "from .other import f"), shared("lib/__init__.py", ""))
}

func TestEachCallCanUseMultiprocessing(t *testing.T) {
	r := newRig(t, tasks.Python)
	r.base = module("m.py", `
import multiprocessing.connection
def seven(): return 7
def f():
    with multiprocessing.connection.Listener(), multiprocessing.get_context("spawn").Pool(1) as pool:
        return pool.apply(seven)`)
	r.want("7", "f")
	r.want("7", "f")
}

func TestNodeCanForkAndStartThreads(t *testing.T) {
	r := newRig(t, tasks.Node)
	r.base = shared("child.js", "process.exit(7)")
	for _, child := range []string{"require('child_process').fork", "new (require('worker_threads').Worker)"} {
		r.want("7", "run", argument("new Promise((done) => "+child+"('./child.js').on('exit', done))"))
	}
}

func gpu(numbers string) edit {
	return func(a *execution.Attempt) { a.Env = map[string]string{"SCAGENT_RESOURCE_GPU": numbers} }
}

func memory(bytes int64) edit { return func(a *execution.Attempt) { a.MemoryBytes = bytes } }

func TestProcessServesOnlyItsOwnKey(t *testing.T) {
	r := newRig(t, tasks.Python)
	differences := []edit{
		func(a *execution.Attempt) { a.Task.Inputs[0].Inline = append(a.Task.Inputs[0].Inline, '\n') },
		func(a *execution.Attempt) { a.Task.Owner = "ann" },
		func(a *execution.Attempt) { a.Task.Env = map[string]string{"A": "1"} },
		shared("data", ""), setup("true"), gpu("0"), memory(1 << 30),
	}
	for i, e := range differences {
		r.want(fmt.Sprint(i+1), "count")
		r.want("1", "count", e)
	}

	// The number of idle processes is bounded, and the least recently used has ended.
	r.want("2", "count", gpu("0"))
	r.want("1", "count", differences[0])
}

func TestIdleProcessEndsWhenItsResourcesAreNeeded(t *testing.T) {
	r := newRig(t, tasks.Python)
	makeRoom := func(e edit, free int64) { r.MakeRoom(t.Context(), r.attempt("count", e), free) }

	r.want("1", "count", gpu("0,1"))
	makeRoom(gpu("0,1"), 0) // the process can serve this one
	makeRoom(gpu("2"), 0)
	r.want("2", "count", gpu("0,1"))
	makeRoom(gpu("1"), 0)
	r.want("1", "count", gpu("0,1"))

	r.base = memory(8 << 30)
	r.want("1", "count")
	makeRoom(memory(1), 8<<30)
	r.want("2", "count")
	makeRoom(memory(1), 7<<30)
	r.want("1", "count")

	r.AllowIdle(false)
	r.want("1", "count")
	r.AllowIdle(true)
	r.want("1", "count")
	r.want("2", "count")
}

func BenchmarkCall(b *testing.B) {
	for kind := range files {
		b.Run(string(kind)+"/inputs=60KiB", func(b *testing.B) {
			r := newRig(b, kind)
			r.base = shared("data", strings.Repeat("x", 60<<10))
			r.want("1", "count")

			a := r.attempt("count")
			b.ReportAllocs()
			for b.Loop() {
				a.Index++
				if out := r.Run(b.Context(), a); out.Code != tasks.OK {
					b.Fatal(out.Text)
				}
			}
		})
	}
}
