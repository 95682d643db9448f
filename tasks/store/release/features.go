package release

import (
	"cmp"
	"strings"

	"github.com/scagent/scagent/tasks"
)

// This is the table of features. A feature needs a named variable only if other code refers to it.

// Release 3.
var (
	Keepers      = add(&Feature{Since: Three, Name: "-keep", Request: []string{"keep"}})
	Origins      = add(&Feature{Since: Three, Name: "-on with a replacement string", Request: []string{"origin"}})
	NamePatterns = add(&Feature{Since: Three, Name: "a pattern in -on or -except"})

	_ = add(&Feature{Since: Three, Name: "-after", Request: []string{"after"}})
	_ = add(&Feature{Since: Three, Name: "-after-any", Request: []string{"after_any"}})
	_ = add(&Feature{Since: Three, Name: "-at", Request: []string{"at"}})
	_ = add(&Feature{Since: Three, Name: "-every", Request: []string{"every"}})
	_ = add(&Feature{Since: Three, Name: "-j", Request: []string{"at_once"}})
	_ = add(&Feature{Since: Three, Name: "-halt", Request: []string{"halt"}})
	_ = add(&Feature{Since: Three, Name: "-pause", Request: []string{"pause_seconds"}})
	_ = add(&Feature{Since: Three, Name: "-grace", Request: []string{"grace_seconds"}})
	_ = add(&Feature{Since: Three, Name: "-key", Request: []string{"key"}})
	_ = add(&Feature{Since: Three, Name: "-n with a percentage", Request: []string{"percent"}})
	_ = add(&Feature{Since: Three, Name: "-detach of map", Request: []string{"detached"}})
	_ = add(&Feature{Since: Three, Name: "joining by an invitation", Request: []string{"code"}})

	_ = add(&Feature{
		Since:  Three,
		Name:   "a later start",
		UsedBy: func(j Job) bool { return j.Options.Start != nil },
	})
	_ = add(&Feature{
		Since:  Three,
		Name:   "a limit of tasks",
		UsedBy: func(j Job) bool { return j.Options.Pace != nil },
	})
	_ = add(&Feature{
		Since:     Three,
		Name:      "-need",
		Request:   []string{"need"},
		UsedBy:    func(j Job) bool { return j.Options.Need != "" || j.Task.Need != "" },
		SpecField: 22,
	})
	_ = add(&Feature{
		Since:   Three,
		Name:    "-slots all or 0",
		Request: []string{"all_slots"},
		UsedBy:  func(j Job) bool { return j.Options.Slots < 0 },
	})
	_ = add(&Feature{
		Since:     Three,
		Name:      "{%}",
		Request:   []string{"uses_slot"},
		UsedBy:    func(j Job) bool { return j.Task.UsesSlot },
		SpecField: 23,
	})
	_ = add(&Feature{
		Since:     Three,
		Name:      "a shipped program",
		UsedBy:    func(j Job) bool { return j.Task.Ship != "" },
		SpecField: 24,
	})
	_ = add(&Feature{
		Since:     Three,
		Name:      "-in ID:GLOB",
		Request:   []string{"files_of", "job_inputs"},
		UsedBy:    func(j Job) bool { return len(j.Task.JobInputs) > 0 },
		SpecField: 74,
	})
)

// Release 4.
var (
	Changes      = add(&Feature{Since: Four, Name: "a change"})
	CronDays     = add(&Feature{Since: Four, Name: "-every with these day fields"})
	Owners       = add(&Feature{Since: Four, Name: "-mine", Request: []string{"owner"}, Local: true})
	ScheduleRuns = add(&Feature{Since: Four, Name: "the last run of a schedule"})

	_ = add(&Feature{Since: Four, Name: "-for", Request: []string{"for_seconds"}, Local: true})
	_ = add(&Feature{Since: Four, Name: "-now", Request: []string{"now"}, Local: true})
	_ = add(&Feature{Since: Four, Name: "a job with retries", Request: []string{"job"}, Local: true})
	_ = add(&Feature{Since: Four, Name: "-out-always", Request: []string{"outputs_always"}})
	_ = add(&Feature{Since: Four, Name: "-setup-in", Request: []string{"setup_files"}})
	_ = add(&Feature{Since: Four, Name: "-in of retry", Request: []string{"files", "task_files"}})
	_ = add(&Feature{Since: Four, Name: "-on of retry", Request: []string{"on"}})
	_ = add(&Feature{Since: Four, Name: "-where of retry", Request: []string{"where"}})
	_ = add(&Feature{Since: Four, Name: "-except of retry", Request: []string{"except"}})

	_ = add(&Feature{
		Since:     Four,
		Name:      "-image",
		Request:   []string{"image"},
		UsedBy:    func(j Job) bool { return j.Task.Image != nil },
		SpecField: 26,
		OnWorker:  true,
	})
	_ = add(&Feature{
		Since:     Four,
		Name:      "-setup",
		Request:   []string{"setup", "for_setup"},
		UsedBy:    func(j Job) bool { return j.Task.Setup != nil },
		SpecField: 25,
		OnWorker:  true,
	})
	_ = add(&Feature{
		Since:  Four,
		Name:   "a time zone that a rule describes",
		UsedBy: func(j Job) bool { return hasZoneRule(j.Options.Start) },
	})
)

