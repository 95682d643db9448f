// Package schedule decides which worker runs which task, and when. It does no I/O, starts no goroutines and reads no
// clock. It is no part of the stable API, except for the types that this exposes.
//
// The caller reports what happens: a worker changes (Scheduler.Update), a task is queued (Queue), leaves its worker
// (Release) or has ended (Count). Then it carries out what Actions returns, such as the assignment of a task to a
// worker. A Scheduler is not safe for concurrent use.
//
// # Order
//
// A worker that has room gets the first task, in this order, that it may run:
//
//  1. the highest priority, after the calls for which functions wait, see nested.go
//  2. the owner who holds the fewest slots, see share.go
//  3. a task that only this worker may run
//  4. the run whose turn it is: of the runs of an owner, none gets a second turn while another waits
//  5. the oldest task
//
// A worker may run a task if it matches the target and has not refused the task. It gets no task that failed there
// as long as other workers match. If several workers have room for a task, it goes to the one that the target
// prefers. Among these it goes to one with a free slot that mounts its project, or else has its environment, or else has its
// inputs, and then to the least loaded. A command that was submitted by itself goes to the worker that is least
// loaded with it, and rather to another host than to the submitter's own, see lone.go.
//
// Tasks with input files deviate a little from the order of age: a worker skips those that were announced to another
// worker, and prefers those whose inputs it holds. A task is skipped a bounded number of times, and only for another task
// of the same class and priority.
//
// # Inputs and results
//
// A free worker looks for a task whose inputs it has among the next 64 of equal priority, and in large pools among 256.
// Without such a task it gets another. About as many later tasks may overtake a task. The 8 largest inputs count.
//
// The master remembers which workers have a file of at least 128 KiB, and other workers get it from them. A restarted
// agent, a new leader of the keepers and a temporary master lack that knowledge, so the inputs of their first tasks may
// travel again.
//
// A busy worker fetches the inputs of two queued tasks for each task that it has.
// These tasks stay queued, so an idle worker gets them at once. The inputs of tasks that -j holds back are not fetched
// ahead.
//
// A worker gets no more tasks of a list while more of their results wait there than it has slots, with more than 16 MiB
// together. Single tasks with outputs and equal targets count as one list.
//
// # Moves
//
// A task whose program has not started moves to an idle worker that would start it in half the remaining time:
//
//   - After 2 s of waiting for inputs, it moves to a worker that has them, or that has received files fast enough in
//     the last 10 minutes.
//   - Its first move may also lead to a worker of unknown speed, if the rest of the inputs would take 30 times as long
//     as the task has waited.
//   - After 10 s of waiting for a setup or an image, it moves to a worker that has prepared them in half the time that
//     the task has waited.
//
// A command that was submitted by itself doesn't move to a smaller worker or to the submitter's host to save an upload,
// unless it has no project and the rest of the upload would take a minute.
//
// # Files
//
//   - class.go: tasks with equal demands share a Class, which knows the workers that match. So the cost of a task
//     depends neither on the number of workers nor on the length of the queue.
//   - share.go: the slots that owners hold, and their order.
//   - room.go: the room of a worker, with more tasks than slots if they are short.
//   - needs.go: resources such as GPUs, and tasks with no slot or all.
//   - nested.go: calls that borrow the slots of the functions that wait for them.
//   - environment.go: setups and images.
//   - project.go: workers that show a project at its own path.
//   - assign.go: the choice of a task for a worker, and the room that is reserved for a task with several slots.
//   - pick.go, lone.go: the choice of a worker for a task.
//   - recall.go: tasks that wait at one worker while another has room.
//   - move.go: tasks that one worker prepares while another could start them sooner.
//   - announce.go: queued tasks whose inputs a busy worker fetches ahead.
//   - locality.go: workers that hold the inputs of a task.
//   - backlog.go: workers whose results leave more slowly than their tasks end.
//   - avoid.go, breaker.go: workers on which a task, or its program, fails.
//   - bar.go: workers that lack something which all tasks of a run need.
//   - aside.go: attempts that wait at their worker without a slot.
//   - further.go: tasks with several attempts at once.
//   - wait.go: the reason why a task waits.
//
// # Reasons for waiting
//
// A new reason belongs in Class.Lacks if a worker does not match the task. The scheduler then also keeps the task away
// from the worker, and submit -dry-run shows the text. It belongs in Scheduler.why if the worker matches and has no
// room. Package master adds the reasons that are no decision of the scheduler, such as a worker that is not reached.
// All that the scheduler knows of a worker's host is in tasks.Worker.
package schedule
