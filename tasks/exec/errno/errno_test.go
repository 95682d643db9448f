package errno

import (
	"io"
	"os"
	"syscall"
	"testing"
)

func TestNumbersOfWindowsCountOnlyThere(t *testing.T) {
	for name, tc := range map[string]struct {
		goos        string
		err, target error
		want        bool
	}{
		"full disk":                {"windows", syscall.Errno(112), syscall.ENOSPC, true},
		"refused connection":       {"windows", syscall.Errno(10061), syscall.ECONNREFUSED, true},
		"error of memnet":          {"windows", syscall.ECONNREFUSED, syscall.ECONNREFUSED, true},
		"another error":            {"windows", syscall.Errno(10061), syscall.ENOSPC, false},
		"target without a number":  {"windows", io.EOF, io.EOF, true},
		"the same number on Linux": {"linux", syscall.Errno(112), syscall.ENOSPC, false},
	} {
		t.Run(name, func(t *testing.T) {
			err := os.NewSyscallError("call", tc.err)
			if got := isOn(tc.goos, err, tc.target); got != tc.want {
				t.Errorf("isOn(%s, %v, %v) = %v; want %v", tc.goos, err, tc.target, got, tc.want)
			}
		})
	}
}
