package process

import "golang.org/x/sys/unix"

// eraseWholeCharacters makes the backspace key of a terminal remove all bytes of a character in UTF-8.
func eraseWholeCharacters(fd int) {
	if mode, err := unix.IoctlGetTermios(fd, unix.TCGETS); err == nil {
		mode.Iflag |= unix.IUTF8
		unix.IoctlSetTermios(fd, unix.TCSETS, mode) // if this fails, backspace removes one byte
	}
}
