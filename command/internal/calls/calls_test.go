package calls

import (
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/dispatch"
	"github.com/scagent/scagent/tasks/store/filetree"
)

// beyondWindow is a number of calls of which some wait in the ledger.
const beyondWindow = minWindow + 50

func TestEndAnswersAllCallsAndLeavesOneDoneJob(t *testing.T) {
	inBubble(t, func(c *caller) {
		c.start()
		for id := range beyondWindow {
			c.write(`{"id":%d,"args":[%[1]d]}`, id)
		}
		c.write(`{"end":true}`)

		for range beyondWindow {
			if r := c.read(); string(r.Result) != fmt.Sprint(*r.ID) {
				c.Fatalf("call %d has the answer %s, %v", *r.ID, r.Result, r.Error)
			}
		}
		c.wantExit(cmdutil.ExitOK)

		if job := c.job(); job.Done != beyondWindow || job.Interrupted {
			c.Errorf("the job is %+v, want all tasks done", job)
		}
	})
}

func TestWarningOfSetupIsOneNotice(t *testing.T) {
	inBubble(t, func(c *caller) {
		c.start()
		c.write(`{"id":1,"args":["warn"]}`)
		c.write(`{"id":2,"args":["warn"]}`)
		c.write(`{"end":true}`)

		notices := 0
		for r := (reply{}); c.stdout.Decode(&r) == nil; r = (reply{}) {
			notices += strings.Count(r.Notice, "stale")
		}
		if notices != 1 {
			c.Errorf("%d notices have the warning, want 1", notices)
		}
	})
}

func TestSingleCallWaitsForNoTimer(t *testing.T) {
	inBubble(t, func(c *caller) {
		c.start("-on", "w1")
		c.write(`{"id":1,"args":[1]}`)
		c.wantResult("1")

		begun := time.Now()
		c.write(`{"id":1,"args":[null]}`)
		c.wantResult("null")
		if took := time.Since(begun); took > 0 {
			c.Errorf("the call took %v of simulated time", took)
		}
	})
}

func TestSlotsFollowMatchingWorkers(t *testing.T) {
	inBubble(t, func(c *caller) {
		first := dispatch.Worker{ID: strings.Repeat("b", 26), Name: "x1", Slots: 3, Available: true, Known: true}
		first.Kinds = []tasks.Kind{tasks.Python}
		first.Interpreters = []string{"python3"}
		second := first
		second.ID = strings.Repeat("c", 26)
		second.Name = "x2"

		c.backend.Pool = []api.Member{{ID: first.ID, Slots: 3}, {ID: second.ID, Slots: 3}}
		c.backend.Update(first)
		c.start()
		c.hang(1)
		c.backend.Update(second)

		if later := c.read().Slots; c.ready.Slots != 3 || later != 6 {
			c.Errorf("the slots are %d and then %d, want 3 and 6", c.ready.Slots, later)
		}
	})
}

func TestUnreadableValueIsError(t *testing.T) {
	inBubble(t, func(c *caller) {
		c.start()
		c.write(`{"id":1,"args":["damaged"]}`)
		c.wantError(reasonLost, "the result")
	})
}

func TestBadCallFailsAlone(t *testing.T) {
	inBubble(t, func(c *caller) {
		c.start()
		c.write(`{"id":1,"args":["fail"]}`)
		if r := c.wantError(tasks.Failed.String(), "ValueError"); r.Stderr != "traceback\n" {
			c.Errorf("stderr is %q, want the traceback", r.Stderr)
		}

		c.write(`{"id":2,"args":[%s]}`, largeValue)
		c.wantError(reasonBadInput, "the limit")
		c.write(`{"id":3,"files":{"a":"absent"}}`)
		c.wantError(reasonBadInput, "absent")
		c.write(`{"id":4,"files":{"../a":"f.py"}}`)
		c.wantError(reasonBadInput, "../a")

		c.write(`{"id":5,"args":[5]}`)
		c.wantResult("5")
	})
}

