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
// attempt (u32). The table of types is also in docs/internals/protocol.md.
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
//	19    ack         master  more u8, keys
//	20    recall      master  more u8, keys
//	21    cancel      master  key, reason u8
//	22    reattach    master  more u8, for each attempt: key, received, taken u64 (bytes of output)
//	26    terms       master  flags u8 (1: forced, 2: detached, 4: batch, 8: lease),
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
//	                          missing directory, a reason against reuse and one against the
//	                          path of a project (up to five texts); what follows is ignored:
//	                          the facts behind the text of the next result
//	55    temp        worker  key, a list with the time of each temporary file of the next result, and
//	                          one of directories: name, mode, time; what follows is ignored
//	41    preparing   worker  key, age u64 (ns), step text (the rest): what the attempt waits for
//	                          before its program starts; empty: the preparation has ended
//	60    cost        worker  key, ns of fetching and of the setup, bytes of memory, u8 (1: the run time
//	                          that follows counts), ns of running: of the next result
//	53    setup log   worker  key, id of the setup u32, state u8 (0 running, 1 done, 2 failed,
//	                          3 stopped), offset u64, at most 64 KiB of output (the rest)
//	56    phase       worker  key, movable u8, arrived and total bytes u64, time left u64 (ns), phase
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
//   - If more is 1, the list continues in the next frame, which has the same type. The handler
//     receives the whole list.
//   - Unknown types are skipped. A body that does not match its type closes the link.
//
// Each side sends a ping every Config.KeepAlive, and one when the link comes up. A ping repeats the
// last stamp of the other side, with the time that it was held. Both sides measure the round trip
// from that.
//
// # Specs
//
// The spec of an offer is a task: a version (u8, now 1), then the fields that are not empty, in
// growing order. Each has its number (u8), its length (uvarint) and its value. The numbers are in
// task.go.
//
// A worker cannot run a task with an unknown field below 64. Fields from 64 on are optional, and a
// worker ignores those that it does not know.
package wire
