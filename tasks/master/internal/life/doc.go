// Package life has the phases of tasks and runs with their transitions, and decides what follows the end of an attempt.
// It has no I/O, clock, lock or random numbers.
//
// A function for each event takes the Facts of the attempt, and returns a Verdict, which the master carries out:
//
//	AfterOutcome    the worker has sent a result
//	AfterRejection  the worker has rejected the offer
//	AfterReturn     the worker has given the attempt back, or has never received it
//	AfterStop       the worker's agent has stopped in an orderly way
//	AfterLoss       the worker is lost, or no longer has the attempt
//
// The first success ends a task. A failure ends or retries it only when no other attempt is open.
package life
