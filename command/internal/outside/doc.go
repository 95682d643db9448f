// Package outside finds the paths used by a job that lie outside the current directory, so that a
// command can warn about them. It judges a path by where its symbolic links lead, and changes
// nothing on disk.
//
// The warning about an -options file covers these keys:
//
//   - Uploaded paths: in, setup-in, file, py, node, js, stdin, a, image, image-in, project-root,
//     git with a local repository, and task with the files that it refers to.
//   - Variables that are sent: secret-env, and env without a value.
//   - Written paths: joblog, out-dir, out, out-always and out-temp.
//
// The check includes the files that patterns match, the links that are followed because of "links":
// "copy", and the links through which a result could be written. A path on the command line counts
// only if the file can redirect it, with the keys a, links or out-dir.
//
// The warning lists the first ten paths that come from patterns, links or inputs, and only the
// directories of the rest. Before anything is uploaded, replacement strings are expanded for the
// first 10,000 inputs. Later inputs, and inputs from a pipe, cause another warning if they lead to
// a location that has not been reported yet.
package outside
