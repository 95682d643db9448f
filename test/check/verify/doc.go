// Package verify checks histories (tasks/observe/history) against the invariants I1 to I21 of
// test/checking.md.
//
// It reads one history after the other, and at once checks what a single node can violate. Then it
// compares what the nodes report about each other. It orders events of one host by their stamps, and
// assumes no order between hosts; Report.Hosts counts them. All facts about a task are in one record
// of some hundred bytes, so the order of the files does not matter. Only the starts of one node must
// be in order, and so in one file.
//
// The truth, which is optional, is a file in which the tasks themselves record their runs.
//
// An agent that was killed may have lost its last events. If an event is missing that may be one
// of them, the report counts that as Excused, and not as a violation. The allowance for delays,
// called patience below, is Config.Grace, and once more Grace after each fault or restart of the
// nodes that take part.
//
// For each invariant, this list has the events that decide it, and the check:
//
//   - I1 (submitted, journaled, recovered, journal_on, forgotten): The task is on disk before its id
//     is returned. At each later journal_on of its owner, the task was recovered, unless it was
//     forgotten.
//   - I2 (submitted, ended, recovered): The task has ended when the histories end, if that is Settle
//     after its submission and after the last fault or restart. Ephemeral tasks end with their
//     owner.
//   - I3 (ended, recovered, answered): All of these name the same state, and all ended the same
//     hash, across starts. A task that had ended is not recovered as running.
//   - I4 (ended, offered, started, revoked, finished, lease_lost): The owner offers nothing after the
//     end. Nothing starts later than patience after the end, and by then the workers were told to
//     stop what still runs. After a fault they have Steady more. Attempts that the owner had given up,
//     or whose owner was restarted, are exempt.
//   - I5 (journaled, offered, started): The numbers of attempts grow, across starts. An attempt is
//     on disk before it is offered, and offered to a worker before that starts it.
//   - I6 (ended, result_received, started, finished): If a task is done, its owner had received that
//     hash, and a worker has finished with it. An attempt that finishes has started there. A result
//     that was received was finished.
//   - I7 (started, finished, granted, ended, truth): An at-most-once task starts at most once, by
//     history and by truth, and only after a grant. It is lost only if it was granted or never
//     reached.
//   - I8 (ended, truth): If a task of kind command, file or git is done, the truth has a run with
//     start and end.
//   - I9 (submitted, offered, started, result_received, silent, truth): Starts that follow no failure,
//     except the first, are counted. Without a fault, restart, lost lease or silence in any history there
//     are none, or one for each task with hedge.
//   - I10 (submitted, offered, truth, fault, booted): Two runs of a task overlap only if a fault or
//     restart of its owner or of the older attempt's worker came between the offer of that attempt and
//     the later start. With hedge, two attempts on different workers need no fault.
//   - I11 (revoked, finished, killed, started, truth): After a worker was told to stop an attempt,
//     it does not start it, reports its end within patience, and the truth does not continue longer.
//   - I12 (journaled, result_acked, answered): A result is acknowledged, and an end reported, only
//     when it is on disk. A later attempt on disk settles the failure of an older one, but not its success.
//   - I13 (booted, started, finished, killed): The attempts that run on a worker do not exceed its
//     slots.
//   - I14 (targets, submitted, offered, rejected, started, booted): A run has one task for each
//     target and no others. A task for one worker is offered to no other. A worker runs nothing that
//     this start has refused, and no kind that is not allowed. Queries of tasks for any worker are
//     not checked, because no history has the documents of the workers.
//   - I15 (cancelled_told, ended, truth): The truth of a cancelled task has nothing later than
//     patience after the answer.
//   - I16 (submit, submitted, refused): A key of an owner has one run and one hash of a body.
//   - I17 (submitted, offered, started, finished, result_received, ended, answered): The spec that starts
//     was submitted, or is the one that the owner has made of it by adding a checkpoint or files. A result
//     that was received was finished. The client gets the result with which the task ended.
//   - I18 (started, stopped, leftover, swept): The harness has found nothing, and no worker stops
//     while an attempt runs. Without swept, the report says that nobody has looked.
//   - I19 (member_down, booted, fault): A member is reported as failed only if one of the two nodes
//     was down or had a fault within Steady. If only packets were lost, the report counts the cases
//     separately, because only a rate is guaranteed.
//   - I20 (deliver): The numbers that a client gets have no gap and no repetition, unless the client
//     is informed.
//   - I21 (submitted, started, result_received, saved, lease_lost, ended): No more attempts start than
//     the limit, apart from those that failed, were interrupted or saved a checkpoint. Those that saved
//     one do not make a task lost either. A task does not fail, and is not lost, while an open attempt runs.
package verify
