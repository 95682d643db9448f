// Package schedule decides which worker runs which task, and when. It does no I/O, starts no
// goroutines and reads no clock.
//
// The caller reports events: a worker changes (Scheduler.Update), or a task is queued (Queue),
// leaves its worker (Release) or ends (Count). It then carries out the decisions that Actions
// returns, such as assigning a task to a worker. A Scheduler is not safe for concurrent use.
//
// # Terms
//
//   - A Group contains the tasks of one run, which is a single submission.
//   - A Class contains the tasks of one owner that have the same requirements.
//   - A task is bound if only one particular worker may run it.
//   - A worker has room for a task if it can be sent that task now. This usually means free slots
//     and resources, but short tasks may also be sent ahead to wait at the worker.
//
// # Order
//
// When a worker has room, it gets the first task that it may run, in this order:
//
//  1. the highest priority, except that tasks without a slot come first, followed by calls for
//     which a function is waiting (nested.go)
//  2. the owner who holds the fewest slots (share.go)
//  3. a task that is bound to this worker
//  4. the run whose turn it is: none of an owner's runs gets a second turn while another is waiting
//  5. the oldest task
//
// A worker may run a task if it matches the target and hasn't refused the task. A task doesn't
// return to a worker on which it failed until it has failed on the other matching workers too.
//
// If several workers have room for a task, it goes to the one that the target prefers. Among
// equally preferred workers, it goes to one with a free slot that can mount its project, or else
// has its environment, or else has its inputs. After that, the least loaded worker wins. A command
// that was submitted by itself goes to the worker whose load would be lowest with it. In a tie,
// it prefers another host to the submitter's own (lone.go).
//
// Tasks with input files deviate a little from the order of age. A worker skips tasks that were
// announced to another worker, and prefers tasks whose inputs it already has. A task is skipped
// only a limited number of times, and only for another task of the same class and priority.
//
// # Files
//
//   - class.go: a Class tracks which workers match its tasks, so the cost of scheduling a task
//     depends neither on the number of workers nor on the length of the queue.
//   - share.go: sharing slots fairly among owners.
//   - room.go: how many tasks a worker can take, which exceeds its slots if they are short.
//   - needs.go: resources such as GPUs, and tasks that take no slot or all slots.
//   - nested.go: calls that borrow the slots of the functions that wait for them.
//   - environment.go: setups and images.
//   - project.go: workers that can mount a project at its original path.
//   - assign.go: choosing a task for a worker, and reserving slots for a task that needs several.
//   - pick.go, lone.go: choosing a worker for a task.
//   - recall.go: taking back tasks that wait at one worker while another has room.
//   - move.go: moving a task that is being prepared to a worker that could start it sooner.
//   - announce.go: letting a busy worker prefetch the inputs of queued tasks.
//   - locality.go: preferring workers that already have a task's inputs.
//   - backlog.go: throttling workers that produce results faster than they can send them.
//   - avoid.go, breaker.go: avoiding workers on which a task, or its program, fails.
//   - bar.go: excluding workers that lack something which all tasks of a run need.
//   - aside.go: attempts that wait at their worker without using a slot.
//   - space.go: tasks that a worker has handed back for lack of disk space.
//   - further.go: tasks with several attempts at once.
//   - wait.go: explaining why a task waits.
//
// # Adding a reason for waiting
//
// If the reason means that a worker doesn't match the task, add it to Class.abilityMismatch, which
// is behind Class.Lacks. The scheduler then also keeps the task away from that worker, and submit
// -dry-run shows the text. If the worker matches but has no room, add it to Scheduler.wait. Package
// master adds the reasons that the scheduler doesn't decide, such as an unreachable worker.
// Everything that the scheduler knows about a worker's host is in placement.Worker.
package schedule
