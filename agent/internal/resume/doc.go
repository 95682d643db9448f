// Package resume reads remote content, and resumes at the first missing byte if the connection
// breaks.
//
// The caller makes the requests, and decides which failures to retry and how long to wait.
package resume
