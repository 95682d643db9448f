// Package flagfile reads the values of flags from a file, for -config of an agent and -options of submit and map.
//
// The file has one JSON object. A key is the name of a flag, with - or _ between words. Keys that begin with _ are comments.
// The caller decides how the values combine with those of the command line.
package flagfile