// Release 5.
var (
	DetachedAttempts = add(&Feature{Since: Five, Name: "tasks that outlast their master"})

	_ = add(&Feature{Since: Five, Name: "-attempt", Request: []string{"attempt"}})
	_ = add(&Feature{Since: Five, Name: "-env of retry", Request: []string{"env"}})
	_ = add(&Feature{Since: Five, Name: "-hedge", Request: []string{"hedge"}})
	_ = add(&Feature{Since: Five, Name: "-pipe", Request: []string{"in_memory"}, Local: true})
	_ = add(&Feature{Since: Five, Name: "-halt with an input that cannot be sent", Request: []string{"unsent"}, Local: true})

	_ = add(&Feature{
		Since:   Five,
		Name:    "-image with -entrypoint, with -own-home or without a command",
		Request: []string{"cmd", "entrypoint", "user", "work_dir"},
	})
	_ = add(&Feature{
		Since:     Five,
		Name:      "-checkpoint",
		Request:   []string{"checkpoint"},
		UsedBy:    func(j Job) bool { return j.Task.Checkpoint != nil },
		SpecField: 27,
		OnWorker:  true,
	})
	TempFiles = add(&Feature{
		Since:     Five,
		Name:      "-out-temp",
		Request:   []string{"outputs_temp"},
		UsedBy:    func(j Job) bool { return len(j.Task.OutputsTemp) > 0 },
		SpecField: 29,
		OnWorker:  true,
	})
	_ = add(&Feature{
		Since:     Five,
		Name:      "-keep-failed",
		Request:   []string{"keep_failed"},
		UsedBy:    func(j Job) bool { return j.Options.KeepFailed > 0 || j.Task.KeepFailed > 0 },
		SpecField: 36,
		OnWorker:  true,
	})
	_ = add(&Feature{
		Since:     Five,
		Name:      "-entrypoint",
		UsedBy:    func(j Job) bool { return j.Task.Entrypoint },
		SpecField: 33,
		OnWorker:  true,
	})
	_ = add(&Feature{
		Since:     Five,
		Name:      "-own-home",
		Request:   []string{"own_home"},
		UsedBy:    func(j Job) bool { return j.Task.OwnHome },
		SpecField: 32,
		OnWorker:  true,
	})
	_ = add(&Feature{
		Since:     Five,
		Name:      "-mount",
		Request:   []string{"mounts"},
		UsedBy:    func(j Job) bool { return len(j.Task.Mounts) > 0 },
		SpecField: 34,
		OnWorker:  true,
	})
	_ = add(&Feature{
		Since:     Five,
		Name:      "-secret-env",
		Request:   []string{"secret_env"},
		UsedBy:    func(j Job) bool { return len(j.Task.SecretEnv) > 0 },
		SpecField: 35,
		OnWorker:  true,
	})
	_ = add(&Feature{
		Since:     Five,
		Name:      "-tty",
		Request:   []string{"terminal"},
		Local:     true,
		UsedBy:    func(j Job) bool { return j.Task.Terminal != nil },
		SpecField: 37,
		OnWorker:  true,
	})
	_ = add(&Feature{
		Since:     Five,
		Name:      "-setup-timeout",
		Request:   []string{"setup_timeout"},
		UsedBy:    func(j Job) bool { return j.Task.Setup != nil && j.Task.Setup.Timeout > 0 },
		SpecField: 30,
		OnWorker:  true,
	})
	_ = add(&Feature{
		Since:     Five,
		Name:      "-setup-copy",
		Request:   []string{"setup_copy"},
		UsedBy:    func(j Job) bool { return j.Task.Setup != nil && j.Task.Setup.Copy },
		SpecField: 31,
		OnWorker:  true,
	})
	_ = add(&Feature{
		Since:     Five,
		Name:      "a function in Python or Node.js",
		Request:   []string{"callee"},
		UsedBy:    func(j Job) bool { return j.Task.Callee != nil },
		SpecField: 28,
	})
	_ = add(&Feature{
		Since:   Five,
		Name:    "-trusted",
		Request: []string{"trusted"},
		UsedBy:  func(j Job) bool { return j.Target.Trusted },
	})
)

