package calls

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/files/taskbuild"
	"github.com/scagent/scagent/command/internal/cmdflag"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/jobcmd"
	"github.com/scagent/scagent/command/internal/jobflags"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master"
)

// options are the parsed arguments of calls.
type options struct {
	jobflags.Job
	version    string // -interpreter-version
	resultsDir string
	streams    bool
	job        string
}

func defineFlags(o *options, f *cmdflag.Set) {
	o.Defaults()
	f.Finish = o.check

	o.CalleeFlags(f)
	f.Text(&o.version, "interpreter-version", "use only interpreters whose version is `VERSION`, such as 3.12")
	f.Text(&o.resultsDir, "results", "let functions return bytes, which are written to files in `DIR`")
	f.Bool(&o.streams, "stream", "forward the output of calls while they run")
	f.Text(&o.job, "job", "return the results of the detached job `ID` instead of making calls")
	f.Hosts(&o.Target.On, "on", "`NAME,…`: run on these workers, by name, ID or pattern (repeatable)")
	f.Text(&o.Target.Where, "where", "run on the workers that match `EXPR`, see: scagent help query")
	f.Bool(&o.Local.Private, "local", "run on a private agent inside this process, which contacts no other host")
	o.borrowFlags(f)

	f.StartGroup("Limits and retries")
	f.Int(&o.AtOnce, "j", "run at most `N` calls at once; with -local, the agent has N slots")
	o.HowFlags(f)
	f.Bool(&o.RunOptions.Hedge, "hedge", "when slots are idle, start a second copy of slow calls, as scagent map does")

	o.DefineAddr(f)
	o.Local.Define(f)
}

// defineSharedFlags defines the flag groups that calls shares with submit. borrowFlags picks from
// them the flags that calls supports.
func defineSharedFlags(o *options, f *cmdflag.Set) {
	o.ProjectFlags(f)
	o.GitFlags(f)
	o.WithFlags(f, "")
	o.ChooseFlags(f)
	o.PaceFlags(f, "calls")
	o.StartFlags(f)
	o.DetachFlag(f)
}

// borrowFlags adds to f the flags from defineSharedFlags that calls supports, skipping any that f
// already defines.
func (o *options) borrowFlags(f *cmdflag.Set) {
	for _, group := range cmdflag.New(defineSharedFlags, o).Groups {
		for _, flag := range group.Flags {
			if isFlagOfCalls(flag.Name) && f.Std.Lookup(flag.Name) == nil {
				f.Add(flag.Value, flag.Name, flag.Usage)
			}
		}
	}
}

// check rejects invalid combinations of flags, and sets the options that are derived from them.
func (o *options) check(operands []string) error {
	if o.job != "" {
		return jobcmd.CheckIDs([]string{o.job})
	}

	if !o.HasCallee() || len(o.Flags.Given("py", "node")) > 1 {
		return errors.New("expected either -py or -node")
	}
	if o.Flags.IsSet("j") && o.AtOnce < 1 {
		return fmt.Errorf("invalid -j %d: expected at least 1", o.AtOnce)
	}

	if o.Flags.IsSet("limit") {
		return errors.New("-limit can't be used with calls; hint: limit them with -j or max_workers, or use scagent map -limit")
	}

	o.IsList = true
	o.Local.PrivateSlots = o.AtOnce
	return cmp.Or(cmdflag.NoOperands(operands), o.CheckGit(), o.CheckCallee(), o.CheckRest())
}

// givesUpAfter reports whether queued calls should fail once no worker has matched for the given
// time. Without -give-up they wait forever, like the tasks of a foreground "scagent map".
func (o *options) givesUpAfter(absence time.Duration) bool {
	return o.Flags.IsSet("give-up") && absence >= o.RunOptions.GiveUp
}

// readShared returns a task builder for what all calls have in common, as given by the flags.
func (o *options) readShared(e *cmdutil.Env, note func(string)) (*taskbuild.Builder, error) {
	if o.job != "" {
		return taskbuild.New(o.PackingRules(note)), nil
	}

	if err := o.LocateProject(e, ""); err != nil {
		return nil, err
	}
	shared, err := o.SharedPart(note)
	if err != nil {
		return nil, err
	}
	shared.Task.Callee.Version = o.version
	shared.ItemsHaveFiles = true // the setup must see neither the files of a call nor later inputs
	shared.ByHash = true
	shared.OutDir = "" // whoever fetches a detached job's results passes -out-dir again
	if shared.Project != nil {
		shared.Project.Outputs = append(shared.Project.Outputs, outputOfCaller()...)
	}

	b, err := o.Read(shared)
	if err != nil {
		return nil, explainSize(err)
	}
	return b, o.PinCommit(&b.Task, note)
}

// batchRequest returns the request that opens the batch. It leaves -j to the agent, which can start
// the next call as soon as one ends.
func (o *options) batchRequest(common *tasks.Task) api.BatchRequest {
	r := api.BatchRequest{Target: o.Target, Limit: master.MaxBatchLimit, Kept: !o.streams, Command: common.TypedLine()}
	r.Options = o.followedOptions()
	return r
}

// followedOptions returns the job options for ordinary calls. It omits -at, -key and -keep, which
// apply only to detached jobs.
func (o *options) followedOptions() (s api.OptionsSpec) {
	o.SetOptions(&s)
	s.At = ""
	s.Key = ""
	s.Keep = ""
	return s
}