func TestCancelPassesWaitingCalls(t *testing.T) {
	inBubble(t, func(c *caller) {
		c.start("-j", "3")
		c.hang(beyondWindow)
		c.wantHanging(3)
		c.write(`{"end":true}`)

		const running, queued, waiting = 0, minWindow - 1, beyondWindow - 1
		for _, id := range []uint64{waiting, queued, running} {
			c.write(`{"cancel":%d}`, id)
			c.write(`{"cancel":%d}`, id)
			if r := c.wantError(reasonCancelled, ""); *r.ID != id {
				c.Errorf("call %d was cancelled, want %d", *r.ID, id)
			}
		}

		for id := range beyondWindow {
			c.write(`{"cancel":%d}`, id)
		}
		c.wantErrors(beyondWindow-3, reasonCancelled)
		c.wantExit(cmdutil.ExitOK)
	})
}

func TestLeavingCallerStopsTasksWithoutReading(t *testing.T) {
	for name, leave := range map[string]func(*caller){
		"end of input": func(c *caller) { c.stdin.Close() },
		"SIGTERM":      func(c *caller) { c.console.SignalQueue <- syscall.SIGTERM },
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(c *caller) {
				c.start()
				c.hang(beyondWindow)
				c.write(`{"end":true}`)

				leave(c)
				time.Sleep(time.Second)
				c.wantHanging(0)

				c.wantErrors(beyondWindow, reasonCancelled)
				c.wantExit(cmdutil.ExitCancelled)
			})
		})
	}
}

func TestInterruptIsLeftToCaller(t *testing.T) {
	inBubble(t, func(c *caller) {
		c.start()
		c.hang(1)
		c.console.SignalQueue <- os.Interrupt
		time.Sleep(time.Minute)
		c.wantHanging(1)
	})
}

func TestFatalErrorAnswersEachCall(t *testing.T) {
	for _, test := range []struct {
		name, reason string
		cause        func(*caller)
	}{
		{"agent dies", reasonNoAgent, func(c *caller) { c.client.Close() }},
		{"job is cancelled", reasonCancelled, func(c *caller) { c.backend.Cancel(c.ready.Run, tasks.StopCancel) }},
		{"bad line", reasonProtocol, func(c *caller) { c.write("hello") }},
		{"id in use", reasonProtocol, func(c *caller) { c.write(`{"id":0}`) }},
		{"missing input", reasonBadInput, func(c *caller) { c.write(`{"inputs":["absent"]}`) }},
	} {
		t.Run(test.name, func(t *testing.T) {
			inBubble(t, func(c *caller) {
				c.start()
				c.hang(10)

				test.cause(c)
				c.wantErrors(10, test.reason)
				c.wantError(test.reason, "")
				c.wantExit(cmdutil.ExitOwn)
			})
		})
	}
}

func TestCallFailsIfNoWorkerFits(t *testing.T) {
	inBubble(t, func(c *caller) {
		c.launch("-where", `name == "nobody"`)
		c.hang(2)
		c.wantErrors(2, "no_match")
		c.wantError("no_match", "")
		c.wantExit(cmdutil.ExitOwn)
	})
}

func TestQueuedCallGivesUpAfterLastWorkerStopsMatching(t *testing.T) {
	inBubble(t, func(c *caller) {
		c.start("-on", "w1", "-j", "1", "-give-up", "1m")
		c.hang(2)

		running := c.backend.Tasks(tasks.ID{}, []tasks.State{tasks.StateRunning}, 1)
		c.backend.Update(dispatch.Worker{ID: running[0].WorkerID, Boot: "1", Name: "w1", Slots: 2, Known: true})
		time.Sleep(5 * time.Minute)
		c.wantHanging(1)

		c.write(`{"cancel":0}`)
		c.wantErrors(1, reasonCancelled)
		c.wantErrors(1, api.CodeNoMatch)
		c.wantError(api.CodeNoMatch, "w1")
		c.wantExit(cmdutil.ExitOwn)
	})
}

