package wire

import (
	"errors"
)

// ErrBadSpec is returned for bytes that are not a spec that this program can read.
var ErrBadSpec = errors.New("not a task")

// specVersion is the first byte of a spec, which is the encoded form of a task. The task's
// non-empty fields follow in ascending order. Each consists of its number (u8), its length
// (uvarint) and its value.
//
// A worker can't run a task that has an unknown field below 64. Fields from 64 on are optional, and
// a worker ignores those that it doesn't know.
//
//	number  field
//	1       kind
//	2       name
//	3       packed
//	4       argv
//	5       shell
//	6       args
//	7       content
//	8       interpreter
//	9       url
//	10      ref
//	11      pre
//	12      post
//	13      source
//	14      env
//	15      dir
//	16      stdin
//	17      inputs
//	18      outputs
//	19      tree
//	20      stream of standard input
//	21      packed, as a content, where it takes more than 512 KiB
//	22      need: resources as text, such as gpu=1,memory=8000000000
//	23      uses slot: the worker replaces {%}
//	24      ship: system and processor of the program that has the function, such as linux/amd64
//	25      setup
//	26      image
//	27      checkpoint
//	28      function in Python or Node.js
//	29      patterns of -out-temp
//	30      timeout of the setup, in nanoseconds
//	31      each task gets a plain copy of the setup
//	32      own home
//	33      entrypoint
//	34      mounts: pairs of the directory on the worker and the path in the image
//	35      secret variables, as in env; an announcement does not have them
//	36      how long the directory stays after a failure, in nanoseconds
//	37      terminal: rows and columns (2 bytes each), the value of TERM
//	38      draft, only in journals: reason, standard input, place, user, and a list of path, name and pattern
//	39      project: path, alias, start, job log, umask, a list of program directories, a list of logs, time
//	40      only in an offer or an announcement that would be too long: the lists of the inputs of the task and of its
//	        setup, by DEFLATE; each input has its time and its holder
//	41      field 21 is the only argument, in JSON
//	42      the changes of the project apply whatever the exit status
//	43      the image is a snapshot
//	44      HOME is the real home of the user who runs the task
//	45      patterns for the paths of the project whose changes are not returned
//	46      the interpreter is the shell of the line
//	64      modification times of the inputs
//	65      pack outputs
//	66      no submodules
//	67      text of the input, for people
//	68      user who submitted the task, for the worker's log
//	69      the value of a function may come as a file named "value" if it takes more than 512 KiB
//	70      the caller waits: the task ends when the caller is gone for longer than the lease
//	71      only this worker may run the task
//	72      what the submitter needs to know when it fetches results or runs the task again, in JSON
//	73      time between SIGTERM and SIGKILL, in nanoseconds
//	74      files of earlier jobs, each an id and a pattern; the master replaces them by inputs before it sends the task
//	75      metadata: pairs of name and value, as in env; scagent-sent has the time and the paths of the inputs, in JSON;
//	        scagent-shell-values has the byte ranges of the quoted values in the shell line, such as "5-10 14-20"
//	76      how many patterns at the end of field 18 are those of -out-always
//	77      a byte for each element of field 74: 1 if its files are for the setup
//	78      the owner of the job, USER@HOST
//	79      the name of the job
//	80      a text for each input, then for each of the setup: the id of its holder, or empty
//	81      for each variant of the image: ENTRYPOINT and CMD (lists of texts), WORKDIR and USER (texts)
//	82      work text, and the saved results of each copy of field 27
//	83      the saved names of each copy that has results in field 82
//	84      how many functions wait for the task
//	85      two lists of texts: the own and the rebuilt repositories of field 39
//
// Some fields may be sent only to a worker that advertises support for them in its document, the
// description that each node publishes.
//
// An offer's slots, read as an i32, are -1 for no slot and -2 for all slots. A master sends these
// values, and fields 22 and 23, only to a worker whose document has "resources", an object that
// maps names to amounts. That object always has the entry "-slots 0", which says how many tasks
// without a slot the worker runs at once.
//
// In fields 25 to 28, a list is a count (uvarint) followed by its elements:
//   - 25: flags u8 (1: apart, 2: a tree follows, 4: without the commit), line text, list of the
//     names of the variables that differ between tasks, list of inputs (a file and its time, i64
//     Unix ns), tree content. Sent only to a worker whose document has "setups".
//   - 26: name and digest text, list of variants: platform text, list of NAME=value texts, list of
//     layers (contents, the lowest first). Sent only to a worker whose document has one of the
//     platforms in "images".
//   - 27: list of path texts, interval uvarint (ns; 0: 5 minutes), list of the copies to continue
//     from, the best first: hash text, size and running time uvarint.
//   - 28: file and version text, list of the call's own inputs (texts), list of its own variables
//     (texts). Sent only to a worker whose document has "python" or "node" in "kinds".
//
// # Shipped programs
//
// A task with field 24 has one input, which is the program. A master sends it only to a worker
// whose document has the same text in "ships". The worker starts the program with the argument
// "__scagent_shipped", and with pipes as its standard input and output. The process prints the line
// "scagent: this process serves calls". After that, both pipes carry frames, which consist of a
// kind (u8), a length (u32) and that many bytes. The kinds are:
//   - 1, from the worker: a call, as a msgpack list with the fields of request in
//     tasks/runner/shipped/serve.go; extra elements are ignored
//   - 2, from the worker: the reason to stop the last call (u8)
//   - 3, from the process: a record of the function's log, in JSON
//   - 4, from the process: the attempt's standard error, such as the stack of a panic
//   - 5, from the process: the result: code (u8), encoding (u8), 1 if it must not be retried (u8),
//     1 if the process must not be called again (u8), the text after its length (uvarint), and the
//     value
const specVersion = 1

