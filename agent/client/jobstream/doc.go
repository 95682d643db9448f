// Package jobstream reads the events of a job across restarts of its agent. It is not part of the stable API.
//
// Events opens the stream again after a break, and Repeats drops the events that then come twice. A Resumer decides how
// long to wait, also for the downloads of files.
package jobstream
