package tasks

// CauseCode gives a more specific reason for how an attempt ended than Outcome.Code does. Existing
// values never change, but later versions may add more.
type CauseCode string

// The values of Cause.Code.
const (
	CauseOutOfMemory   CauseCode = "out_of_memory"  // the kernel killed the program for lack of memory
	CauseNoProgram     CauseCode = "no_program"     // the worker or the image lacks Cause.Program
	CauseNoInterpreter CauseCode = "no_interpreter" // the worker lacks Cause.Program, the script's interpreter
	CauseNoMount       CauseCode = "no_mount"       // the worker lacks or forbids a Mount's directory or a Project's path
	CauseNoWorkerLeft  CauseCode = "no_worker_left" // every matching worker failed to prepare the task
	CauseVacated       CauseCode = "vacated"        // the worker was made unavailable, and stopped its tasks
	CauseMoved         CauseCode = "moved"          // the task hadn't started, and another worker could start it sooner
	CauseHalted        CauseCode = "halted"         // cancelled because the job's Halt condition was met
	CauseNotStarted    CauseCode = "not_started"    // cancelled because the job's Start condition can't be met
	CauseLeftProcesses CauseCode = "left_processes" // the program succeeded, but left processes behind, which were killed
	CauseDiskFull      CauseCode = "disk_full"      // the worker's disk was full
	CauseNoSpace       CauseCode = "no_space"       // the worker has handed the task back, because its files don't fit while other tasks run
	CauseOvertaken     CauseCode = "overtaken"      // like CauseNoSpace; only workers of release 12 send it
	CauseRoomMade      CauseCode = "room_made"      // the worker's disk was full, but it has since emptied its caches
	CauseOverlay       CauseCode = "overlay"        // the failure seems to be due to the overlay file system; see Setup.Copy
	CauseResultsLost   CauseCode = "results_lost"   // the program succeeded, but its checkpoint lost files of earlier attempts
	CauseUnreadFile    CauseCode = "unread_file"    // the attempt was lost because a file of an -image mine snapshot didn't arrive

	CauseUnsuited      CauseCode = "unsuited"       // on this worker, the task wouldn't see a file outside its Project, or could change the real directory
	CauseNoEnvironment CauseCode = "no_environment" // the worker lacks the submitter's activated virtualenv or conda environment

	CauseTempLost        CauseCode = "temp_lost"        // the worker that kept a temporary input file no longer has it
	CauseTempUnreachable CauseCode = "temp_unreachable" // the worker that keeps a temporary input file doesn't answer
)