func TestAbsentAgentIsNotBlamedOnFile(t *testing.T) {
	inBubble(t, func(c *caller) {
		c.client = client.ForHandler(c.handler)
		c.client.Close()

		c.launch()
		if r := c.wantError(reasonNoAgent, ""); strings.Contains(r.Error.Message, "f.py") {
			c.Errorf("the message %q names the file", r.Error.Message)
		}
	})
}

func TestUnknownFieldAsksForUpgrade(t *testing.T) {
	inBubble(t, func(c *caller) {
		current := c.handler
		c.handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			body, _ := io.ReadAll(r.Body)
			r.Body = io.NopCloser(strings.NewReader(strings.Replace(string(body), `"callee"`, `"absent"`, 1)))
			current.ServeHTTP(w, r)
		})

		c.launch()
		c.wantError(reasonTooOld, "upgrade")
		c.wantExit(cmdutil.ExitOwn)
	})
}

func TestBadFlagIsFatalLine(t *testing.T) {
	for args, want := range map[string]string{"-all": "unknown flag", "-j 0": "at least 1", "-node f.js": "either -py or -node", "-local -join a": "-join can't be used with -local"} {
		inBubble(t, func(c *caller) {
			c.launch(strings.Fields(args)...)
			c.wantError(reasonUsage, want)
			c.wantExit(cmdutil.ExitOwn)
		})
	}
}

func TestUploadsOutlastIdleHours(t *testing.T) {
	inBubble(t, func(c *caller) {
		c.start()
		time.Sleep(time.Hour)
		c.write(`{"id":1,"args":[1]}`)
		c.wantResult("1")

		const call = `{"id":2,"args":[2],"files":{"arg":"data"}}`
		cmdtest.WriteText(c.T, "data", "a large argument")
		c.write(`{"inputs":["f.py:g.py"]}`)
		c.write(call)
		c.wantResult("2")
		if own := c.lastTask.Load().Callee.OwnInputs; !slices.Equal(own, []string{"arg"}) {
			c.Errorf("the own inputs are %q, want arg", own)
		}

		os.Remove("data")
		time.Sleep(time.Hour)
		c.write(call)
		c.wantResult("2")

		c.write(`{"forget":"data"}`)
		time.Sleep(time.Hour)
		if _, _, err := c.backend.OpenBlob(c.lastTask.Load().Inputs[1].Blob); err == nil {
			c.Error("the agent still has the forgotten file")
		}
	})
}

func TestLaterInputsReplaceEarlierOnesOutsideSetup(t *testing.T) {
	inBubble(t, func(c *caller) {
		cmdtest.WriteText(c.T, "lock", "lock")
		cmdtest.WriteText(c.T, "module", "old")
		c.start("-setup", "install", "-in", "lock")
		c.write(`{"inputs":["module:pkg/a.py","module:pkg/b.py"]}`)
		c.write(`{"id":1,"args":[1]}`)
		c.wantResult("1")

		cmdtest.WriteText(c.T, "module", "new")
		c.write(`{"inputs":["module:pkg/a.py","module:f.py"]}`)
		c.write(`{"id":2,"args":[2]}`)
		c.wantResult("2")

		task := c.lastTask.Load()
		want := map[string]string{"f.py": "new", "pkg/a.py": "new", "pkg/b.py": "old"}
		if got := c.readTree(task.Tree); !maps.Equal(got, want) || len(task.Inputs) > 0 {
			c.Errorf("the task has the tree %v and the inputs %v, want only the tree %v", got, task.Inputs, want)
		}
		if setup := task.Setup; !setup.Apart || len(setup.Inputs) != 1 || setup.Tree != nil {
			c.Errorf("the setup is %+v, want one that sees only lock", setup)
		}
	})
}

// readTree returns the contents of the files in a tree, by their names.
func (c *caller) readTree(content *tasks.Content) map[string]string {
	f, _, err := c.backend.OpenBlob(content.Blob)
	if err != nil {
		c.Fatal(err)
	}
	defer f.Close()

	files := map[string]string{}
	r := filetree.NewReader(f)
	for e, _, err := r.Next(); err == nil; e, _, err = r.Next() {
		text, _ := io.ReadAll(r)
		files[e.Name] += string(text)
	}
	return files
}
