// Package mask replaces the values of secret variables in texts and streams.
//
// It prevents accidents, such as an installer that prints a URL with a token. A program can always print a value in
// another encoding.
package mask