// These are the field numbers of a spec. New fields get new numbers. A worker rejects a task with
// an unknown field below fieldOptional, because ignoring that field would change what the task
// does.
const (
	fieldKind        = 1
	fieldName        = 2
	fieldPacked      = 3
	fieldArgv        = 4
	fieldShell       = 5
	fieldArgs        = 6
	fieldContent     = 7
	fieldInterpreter = 8
	fieldURL         = 9
	fieldRef         = 10
	fieldPre         = 11
	fieldPost        = 12
	fieldSource      = 13
	fieldEnv         = 14
	fieldDir         = 15
	fieldStdin       = 16
	fieldInputs      = 17
	fieldOutputs     = 18
	fieldTree        = 19
	fieldStdinStream = 20
	fieldArguments   = 21 // the value of fieldPacked as a content, if it is large
	fieldNeed        = 22
	fieldUsesSlot    = 23
	fieldShip        = 24
	fieldSetup       = 25
	fieldImage       = 26
	fieldCheckpoint  = 27
	fieldCallee      = 28
	fieldOutputsTemp = 29

	fieldSetupTimeout = 30 // nanoseconds
	fieldSetupCopy    = 31
	fieldOwnHome      = 32
	fieldEntrypoint   = 33
	fieldMounts       = 34
	fieldSecretEnv    = 35
	fieldKeepFailed   = 36 // nanoseconds
	fieldTerminal     = 37
	fieldDraft        = 38 // only in journals
	fieldProject      = 39

	fieldCompressedInputs = 40 // only in offers and announcements, see AppendOffered
	fieldArgInBlob        = 41
	fieldAppliesAlways    = 42
	fieldSnapshot         = 43 // fieldImage is a snapshot
	fieldHostHome         = 44
	fieldDiscard          = 45
	fieldOwnShell         = 46

	lastRequiredField = fieldOwnShell

	// Optional fields: a worker ignores those that it does not know.
	fieldOptional     = 64
	fieldInputTimes   = 64 // one for each input: Unix nanoseconds, 0 for none
	fieldPackOutputs  = 65
	fieldNoSubmodules = 66
	fieldInputText    = 67
	fieldBy           = 68
	fieldFileValue    = 69
	fieldAwaited      = 70
	fieldBound        = 71
	fieldOrigin       = 72 // in JSON
	fieldGrace        = 73 // nanoseconds
	fieldJobInputs    = 74 // only in journals: the master replaces it by inputs
	fieldMetadata     = 75
	// fieldAlways is the number of patterns at the end of fieldOutputs that belong to
	// Task.OutputsAlways. They are stored there so that workers that don't know this field still
	// return those files.
	fieldAlways = 76
	// fieldJobInputsForSetup has a byte for each element of fieldJobInputs: 1 if it is for the setup.
	fieldJobInputsForSetup = 77
	fieldOwner             = 78
	fieldRunName           = 79
	// fieldHolders contains the Content.Holder of each input. A worker that doesn't know this field
	// asks the master, which relays the blobs.
	fieldHolders = 80
	// fieldImageConfig contains the ENTRYPOINT, CMD, WORKDIR and USER of each variant of
	// fieldImage.
	fieldImageConfig  = 81
	fieldSavedResults = 82
	fieldSavedNames   = 83
	fieldDepth        = 84
	fieldRepositories = 85
	fieldCacheDirs    = 86
)

// The shortest encodings of a content, a file and a step: all texts are empty, all numbers zero.
const (
	minContentBytes = 3
	minFileBytes    = 2 + minContentBytes
	minStepBytes    = 4
)
