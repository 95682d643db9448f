// Package packet provides helpers for the binary messages between nodes.
//
// Reader and AppendText read and write fields. Numbers are varints as in encoding/binary, and
// strings are preceded by their length in one byte. Window detects numbered messages that arrive
// twice.
package packet
