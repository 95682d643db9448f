// Package limits enforces the named limits of -limit. It counts the tasks under each name, and
// decides which waiting task may start next. It does no I/O and is not safe for concurrent use.
//
// # The path of a task
//
//  1. [Table.Enter] adds a task to a line, which is a queue of the tasks with the same limits and
//     the same placement. The placement is a value that the caller chooses, and is equal for tasks
//     that compete for the same workers.
//  2. [Table.Admit] returns the next task whose limits all have capacity left. That task is called
//     a candidate, and the caller queues it for a worker.
//  3. When a worker is found, the caller checks [Ticket.Obstacle] once more, and calls
//     [Table.Take]. The returned [Hold] counts against the limits until the attempt is over.
//
// A candidate doesn't use up any capacity. It only keeps later tasks with the same placement from
// being admitted in its place. So a task that is waiting for a busy GPU, or for a host that is off,
// doesn't block tasks that could run elsewhere.
//
// # Cost
//
// There may be many names and many tasks, so no operation iterates over all of either. Each line is
// parked at one of its limits, and is examined only when the counter of that name changes. If
// another of its limits is full, the line is parked there instead. Nothing is reserved along the
// way, so a task with several limits starts only when all of them have capacity at the same moment.
//
// # Rates
//
// A Hold counts against rate limits from the call to Take, because the attempt may start at any
// time. [Hold.Started] replaces that with a timestamped start, which expires. The table remembers
// starts only for names that a task has used with a rate, and keeps only as many, and for as long,
// as the largest of those rates needs.
package limits
