// Package packet has what the binary messages between nodes share. It is no part of the stable API.
//
// Reader and AppendText read and write fields: numbers as in encoding/binary, and texts after their length in one byte.
// Window recognizes numbered messages that arrive again.
package packet
