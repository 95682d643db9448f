// Package jobstream reads a job's events across restarts of its agent.
//
// Events reopens the stream when it breaks, and Repeats drops the events that are then received
// twice. A Resumer decides how long to keep trying, both for events and for file downloads.
package jobstream
