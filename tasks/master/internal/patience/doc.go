// Package patience decides what happens to a task's open attempts: how long the master waits for a
// silent worker, when it starts an additional attempt, and which failure becomes the result. It
// does no I/O and reads no clock.
//
// The master describes a task and its attempts in a Task, and acts on the answers. The answers matter
// only if a worker is silent, or if a task has several attempts.
//
// Contact tracks whether the master itself is connected, because a worker's silence means nothing
// while the master is cut off.
package patience
