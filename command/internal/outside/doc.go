// Package outside finds the paths of a job that are outside the current directory, so that a command can name them. It
// judges a path by where its symbolic links lead, and changes nothing.
package outside