// Release 6.
var (
	StoredOrder = add(&Feature{Since: Six, Name: "-k with -detach or -key", Request: []string{"ordered"}})
	Rejoining   = add(&Feature{Since: Six, Name: "a batch that outlasts a restart", Request: []string{"rejoinable", "detachable", "rejoin"}, Local: true})
	Detaching   = add(&Feature{Since: Six, Name: "change -detach", Request: []string{"detach", "unless_detached"}})
	LongLeases  = add(&Feature{Since: Six, Name: "sessions and single attempts that outlast an outage"})
	Resuming    = add(&Feature{Since: Six, Name: "-resume with -checkpoint", Request: []string{"joblog", "resumes"}, Local: true})

	CarriedResults = add(&Feature{Since: Six, Name: "earlier results in a checkpoint"})

	Reuse = add(&Feature{
		Since:   Six,
		Name:    "-reuse",
		Request: []string{"reuse"},
		UsedBy:  func(j Job) bool { return j.Options.Reuse },
	})
	Drafts = add(&Feature{
		Since:     Six,
		Name:      "an input whose files were not sent",
		Request:   []string{"draft", "drafts"},
		Local:     true,
		UsedBy:    func(j Job) bool { return j.Task.Draft != nil },
		SpecField: 38,
	})
)

// Release 7.
var (
	BatchStarts      = add(&Feature{Since: Seven, Name: "the starts among the events of a batch", Request: []string{"starts"}, Local: true})
	StoredSummaries  = add(&Feature{Since: Seven, Name: "the summary of a -pipe"})
	Reservations     = add(&Feature{Since: Seven, Name: "attempts that are recorded ahead"})
	RepeatedRequests = add(&Feature{Since: Seven, Name: "a submission that outlasts a change of the leader"})
	StoredSyntax     = add(&Feature{Since: Seven, Name: "-I and -N in a retry"})
	NamedResults     = add(&Feature{Since: Seven, Name: "the names of the earlier results in a checkpoint"})

	Projects = add(&Feature{
		Since:     Seven,
		Name:      "-project",
		Request:   []string{"project"},
		UsedBy:    func(j Job) bool { return j.Task.Project != nil },
		SpecField: 39,
		OnWorker:  true,
	})

	Blocks = add(&Feature{Since: Seven, Name: "blocks of -pipe without hashes"})

	LargeJobArguments = add(&Feature{
		Since:     Seven,
		Name:      "an argument above 512 KiB",
		Request:   []string{"arg_in_blob"},
		UsedBy:    func(j Job) bool { return j.Task.ArgInBlob },
		SpecField: 41,
		OnWorker:  true,
	})
	Renewal = add(&Feature{
		Since:   Seven,
		Name:    "-renew",
		Request: []string{"renew"},
		UsedBy:  func(j Job) bool { return j.Options.Renew },
	})

	_ = add(&Feature{Since: Seven, Name: "-mine under another host name", Request: []string{"owner_hosts", "owner_node"}, Local: true})
)

// Release 8.
var (
	ProgramHints   = add(&Feature{Since: Eight, Name: "hints about the programs of a task"})
	UnhashedValues = add(&Feature{Since: Eight, Name: "values of calls without hashes"})

	_ = add(&Feature{
		Since:     Eight,
		Name:      "-always",
		Request:   []string{"always"},
		UsedBy:    func(j Job) bool { return j.Task.Always },
		SpecField: 42,
		OnWorker:  true,
	})
	_ = add(&Feature{
		Since:     Eight,
		Name:      "-image mine",
		Request:   []string{"snapshot"},
		UsedBy:    func(j Job) bool { return j.Task.Image.IsSnapshot() },
		SpecField: 43,
		OnWorker:  true,
	})
)

// Release 9.
var (
	SchedulePrograms = add(&Feature{Since: Nine, Name: "the program of a schedule", Request: []string{"program"}})
	ShellChoice      = add(&Feature{Since: Nine, Name: "the choice of a shell by the syntax of a line"})
)

// Release 10.
var (
	ExpectWithNames = add(&Feature{Since: Ten, Name: "-expect with -on"})

	_ = add(&Feature{
		Since:     Ten,
		Name:      "-discard",
		Request:   []string{"discard"},
		UsedBy:    func(j Job) bool { return len(j.Task.Discard) > 0 },
		SpecField: 45,
		OnWorker:  true,
	})
	OwnShell = add(&Feature{
		Since: Ten,
		Name:  "-interpreter with -shell",
		UsedBy: func(j Job) bool {
			return cmp.Or(j.Task.Kind, tasks.Command) == tasks.Command && j.Task.Interpreter != ""
		},
		SpecField: 46,
		OnWorker:  true,
	})
	Limits = add(&Feature{
		Since:   Ten,
		Name:    "-limit",
		Request: []string{"limits"},
		UsedBy:  func(j Job) bool { return j.Options.Limits != "" },
	})
	_ = add(&Feature{
		Since:     Ten,
		Name:      "-host-home",
		Request:   []string{"host_home"},
		UsedBy:    func(j Job) bool { return j.Task.HostHome },
		SpecField: 44,
		OnWorker:  true,
	})
)

// Release 11.
var (
	LimitChanges = add(&Feature{Since: Eleven, Name: "change -limit", Request: []string{"limit"}})
	GPUDetails   = add(&Feature{Since: Eleven, Name: "the model, memory and use of GPUs"})
)

func hasZoneRule(when *tasks.Start) bool {
	return when != nil && when.Every != "" && strings.Contains(when.Zone, ",")
}
