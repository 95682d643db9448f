// Package life defines the phases of tasks and runs and the transitions between them, and decides
// what happens when an attempt ends. It uses no I/O, clock, lock or random numbers.
//
// There is one function for each of the usual ways in which an attempt ends. It takes the Facts
// about the attempt and returns a Verdict, which the master carries out:
//
//	AfterOutcome    the worker sent a result
//	AfterRejection  the worker rejected the offer
//	AfterReturn     the worker gave the attempt back, or never received it
//	AfterStop       the worker's agent shut down cleanly
//	AfterLoss       the worker is lost, or no longer has the attempt
//
// A task can have several open attempts, which are called rivals. The first success ends the task.
// A failure normally ends or retries the task only when no other attempt is open.
package life
