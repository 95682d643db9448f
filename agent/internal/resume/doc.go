// Package resume reads a remote content, and continues at the first missing byte after a break.
//
// The caller makes the requests, and decides which breaks to retry and how long to pause.
package resume
