// Package wire carries tasks, their output and their results between nodes. It is no part of the stable API, except
// for the types that this exposes.
//
// Two nodes share one connection, the Link. Either node may open it. Both send offers and results
// over it, because each can be a master of the other. The Hub holds all links of a node. It passes
// frames from masters to Config.Worker, frames from workers to Config.Master, and the start and end
// of links to Config.Events. The package does not schedule tasks. It knows other nodes by their ids,
// and opens connections to them with Config.Dial.
//
// # Goroutines
//
// Each link has a reader and a writer. The reader calls Events.Up, then the handlers of the
// frames in order, then Events.Down and FromMaster.LinkDown. A handler must not block, and may send.
// Offers or results that arrive together reach their handler as a Burst.
// The writer writes all pending frames in one system call, so a busy link needs fewer calls for each
// frame. In steady state neither allocates memory for a frame. A hub has one goroutine that
// accepts connections, and one for each dial and each handshake.
//
// # Order and limits
//
// A frame is either output or control. Control frames are queued without waiting and arrive in the
// order in which they were sent. Only output that is already on its way delays them: at most one
// batch of 64 KiB, and what the kernel has accepted. On Linux, the kernel accepts at most 128 KiB
// more than the network's window.
//
// Output also arrives in order, and after control frames that were sent before it. Later control
// frames may overtake it, with one exception: the result of an attempt arrives after all output of
// this attempt.
//
// SendOutput blocks while 256 KiB of output are pending. Control frames have no such limit;
// masters and workers limit how many attempts they exchange. A link closes with ErrSlowPeer
// if 64 MiB are pending or if one write, of at most 64 KiB, takes longer than 10 s. It closes
// with ErrSilent if nothing arrives for Config.Lease. A node has at most Config.MaxLinks links.
// Beyond 16, it closes those that have been unused for two minutes (unused.go).
//
// Sending a control frame never blocks: it appends to a buffer, or writes only what the socket accepts at once.
//
// A successful send only means that the frame is queued. When a link breaks, the sender does not know
// which frames have arrived. It learns that from Reattach and State on the next link.
//
// # Connections
//
// The dialer sends the four bytes "\x5cSCL" and a hello. The acceptor answers with its hello, or with
// a close that gives the reason. Then both send frames. The handshake takes at most 5 s, and its
// frames have bodies of at most 4 KiB.
//
// If two nodes dial each other at once, one of the two connections is rejected. If the node with the
// smaller id has already sent its own hello, it rejects the other's dial with code 2. The rejected
// node then waits for the remaining connection.
//
// If a hello arrives while there is a link between the two nodes, the other side has noticed a break,
// and the new link replaces the old one. There is one exception: the hello may have been sent before
// the existing link was agreed on. The serial numbers of the hellos show this. It is a collision too,
// and the node rejects the new link.
//
// # Frames
//
// Integers are big-endian; uvarint and varint are those of encoding/binary. Bytes and text are a
// uvarint length and the contents. A key is the id of the task (16 bytes) and the number of the
// attempt (u32).
//
//	offset  size  field
//	0       4     n, length of the body in bytes, at most 1 MiB
//	4       1     type
//	5       n     body
//
//	type  name        from    body
//	1     hello       both    min, max u8 (versions; now 2), serial u64, cluster, node, boot,
//	                          name text; what follows is ignored
//	2     close       both    code u8, text (the rest): rejects or ends the link
//	3     ping        both    stamp, echo, hold u64 (ns), slots, busy, queued u32, flags u8
//	                          (1: send a ping at once, 2: draining, 4: set unavailable)
//	4     call        both    token, 16 bytes: open a connection that begins with it
//	16    offer       master  key, run id, index, slots u32, priority i16, flags u8 (1:
//	                          at most once, 2: durable), timeout u64 (ns), spec (the rest)
//	17    grant       master  key
//	18    window      master  key, n u32: n more bytes of output may be sent
//	61    widen       master  key, size u32: the window of the attempt on this link
//	19    ack         master  more u8, keys
//	20    recall      master  more u8, keys
//	21    cancel      master  key, reason u8
//	22    reattach    master  more u8, for each attempt: key, received, taken u64 (bytes of output)
//	26    terms       master  flags u8 (1: forced, 2: detached, 4: batch, 8: lease, 16: may decline),
//	                          give-up u64 (ns; 0: the default), with flag 8: lease u64 (ns);
//	                          what follows is ignored: applies to all later offers on the link
//	28    detach      master  key, lease u64 (ns): the attempt is detached from now on
//	32    accept      worker  key, queued u8
//	33    reject      worker  key, code u8, text (the rest)
//	34    started     worker  key
//	35    output      worker  key, stream u8 (1 stdout, 2 stderr), bytes (the rest)
//	36    result      worker  key, code, encoding u8, started, finished i64 (Unix ns, 0: never),
//	                          exit varint, user, system (ns), max RSS, stdout, stderr (bytes)
//	                          uvarint, signal, text, value, count uvarint, files,
//	                          count uvarint, steps; only if files stay on the worker:
//	                          count uvarint, these files
//	37    given back  worker  more u8, keys
//	38    state       worker  more u8, for each attempt: key, phase u8, offset of output u64
//	40    fault       worker  key, fault u8: what caused the failure in the next result: 1 the
//	                          task, 2 the worker, 3 the worker could not start the task, 4 the
//	                          worker was stopped, 5 the task, which is not to be retried,
//	                          6 no failure: the task stopped its worker's agent, and is
//	                          done when that agent is back
//	50    cause       worker  key, code, program, image, warning text; for temp_lost and
//	                          temp_unreachable a hash text; optionally u8, 1: the program
//	                          ran without its image's ENTRYPOINT; then optionally the seconds
//	                          for which its directory is kept (uvarint), and why it is not
//	                          (text); then optionally an omission, a discarded file, a
//	                          missing directory, and reasons against reuse, the path of a
//	                          project and a limit of memory, a stray file, a missing program
//	                          of a shell line, the builds of programs, a construct of bash,
//	                          programs that were not found, an unfinished file, and missed paths
//	                          (up to 13 texts); what follows is ignored: the facts behind the text of
//	                          the next result
//	55    temp        worker  key, a list with the time of each temporary file of the next result, and
//	                          one of directories: name, mode, time; what follows is ignored
//	41    preparing   worker  key, age u64 (ns), step text (the rest): what the attempt waits for
//	                          before its program starts; empty: the preparation has ended
//	60    cost        worker  key, ns of fetching and of the setup, bytes of memory, u8 (1: the run time
//	                          that follows counts), ns of running: of the next result
//	53    setup log   worker  key, id of the setup u32, state u8 (0 running, 1 done, 2 failed,
//	                          3 stopped), offset u64, at most 64 KiB of output (the rest)
//	56    phase       worker  key, movable u8, arrived and total bytes u64, time left u64 (ns), phase,
//	                          optionally 1 u8: it waits for disk space without its slots
//	                          text; what follows is ignored: the facts behind the next step
//	57    move        master  key: give the attempt up, unless its program has started
//	59    speed       worker  bytes per second u64 of its downloads for this master
//	46    dropped     worker  key, stream u8, total u64: a gap in the output, and the bytes of all
//	                          gaps in this stream so far; they count in no offset
//	48    holders     worker  count (at most 32), then for each an owner text and its slots uvarint
//	42    announce    master  task id, spec (the rest): the task will probably be offered, and the
//	                          worker may fetch its inputs; an empty spec withdraws that
//	51    ask cache   master  most u32: asks for an inventory
//	52    inventory   worker  the first 16 bytes of the hash of each cached content, at most 4096
//	58    hashed      master  name text, hash text: the worker may cache this output file
//	47    checkpoint  worker  key, hash text, size, running time (ns) uvarint: the worker has this
//	                          copy of the attempt's checkpoint
//	54    results     worker  key, saved results, optional saved names: those of the next checkpoint
//	27    saved       master  key, answer u8 (1 kept, 2 unwanted, 3 failed), hash (the rest)
//	49    not saved   worker  key, text (the rest): why the checkpoint was not copied
//
// Details:
//
//   - A file is name text, mode uvarint (as io/fs.FileMode) and a content. A content is inline
//     bytes, blob text and size uvarint.
//   - A step is a command of a git task: stage and command text, exit varint and signal text.
//   - Saved results are flags u8 (1: the rest follows, 2: with output, 4: it has a gap, 8: it may repeat, 16: files are
//     missing), work text, a list of layers, lists of unfinished and of remade names, and the output. A layer or an
//     output is hash text and size uvarint.
//   - Saved names are a list with the file names of each layer, then the lost and the outdated file names. File names
//     are a list of texts, and u8 (1: there are more).
//   - If more is 1, the list continues in the next frame, which has the same type. The handler
//     receives the whole list.
//   - Unknown types are skipped. A body that does not match its type closes the link.
//
// Each side sends a ping every Config.KeepAlive, and one when the link comes up. A ping repeats the
// last stamp of the other side, with the time that it was held. Both sides measure the round trip
// from that.
//
// # When frames are sent
//
//   - A worker sends "holders" to masters whose attempts wait in its queue, when the owners of its running tasks
//     change, at most once a second. The master only shows it to people.
//   - A worker sends "preparing" for a task with a setup or an image, at each step and again on each new link. The age
//     is the time since the preparation began or, with an empty step, since it ended. The timeout of the offer starts
//     at that end. On a new link, any other running attempt reports its age in this frame, with an empty step. A wait
//     for inputs is a step too. It is reported after 250 ms, and then once a second.
//   - A worker sends "setup log" once for all attempts of a run that wait for a setup: at most 8 KiB twice a second,
//     and the rest when an attempt stops waiting. It starts again on each new link. These frames do not count against
//     the window.
//   - A worker answers "move" with a result that has the code busy and the cause "moved", or not at all. It sends
//     "speed" before the result of a task with inputs, if it has downloaded any since the last report.
//   - A worker reports one "checkpoint" of an attempt at a time, and again on each new link. The master fetches the
//     blob, a tree, by the chunks that its earlier copies lack, and answers when its journal has it. The result of the
//     attempt waits for the last answer. An attempt that "reattach" omits is stopped, and still reports its copies. It
//     then ends with the state unknown.
//   - The window of an attempt is 256 KiB on each new link. A master sends "widen" with twice the size when its readers
//     have taken a whole window within two round trips, and repeats the last size after "reattach". A window has at most
//     4 MiB, and all windows of a master or of a worker grow by at most 32 MiB together. A worker may use less than the
//     size, and releases up to 7 skip the frame. So a master sends "window" at the latest when it has taken 192 KiB.
//   - A master sends "terms" before the first offer on a link, and then before each offer whose terms differ. Without
//     them, a worker treats no attempt as detached, and each with field 71 as forced.
//   - With the flag lease, a worker of release 6 keeps an at-most-once attempt for that time without a link. If the
//     attempt is not detached, that applies only while the stream of its keys is open or, without that stream, if the
//     link has ended by silence.
//   - With the flag batch, a worker keeps what the tasks of the run share. That ends with the link, or with an
//     "announce" that has the id of the run and no spec.
//   - A worker that was set unavailable, or pauses as a guest, rejects offers that are not forced with the code for
//     draining, and sets flag 4 of its pings.
//   - A worker keeps all output of a durable attempt without a terminal until the "ack", in a spool. It continues at
//     the offset that "reattach" names, also at 0, within the window. The result follows the last byte, unless "cancel"
//     kills the attempt or calls it superfluous. A detached attempt keeps running meanwhile. An attempt that "reattach"
//     omits sends nothing from its spool.
//   - Once a spool has stopped growing, the worker keeps only output without credit, and "state" may name a later
//     offset. After a time without a link, the output of a detached attempt may then exceed the window, and may have
//     gaps ("dropped").
//   - A worker that cannot read a spool closes the link. Its next "state" names the offset behind the spool.
//
// A node closes an unused link with code 5 (too many links). The next task opens a new link. Links with a node that
// accepts no connections stay.
//
// # Specs
//
// The spec of an offer is a task: a version (u8, now 1), then the fields that are not empty, in
// growing order. Each has its number (u8), its length (uvarint) and its value.
//
// A worker cannot run a task with an unknown field below 64. Fields from 64 on are optional, and a
// worker ignores those that it does not know.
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
//	40      only in an offer that would be too long: the lists of the inputs of the task and of its setup, by DEFLATE;
//	        each input has its time and its holder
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
// The slots of an offer are -1 for no slot and -2 for all, as an i32. A master sends these values and the fields 22 and
// 23 only to a worker whose document has "resources", an object of amounts by name. Its entry "-slots 0" is always there,
// and says how many tasks without a slot the worker runs at once.
//
// In the fields 25 to 28, a list is a count (uvarint) and its elements.
//
//   - 25: flags u8 (1: apart, 2: a tree follows, 4: without the commit), line text, list of the names of the variables
//     that differ between tasks, list of inputs (a file and its time, i64 Unix ns), tree content. Sent only to a worker
//     whose document has "setups".
//   - 26: name and digest text, list of variants: platform text, list of NAME=value texts, list of layers (contents,
//     the lowest first). Sent only to a worker whose document has one of the platforms in "images".
//   - 27: list of path texts, interval uvarint (ns; 0: 5 minutes), list of the copies to continue from, the best first:
//     hash text, size and running time uvarint. Sent only to a worker whose document has "checkpoints".
//   - 28: file and version text, list of the call's own inputs (texts), list of its own variables (texts). Sent only to
//     a worker whose document has "python" or "node" in "kinds".
//
// The fields 29 to 37 are sent only to a worker whose document has "checkpoints". From release 6 on, the document of
// each node has its "release", which decides about later fields.
//
// # Shipped programs
//
// A task with field 24 has one input, the program. A master sends it only to a worker whose document has the same text
// in "ships". The worker starts the program with the argument "__scagent_shipped", and pipes as standard input and
// output. The process prints the line "scagent: this process serves calls". From then on both pipes carry frames: a
// kind (u8), a length (u32) and that many bytes.
//
//   - 1, from the worker: a call: a list in msgpack with the fields of request in tasks/runner/shipped/serve.go;
//     further elements are ignored
//   - 2, from the worker: the reason to stop the last call (u8)
//   - 3, from the process: a record of the function's log, in JSON
//   - 4, from the process: standard error of the attempt, such as the stack of a panic
//   - 5, from the process: the result: code (u8), encoding (u8), 1 if it must not be retried (u8), 1 if the process
//     must not be called again (u8), the text after its length (uvarint), and the value
//
// # Values of functions
//
// The result of a function that failed may have a value in JSON: {"code":"…","details":…,"retry_after_seconds":60}.
// Each field is optional.
//
// Packed arguments and results of functions, and the data of events from Go programs, are msgpack with these
// extensions:
//
//	type  contents
//	-1    a time, as msgpack defines it
//	1     the result of MarshalText
//	2     the result of MarshalJSON
//	3     a protobuf message
//
// # Spools
//
// A worker keeps up to 256 KiB of the output of a durable attempt in memory. Earlier output is in a file in the
// directory "spools", as a sequence of blocks. tasks/worker/output_spoolblock.go has their layout.
//
// A spool stops growing at 1 GiB of output, after a failed write, below 64 MiB of free space, or when all spools take a
// quarter of the space that is free without them. It is then removed as soon as the master has credited its contents,
// and otherwise at the ack.
//
// A journal record of kind 16 names its file in Spool, and has the rest of the output. At its start, a worker removes
// the files that no record names. Releases up to 5 ignore the field and the directory.
package wire
