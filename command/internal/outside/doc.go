// Package outside finds the paths of a job that are outside the current directory, so that a command can name them. It
// judges a path by where its symbolic links lead, and changes nothing.
//
// The notice about a file of -options covers these keys:
//
//   - Sent paths: in, setup-in, file, py, node, js, stdin, a, image, a local git, and task with the files that it names.
//   - Sent variables: secret-env, and env without a value.
//   - Written paths: joblog, out-dir, out, out-always and out-temp.
//
// The check includes matches of patterns, links that "links": "copy" follows, and links through which a result could be written.
// A path on the command line counts only if the file can redirect it, by a, links or out-dir.
//
// The notice names ten paths that come from patterns, links or inputs, and only the directories of the rest. Replacement strings
// are filled in for the first 10,000 inputs before anything is sent. Later inputs, and inputs from a pipe, cause another warning
// if they lead to a location that has not been reported yet.
package outside
