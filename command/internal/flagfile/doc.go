// Package flagfile reads flag values from a file, for the agent's -config and for the -options of
// submit and map.
//
// The file contains one JSON object. Each key is the name of a flag, with - or _ between words.
// Keys that begin with _ are comments. The caller decides how these values combine with the command
// line.
package flagfile
