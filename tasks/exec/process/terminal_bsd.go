//go:build unix && !linux

package process

// eraseWholeCharacters does nothing: a terminal keeps the default of the system.
func eraseWholeCharacters(int) {}