// Cause gives the details of how an attempt ended as fields, for programs that shouldn't parse
// Outcome.Text. It can also hold warnings about a task that succeeded. Several outcomes may share
// one Cause, so callers must not modify it.
type Cause struct {
	Code CauseCode `json:"code,omitempty"` // empty if there is nothing to add to Outcome.Code
	// Program is the missing program, for CauseNoProgram and CauseNoInterpreter.
	Program string `json:"program,omitempty"`
	Image   string `json:"image,omitempty"` // the image's name, as the submitter gave it

	// WithoutEntrypoint says that a program was not found in an image, and that Task.Entrypoint may help.
	WithoutEntrypoint bool `json:"without_entrypoint,omitempty"`

	// KeptSeconds is the longest time that the worker keeps the failed task's directory (see
	// Options.KeepFailed).
	KeptSeconds int64 `json:"kept_seconds,omitempty"`
	// NotKept says why the worker removed the task's directory despite Options.KeepFailed.
	NotKept NotKept `json:"not_kept,omitempty"`

	// FilesDroppedOn is the name of the agent that discarded a cancelled task's files for lack of
	// disk space.
	FilesDroppedOn string `json:"files_dropped_on,omitempty"`
	// SetupWarning warns that the setup or the work directory may not give the task the intended
	// files. Outcome.Text ends with it.
	SetupWarning string `json:"setup_warning,omitempty"`

	// Omission warns that a successful task's results may differ from those of an uninterrupted
	// run, because of earlier attempts. Outcome.Text begins with it.
	Omission string `json:"omission,omitempty"`

	// JoinedOutput says that the task's output begins with the output of earlier attempts, so lines
	// that it printed again after resuming appear twice. Omission mentions it too.
	JoinedOutput bool `json:"joined_output,omitempty"`

	// FailedOn lists the workers that failed to prepare the task with PrepareError, as in "n1, n2
	// and 3 more". It is set if no other worker is left. FailedOtherwiseOn lists the workers that
	// had another error. Outcome.Text consists of these three.
	FailedOn          string `json:"failed_on,omitempty"`
	FailedOtherwiseOn string `json:"failed_otherwise_on,omitempty"`
	PrepareError      string `json:"prepare_error,omitempty"`

	// DiscardedFile is the first file that a successful task created or changed, although it had no
	// output patterns to return it. Outcome.Text doesn't mention it.
	DiscardedFile string `json:"discarded_file,omitempty"`
	// MissingOutputDir is a missing directory in which an output file was to be created. It is set
	// if the failed program named that directory. Outcome.Text doesn't include it.
	MissingOutputDir string `json:"missing_output_dir,omitempty"`

	// NotReusable says why this successful result isn't kept for Options.Reuse. Outcome.Text
	// doesn't mention it.
	NotReusable string `json:"not_reusable,omitempty"`

	// NotReused says why a task with Options.Reuse ran instead of getting an earlier result, as a
	// word such as "input" or "new". It is empty if the reason is unknown.
	NotReused string `json:"not_reused,omitempty"`
	// FilesAtSubmitter says that the agent doesn't have the files of this reused result, because
	// the submitter already had them.
	FilesAtSubmitter bool `json:"files_at_submitter,omitempty"`

	// NoProjectPath says why the task's Project wasn't mounted at the same path as on the
	// submitter's host. Outcome.Text doesn't mention it.
	NoProjectPath string `json:"no_project_path,omitempty"`
	// ProjectPathReason is NoProjectPath without the remark about ProjectPathFile.
	ProjectPathReason string `json:"project_path_reason,omitempty"`
	// ProjectPathFile is a file of the project that contains the path at which it wasn't mounted.
	ProjectPathFile string `json:"project_path_file,omitempty"`
	// ProjectPathExposed says that a task that follows the path in ProjectPathFile could change
	// the user's real files. Workers now refuse such a task, so only stored results have this field.
	ProjectPathExposed bool `json:"project_path_exposed,omitempty"`

	// NoMemoryLimit says why the memory in Options.Need was only reserved, and not enforced as a
	// limit. Outcome.Text doesn't mention it.
	NoMemoryLimit string `json:"no_memory_limit,omitempty"`

	// StrayFile is the first file that a successful task wrote outside its Project. It is the path
	// as the task saw it, with ~ for HOME. Outcome.Text doesn't mention it.
	StrayFile string `json:"stray_file,omitempty"`

	// MissingProgram is a program in the shell command that the submitter has but the worker lacks.
	// The command ran anyway, unless the worker declined the attempt.
	MissingProgram string `json:"missing_program,omitempty"`
	// Builds identifies the worker's builds of the programs that the task uses, as in "jq=HASH
	// sort=HASH". Outcome.Text doesn't mention it.
	Builds string `json:"builds,omitempty"`

	// BashSyntax is the first construct in the shell command that needs bash, such as "&>". It is
	// set if the worker or the image lacks bash, so that the command ran in a shell that reads it
	// differently. On a Mac with only the old system bash, " (needs a newer bash)" is appended.
	// Outcome.Text doesn't mention it.
	BashSyntax string `json:"bash_syntax,omitempty"`
	// NotFound lists the programs that a successful task's standard error reports as not found,
	// separated by spaces. Outcome.Text doesn't mention them.
	NotFound string `json:"not_found,omitempty"`
	// UnfinishedFile is the first output file that a leftover process still had open for writing
	// when it was killed. Outcome.Text doesn't mention it.
	UnfinishedFile string `json:"unfinished_file,omitempty"`

	// MissedPaths lists the paths that the job's tasks looked for but didn't find in an -image mine
	// snapshot, in the format of catalog.EncodeMisses. Outcome.Text doesn't mention them.
	MissedPaths string `json:"missed_paths,omitempty"`

	// ProgramInHome is a program of a failed task that is installed in the real home directory of
	// the task's user, which suggests setting Task.HostHome. Outcome.Text doesn't mention it.
	ProgramInHome string `json:"program_in_home,omitempty"`

	// DoubtfulInput is the ID of an earlier task that may not have done all its work, and whose
	// files this successful task used, directly or through other jobs. Outcome.Text doesn't mention
	// it.
	DoubtfulInput string `json:"doubtful_input,omitempty"`

	// MissingVariables lists the submitter's environment variables that a task with a Project didn't
	// inherit, such as credentials, separated by spaces. Outcome.Text doesn't mention them.
	MissingVariables string `json:"missing_variables,omitempty"`

	// ReadOfferedInput says that the task has read standard input that its submitter had only offered.
	// That input isn't stored, so the job can't be retried.
	ReadOfferedInput bool `json:"read_offered_input,omitempty"`

	// Blob is used only by the master. It is the hash of the missing input for CauseTempLost and
	// CauseTempUnreachable. Clients don't get it, because a hash gives access to the content.
	Blob string `json:"-"`
	// Behind is used only by the master. For CauseNoSpace, it is the ID of the run that is most in
	// the task's way.
	Behind string `json:"-"`
}

// Is reports whether c.Code equals code. It returns false if c is nil.
func (c *Cause) Is(code CauseCode) bool { return c != nil && c.Code == code }

// OrZero returns a copy of c, or the zero value if c is nil.
func (c *Cause) OrZero() Cause {
	if c == nil {
		return Cause{}
	}
	return *c
}
