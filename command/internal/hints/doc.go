// Package hints explains common mistakes in the command of a job, such as a file that was not sent or an input that a shell reads
// as code. A hint never stops a job.
package hints
