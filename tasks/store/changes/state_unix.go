//go:build linux || darwin

package changes

import (
	"errors"
	"fmt"
	"hash/maphash"
	"os"
	"strings"

	"golang.org/x/sys/unix"
)

func addExtendedAttributes(sum *maphash.Hash, f *os.File, buffer []byte) error {
	fd := int(f.Fd())
	if size, err := unix.Flistxattr(fd, nil); size == 0 || errors.Is(err, errors.ErrUnsupported) {
		return nil
	}

	n, err := unix.Flistxattr(fd, buffer)
	if err != nil {
		return err
	}

	for name := range strings.FieldsFuncSeq(string(buffer[:n]), func(r rune) bool { return r == 0 }) {
		n, err := unix.Fgetxattr(fd, name, buffer)
		if err != nil {
			return err
		}
		fmt.Fprintf(sum, "%q%q", name, buffer[:n])
	}
	return nil
}
